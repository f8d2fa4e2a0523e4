// The C interface: a Replica, with its Store, its Group and the application around it.
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/timerfd.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <new>

#pragma GCC visibility push(default)
#include "libs/rsm/include/motet/rsm.h"
#pragma GCC visibility pop
#include "libs/base/text.h"
#include "libs/rsm/group.h"
#include "libs/rsm/store.h"

namespace core = motet::rsm;
using motet::Bytes;
using motet::ByteView;
using motet::Instant;

namespace {

static_assert(RSM_REPLICAS_MAX == core::kVotersMax && RSM_COMMAND_MAX == core::kDataMax);

constexpr motet::Duration kEndSyncEvery = motet::seconds(1);

std::int64_t clock_ns(clockid_t clock) {
    timespec now{};
    clock_gettime(clock, &now);
    return now.tv_sec * 1'000'000'000 + now.tv_nsec;
}

// Ascending; nothing if they are no set of nodes.
std::optional<std::vector<motet::NodeId>> node_set(const std::uint32_t* nodes, std::size_t count) {
    if (nodes == nullptr || count > core::kVotersMax) return std::nullopt;
    std::vector<motet::NodeId> sorted(nodes, nodes + count);
    std::ranges::sort(sorted);
    return core::decoded<std::vector<motet::NodeId>>(core::encoded(sorted));
}

}  // namespace

struct rsm final : core::Host {
    rsm(const char* name, const rsm_callbacks& given, void* given_context)
        : callbacks(given), context(given_context), group(std::in_place, name, epoll.get()) {}

    cs_error_t open(const rsm_options& options, std::vector<motet::NodeId> nodes) {
        std::uint64_t random[2] = {};
        epoll_event readable{.events = EPOLLIN, .data = {}};
        if (getrandom(random, sizeof random, 0) != sizeof random ||
            epoll_ctl(epoll.get(), EPOLL_CTL_ADD, timer.get(), &readable) != 0)
            return stop("no descriptors or no random numbers are to be had");
        core::Stored stored;
        const std::size_t log_bytes =
            options.log_bytes != 0 ? std::min(options.log_bytes, std::size_t{1} << 29) : core::kDefaultLogBytes;
        const core::Store::Opened opened =
            store.open(options.directory != nullptr ? options.directory : "", random[0] | 1U, stored, log_bytes);
        if (opened != core::Store::Opened::ok)
            return stop(store.error()), opened == core::Store::Opened::in_use ? CS_ERR_BUSY : CS_ERR_FAILED_OPERATION;
        if (std::max(stored.snapshot.config.version, stored.snapshot.layout.value_or(0)) > options.version)
            return stop("the directory has the state of a later version of the application");
        if (stored.snapshot.index != 0 && !restore()) return stop("the application's restore has failed");
        core::Settings settings{.group = motet::printable(options.group),
                                .nodes = std::move(nodes),
                                .durable = options.directory != nullptr,
                                .damaged = store.damaged(),
                                .recover = store.recovering(),
                                .found = store.founding(),
                                .version = options.version,
                                .log_bytes = log_bytes,
                                .random = random[1] | 1U,
                                .least_term = std::min<core::Term>(
                                    static_cast<core::Term>(clock_ns(CLOCK_REALTIME)) / 1'000'000, core::Term{1} << 52)};
        if (options.timeout_ms != 0) settings.timeout = motet::milliseconds(options.timeout_ms);
        if (options.request_timeout_ms != 0) settings.request_timeout = motet::milliseconds(options.request_timeout_ms);
        version = options.version;
        replica.emplace(std::move(settings), std::move(stored), *this);
        wake_at({});
        return CS_OK;
    }

    cs_error_t dispatch() {
        if (!group || !replica || store.is_inherited()) return CS_ERR_FAILED_OPERATION;
        if (dispatching) return CS_ERR_BUSY;
        dispatching = true;
        if (const Instant now{clock_ns(CLOCK_MONOTONIC)}; now >= armed) {
            std::uint64_t expirations = 0;
            (void)!read(timer.get(), &expirations, sizeof expirations);
            armed = motet::kNever;
        }
        group->receive(*replica, {clock_ns(CLOCK_MONOTONIC)});
        const Instant now{clock_ns(CLOCK_MONOTONIC)};
        replica->flush(now);
        dispatching = false;
        if (!replica->receives_snapshot()) store.drop_received();
        if (now >= end_due) {
            end_due = now + kEndSyncEvery;
            if (!store.sync_end()) return stop(store.error());
        }
        if (!replica->failure().empty())
            return stop(replica->failure() + (store.error().empty() ? "" : ": " + store.error()));
        // A received snapshot that cannot be read here is not damaged, so asking again would not end.
        if (!store.error().empty()) return stop(store.error());
        wake_at(std::min(replica->deadline(), group->deadline(now)));
        return CS_OK;
    }

    cs_error_t submit(core::Kind kind, ByteView data, std::uint64_t* request) {
        if (!group || !replica || store.is_inherited()) return CS_ERR_FAILED_OPERATION;
        const std::optional<std::uint64_t> number = replica->submit(kind, data);
        if (!number) return CS_ERR_TRY_AGAIN;
        if (request != nullptr) *request = *number;
        if (!dispatching) wake_at({});
        return CS_OK;
    }

    // It leaves the group, so that the others need not wait for it.
    cs_error_t stop(std::string why) {
        error = std::move(why);
        group.reset();
        return CS_ERR_FAILED_OPERATION;
    }

    // An exception has left the replica in the middle of a step. The descriptor tells an application that goes on polling.
    void stop_after_exception(const char* what) {
        dispatching = false;
        wake_at({});
        stop("out of memory");  // short enough to need none, which the longer text may lack
        try {
            error = std::string("a callback has thrown an exception: ") + what;
        } catch (const std::bad_alloc&) {
        }
    }

    // A lack of memory in a callback is the application's exception like any other, and only its own runtime may catch it.
    auto call(auto callback, auto... arguments) {
        try {
            return callback(context, arguments...);
        } catch (...) {
            callback_has_thrown = true;
            throw;
        }
    }

    // Only ever earlier: a timer that goes off too soon is set again.
    void wake_at(Instant due) {
        if (due >= armed) return;
        armed = due;
        const std::int64_t ns = std::max<std::int64_t>(due.ns, 1);
        const itimerspec when{.it_interval = {}, .it_value = {.tv_sec = ns / 1'000'000'000, .tv_nsec = ns % 1'000'000'000}};
        timerfd_settime(timer.get(), TFD_TIMER_ABSTIME, &when, nullptr);
    }

    bool restore() override {
        rsm_in stream = store.state();
        return call(callbacks.restore, &stream) == 0;
    }

    void send(Bytes message) override {
        if (group) group->send(std::move(message));
    }
    bool quorate() override { return group && group->quorate(); }
    void write(const core::Promise& promise) override { store.write(promise); }
    void write(core::Index index, const core::Entry& entry) override { store.write(index, entry); }
    bool sync() override { return store.sync(); }
    bool rewrite(const core::Promise& promise, const core::Log& log, core::Index snapshot) override {
        return store.rewrite(promise, log, snapshot);
    }
    bool save(const core::Checkpoint& checkpoint) override {
        return store.save(checkpoint, [this](rsm_out& to) { return call(callbacks.save, &to) == 0; });
    }
    std::uint64_t snapshot_size() const override { return store.snapshot_size(); }
    bool read_snapshot(std::uint64_t offset, Bytes& piece) override { return store.read_snapshot(offset, piece); }
    void drop_snapshot() override { store.drop_snapshot(); }
    bool receive(std::uint64_t offset, ByteView piece) override { return store.receive(offset, piece); }
    std::optional<core::Checkpoint> check_received() override { return store.check_received(); }
    bool restore_received() override { return store.keep_received() && restore(); }
    bool remove_word(const char* file) override { return store.remove_word(file); }

    Bytes apply(core::Index index, ByteView command) override {
        rsm_out result{.most = core::kDataMax};
        call(callbacks.apply, index, command.data(), command.size(), &result);
        return std::move(result.buffer);
    }
    std::uint32_t checksum() override {
        rsm_out sum{.agreed = agreed};
        return call(callbacks.save, &sum) == 0 ? sum.sum : ~sum.sum;
    }
    Bytes digest() override {
        motet::Sha256 sum;
        rsm_out all{.agreed = version, .digest = &sum};
        return call(callbacks.save, &all) == 0 ? Bytes(std::from_range, sum.finish()) : Bytes();
    }
    void done(std::uint64_t request, core::Outcome outcome, ByteView result) override {
        if (callbacks.done != nullptr)
            call(callbacks.done, request, static_cast<rsm_outcome>(outcome), result.data(), result.size());
    }
    void tell(const core::Status& status) override {
        agreed = status.config.version;
        rsm_status now{static_cast<rsm_state>(status.state),
                       group ? group->node() : 0,
                       status.leader,
                       status.token,
                       status.config.generation,
                       status.config.version,
                       0,
                       {}};
        for (const core::Voter& voter : status.config.voters)
            if (voter.identity != 0) now.voter[now.voters++] = voter.node;
        if (callbacks.status != nullptr) call(callbacks.status, &now);
    }

    const rsm_callbacks callbacks;
    void* const context;
    const motet::UniqueFd epoll{epoll_create1(EPOLL_CLOEXEC)},
        timer{timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)};
    Instant armed = motet::kNever, end_due;
    std::uint32_t version = 0, agreed = 0;  // the application's, and the state's as told
    bool dispatching = false, callback_has_thrown = false;
    std::string error;
    mutable std::string obstacle;  // what rsm_error() has returned
    core::Store store;
    std::optional<core::Group> group;  // nothing once the replica has stopped
    std::optional<core::Replica> replica;
};

cs_error_t rsm_open(const rsm_options* options, const rsm_callbacks* callbacks, void* context, rsm** handle) {
    if (options == nullptr || callbacks == nullptr || handle == nullptr || options->group == nullptr)
        return CS_ERR_INVALID_PARAM;
    if (callbacks->apply == nullptr || callbacks->save == nullptr || callbacks->restore == nullptr)
        return CS_ERR_INVALID_PARAM;
    if ((options->directory != nullptr && *options->directory == '\0') ||
        (options->timeout_ms != 0 && options->timeout_ms < 8))
        return CS_ERR_INVALID_PARAM;
    const std::string_view group = options->group;
    std::unique_ptr<rsm> made;
    try {
        auto nodes = node_set(options->nodes, options->node_count);
        if (!nodes || group.empty() || group.size() > CPG_MAX_NAME_LENGTH) return CS_ERR_INVALID_PARAM;
        made = std::make_unique<rsm>(options->group, *callbacks, context);
        const cs_error_t result = made->open(*options, std::move(*nodes));
        *handle = made.release();
        return result;
    } catch (const std::bad_alloc&) {
        if (made && made->callback_has_thrown) throw;
        return CS_ERR_NO_MEMORY;
    }
}

int rsm_fd(const rsm* handle) { return handle != nullptr ? handle->epoll.get() : -1; }

cs_error_t rsm_dispatch(rsm* handle) try {
    return handle != nullptr ? handle->dispatch() : CS_ERR_INVALID_PARAM;
} catch (const std::exception& thrown) {
    if (!handle->callback_has_thrown && dynamic_cast<const std::bad_alloc*>(&thrown) != nullptr)
        return handle->stop("out of memory");  // short enough to need none
    handle->stop_after_exception(thrown.what());
    throw;
} catch (...) {
    handle->stop_after_exception("it is no std::exception");
    throw;
}

namespace {

cs_error_t submit(rsm* handle, core::Kind kind, ByteView data, std::uint64_t* request) try {
    return handle != nullptr ? handle->submit(kind, data, request) : CS_ERR_INVALID_PARAM;
} catch (const std::bad_alloc&) {
    return CS_ERR_NO_MEMORY;
}

}  // namespace

cs_error_t rsm_submit(rsm* handle, const void* command, size_t size, uint64_t* request) {
    if (command == nullptr && size != 0) return CS_ERR_INVALID_PARAM;
    if (size > RSM_COMMAND_MAX) return CS_ERR_TOO_BIG;
    return submit(handle, core::Kind::command, {static_cast<const std::uint8_t*>(command), size}, request);
}

cs_error_t rsm_barrier(rsm* handle, uint64_t* request) { return submit(handle, core::Kind::barrier, {}, request); }

cs_error_t rsm_verify(rsm* handle, uint64_t* request) { return submit(handle, core::Kind::verify, {}, request); }

cs_error_t rsm_set_nodes(rsm* handle, const uint32_t* nodes, size_t count, uint64_t* request) try {
    const auto set = node_set(nodes, count);
    return set ? submit(handle, core::Kind::nodes, core::encoded(*set), request) : CS_ERR_INVALID_PARAM;
} catch (const std::bad_alloc&) {
    return CS_ERR_NO_MEMORY;
}

int rsm_write(rsm_out* to, const void* data, size_t size) try {
    return to->write({static_cast<const std::uint8_t*>(data), size}) ? 0 : -1;
} catch (const std::bad_alloc&) {
    to->failed = true;
    return -1;
}

int rsm_read(rsm_in* from, void* data, size_t size) try {
    return from->read({static_cast<std::uint8_t*>(data), size}) ? 0 : -1;
} catch (const std::bad_alloc&) {
    return -1;
}

uint32_t rsm_agreed_version(const rsm_out* to) { return to->agreed; }

int rsm_set_layout(rsm_out* to, uint32_t version) { return to->set_layout(version) ? 0 : -1; }

uint32_t rsm_layout(const rsm_in* from) { return from->layout; }

size_t rsm_seats(const rsm* handle, rsm_seat* seats, size_t room) try {
    if (handle == nullptr || !handle->replica) return 0;
    const std::vector<core::Seat> all = handle->replica->seats();
    for (std::size_t i = 0; i < std::min(all.size(), room); ++i)
        seats[i] = {all[i].node, static_cast<rsm_seat_state>(all[i].state)};
    return all.size();
} catch (const std::bad_alloc&) {
    return 0;
}

const char* rsm_error(const rsm* handle) try {
    if (handle == nullptr) return "an argument is not valid, or there is no memory";
    if (handle->store.is_inherited()) return "this process is a child of fork(), and the directory is its parent's";
    if (!handle->group || !handle->replica) return handle->error.c_str();
    handle->obstacle = handle->replica->obstacle();
    return handle->obstacle.c_str();
} catch (const std::bad_alloc&) {
    return "out of memory";
}

void rsm_close(rsm* handle) {
    if (handle != nullptr && handle->store.is_inherited()) return;  // it would end the parent's connection
    const std::unique_ptr<rsm> owner(handle);                       // also if done throws
    if (owner && owner->replica) owner->replica->close();
}
