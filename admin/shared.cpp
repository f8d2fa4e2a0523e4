#include "admin/shared.h"

#include <algorithm>
#include <cerrno>
#include <thread>
#include <utility>

#include "libs/config/keys.h"

namespace motet::admin {

spool::Progress& Shared::progress(spool::Destination destination) const {
    return reinterpret_cast<spool::AllProgress*>(progress_.data())->at(static_cast<std::size_t>(destination));
}

Staging Shared::staging() const {
    return {progress_fd_, spool::kPartSize, {progress_.data() + spool::kPartSize, spool::kPartSize}};
}

void Shared::configure(config::Snapshot snapshot) {
    const std::lock_guard lock(mutex_);
    configuration_ = std::move(snapshot);
    verbosities_.clear();
    ++configurations_;
    spool.wake();
}

config::Snapshot Shared::configuration() const {
    const std::lock_guard lock(mutex_);
    return configuration_;
}

config::Verbosity Shared::verbosity(const std::string& program) {
    const std::lock_guard lock(mutex_);
    if (!verbosities_.contains(program)) verbosities_[program] = config::verbosity_of(configuration_, program, level_);
    return verbosities_[program];
}

std::string Shared::time_style() const {
    const std::lock_guard lock(mutex_);
    return std::string(configuration_.value("logging.timestamp"_key));
}

// EBUSY: a job for this process's predecessor has not ended yet. EAGAIN: the system log is full, or no process can be made.
Shared::Answer Shared::ask(spool::Destination from, const control::Header& request, std::string_view body) {
    constexpr std::chrono::milliseconds kPause(5), kPauseMax(500);
    Slot& slot = slots_.at(static_cast<std::size_t>(from));
    for (auto pause = kPause;; std::this_thread::sleep_for(pause), pause = std::min(2 * pause, kPauseMax)) {
        std::unique_lock lock(mutex_);
        if (!control::send(control::kChildFd, request, as_bytes(body))) continue;
        answered_.wait(lock, [&slot] { return slot.complete; });
        Answer answer = std::exchange(slot, {}).answer;
        if (answer.error != EBUSY && answer.error != EAGAIN) return answer;
    }
}

void Shared::on_answer(control::Message& message) {
    const std::lock_guard lock(mutex_);
    if (message.type() == control::Type::opened_file && !message.fds.empty()) {
        slots_.at(message.as<control::OpenedFile>().destination).answer.file = UniqueFd(std::exchange(message.fds[0], -1));
    } else if (message.type() == control::Type::outcome) {
        const auto outcome = message.as<control::Outcome>();
        slots_.at(outcome.destination).answer.error = static_cast<int>(outcome.error);
        slots_.at(outcome.destination).complete = true;
        answered_.notify_all();
    }
}

}  // namespace motet::admin
