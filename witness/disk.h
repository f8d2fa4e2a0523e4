// Threads that write records, so that no answer waits for the disk, and one file that hangs holds up no other.
#pragma once
#include <condition_variable>
#include <deque>
#include <mutex>
#include <vector>

#include "libs/base/result.h"
#include "witness/core/entry.h"

namespace motet::witness {

class Disk {
public:
    static constexpr int kThreads = 4;

    struct Job {
        std::size_t cluster = 0;
        int record_file = -1, earlier_keys_file = -1;
        Entry::Write write;

        Status outcome = Done{};
        Instant ended = {};
    };

    // They run until the process ends. Where none can be started, write() waits.
    void start_threads();
    bool has_threads() const { return has_threads_; }
    // At most one for each cluster at a time.
    void write(Job job);
    std::vector<Job> take_ended();

private:
    void carry_out(Job job);
    [[noreturn]] void run();

    std::mutex mutex_;
    std::condition_variable waiting_;
    std::deque<Job> jobs_;
    std::vector<Job> ended_;
    bool has_threads_ = false;
};

}  // namespace motet::witness
