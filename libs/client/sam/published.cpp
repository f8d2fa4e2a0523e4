#include "libs/client/sam/published.h"

#include <corosync/cmap.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <string>

#include "libs/client/ask.h"
#include "libs/client/sam/clock.h"
#include "libs/wire/client_confdb.h"

namespace motet::client::sam {

namespace protocol = motet::wire::cmap_client;

const char* name_of(Watch::State state) {
    switch (state) {
    case Watch::State::stopped: return "stopped";
    case Watch::State::waiting_for_quorum: return "waiting for quorum";
    case Watch::State::running: return "running";
    case Watch::State::failed: return "failed";
    }
    return "stopped";
}

void Published::want(const Write& write) {
    if (due_.size() < kWritesMax && std::ranges::find(due_, write) == due_.end()) due_.push_back(write);
}

void Published::want_all(pid_t pid, bool erase) {
    std::erase_if(due_, [pid](const Write& write) { return write.pid == pid; });
    for (const Name name : {Name::recovery, Name::poll_period, Name::last_updated, Name::state}) want({pid, name, erase});
}

void Published::request(const Write& write) {
    constexpr const char* kNames[] = {"recovery", "poll_period", "last_updated", "state"};
    const std::string key = "resources.process." + std::to_string(write.pid) + "." + kNames[static_cast<int>(write.name)];
    const auto set = [&](cmap_value_types_t type, ByteView value) {
        const protocol::SetRequest head{static_cast<std::uint32_t>(key.size()), static_cast<std::uint32_t>(type)};
        line_.ask(type_of(protocol::Request::set), {bytes_of(head), as_bytes(key), value});
    };
    if (write.erase) return line_.ask(type_of(protocol::Request::erase), {as_bytes(key)});
    switch (write.name) {
    case Name::recovery: return set(CMAP_VALUETYPE_STRING, as_bytes(restarts_ ? "restart" : "quit"));
    case Name::poll_period: return set(CMAP_VALUETYPE_UINT64, bytes_of(interval_ms_));
    case Name::last_updated: return set(CMAP_VALUETYPE_UINT64, bytes_of(updated_at_.ns));
    case Name::state: return set(CMAP_VALUETYPE_STRING, as_bytes(name_of(state_)));
    }
}

// The first error. A write that the service refuses is not repeated.
cs_error_t Published::flush(Instant until) {
    if (!line_.up()) {
        if (const cs_error_t made = line_.connect("confdb", until); made != CS_OK) return made;
        line_.ask(type_of(protocol::Request::open), {bytes_of(protocol::kIcmap)});
        want_all(getpid(), ended_);
    }
    cs_error_t first = CS_OK;
    for (;;) {
        if (line_.busy() || !line_.up()) {
            const cs_error_t told = line_.answer(until);
            if (line_.busy() || !line_.up()) return told;
            if (first == CS_OK) first = told;
        }
        if (due_.empty()) return first;
        request(due_.front());
        due_.erase(due_.begin());
    }
}

cs_error_t Published::begin(bool restarts, std::uint64_t interval_ms) {
    restarts_ = restarts;
    interval_ms_ = interval_ms;
    updated_at_ = now();
    const cs_error_t result = flush(now() + kLongWait);
    wanted_ = result == CS_OK;
    if (!wanted_) line_.close();
    return result;
}

void Published::take_over(pid_t former, Watch::State state) {
    if (!wanted_) return;
    want_all(former, true);
    state_ = state;
    retry_at_ = {};
}

// A service that is behind is left to on_time(): it would cost every command of the instance a wait.
void Published::write_soon() {
    if (!line_.up() || line_.busy()) return;
    flush(now() + kShortWait);
    retry_at_ = now() + kRetry;
}

void Published::state(Watch::State state) {
    if (!wanted_ || state == state_) return;
    state_ = state;
    updated_at_ = now();
    want({getpid(), Name::last_updated});
    want({getpid(), Name::state});
    write_soon();
}

void Published::alive(Instant at) {
    if (!wanted_ || at < updated_at_ + kLastUpdatedEvery) return;
    updated_at_ = at;
    want({getpid(), Name::last_updated});
    write_soon();
}

void Published::on_time(Instant at) {
    line_.listen([](const ring::Record&) {});
    if (at < deadline()) return;
    if (line_.busy()) line_.answer(at);
    if (!line_.busy()) flush(at + kShortWait);
    retry_at_ = now() + kRetry;
}

void Published::end(bool failed) {
    if (!wanted_) return;
    ended_ = !failed;
    if (ended_) want_all(getpid(), true);
    if (behind()) flush(now() + kLongWait);
    line_.close();
    wanted_ = false;
}

}  // namespace motet::client::sam
