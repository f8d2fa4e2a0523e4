// What the threads of motet-admin share: the spool, the configuration, and the way to the supervisor.
#pragma once
#include <condition_variable>
#include <map>
#include <mutex>

#include "admin/output.h"
#include "libs/base/unique_fd.h"
#include "libs/config/verbosity.h"
#include "libs/control/messages.h"

namespace motet::admin {

class Shared {
public:
    Shared(spool::Spool records, ring::Memory progress, int progress_fd, log::Level level)
        : spool(std::move(records)), progress_(std::move(progress)), progress_fd_(progress_fd), level_(level) {}

    const spool::Spool spool;
    spool::Progress& progress(spool::Destination destination) const;
    Staging staging() const;

    void configure(config::Snapshot snapshot);
    config::Snapshot configuration() const;
    std::uint64_t configurations() const { return configurations_; }
    config::Verbosity verbosity(const std::string& program);
    std::string time_style() const;

    struct Answer {
        int error = 0;
        UniqueFd file;
    };
    // From a destination's thread, which waits until the main thread has called on_answer().
    Answer ask(spool::Destination from, const control::Header& request, std::string_view body = {});
    void on_answer(control::Message& message);

private:
    struct Slot {
        Answer answer;
        bool complete = false;
    };

    const ring::Memory progress_;
    const int progress_fd_;
    const log::Level level_;  // where the configuration names none

    mutable std::mutex mutex_;
    config::Snapshot configuration_;
    std::atomic<std::uint64_t> configurations_ = 0;
    std::map<std::string, config::Verbosity> verbosities_;  // the supervisor names its children only
    std::condition_variable answered_;
    std::array<Slot, spool::kDestinations> slots_;
};

}  // namespace motet::admin
