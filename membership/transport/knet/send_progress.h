// How many frames libknet's sending thread has taken from the data socket. That thread counts, and membership may wait for
// it.
#pragma once
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <mutex>

#include "libs/base/time.h"

namespace motet::transport {

class SendProgress {
public:
    void count_one() {
        {
            const std::scoped_lock lock(mutex_);
            ++taken_;
        }
        moved_.notify_one();
    }

    // Whether so many frames have been taken. It waits for that at most for `patience`.
    bool reaches(std::uint64_t frames, Duration patience) {
        std::unique_lock lock(mutex_);
        const auto reached = [&] { return taken_ >= frames; };
        return patience.ns > 0 ? moved_.wait_for(lock, std::chrono::nanoseconds(patience.ns), reached) : reached();
    }

private:
    std::mutex mutex_;
    std::condition_variable moved_;
    std::uint64_t taken_ = 0;
};

}  // namespace motet::transport
