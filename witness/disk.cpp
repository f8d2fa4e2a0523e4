#include "witness/disk.h"

#include <malloc.h>
#include <pthread.h>

#include <utility>

#include "libs/loop/loop.h"
#include "witness/directory.h"

namespace motet::witness {

// One heap and small stacks, for small machines.
void Disk::start_threads() {
    constexpr std::size_t kStackBytes = std::size_t{256} << 10;
    mallopt(M_ARENA_MAX, 1);
    pthread_attr_t small;
    pthread_attr_init(&small);
    pthread_attr_setstacksize(&small, kStackBytes);
    pthread_attr_setdetachstate(&small, PTHREAD_CREATE_DETACHED);
    const auto begin = [](void* disk) -> void* { static_cast<Disk*>(disk)->run(); };
    pthread_t thread{};
    for (int i = 0; i < kThreads && pthread_create(&thread, &small, begin, this) == 0; ++i) has_threads_ = true;
    pthread_attr_destroy(&small);
}

void Disk::write(Job job) {
    if (!has_threads_) return carry_out(std::move(job));
    const std::lock_guard lock(mutex_);
    jobs_.push_back(std::move(job));
    waiting_.notify_one();
}

std::vector<Disk::Job> Disk::take_ended() {
    const std::lock_guard lock(mutex_);
    return std::exchange(ended_, {});
}

void Disk::carry_out(Job job) {
    if (job.write.erases_earlier_keys) job.outcome = Directory::erase_keys(job.earlier_keys_file);
    if (Status stored = Directory::store(job.record_file, job.write.record); !stored) job.outcome = std::move(stored);
    job.ended = loop::monotonic_now();
    const std::lock_guard lock(mutex_);
    ended_.push_back(std::move(job));
}

void Disk::run() {
    for (;;) {
        std::unique_lock lock(mutex_);
        waiting_.wait(lock, [this] { return !jobs_.empty(); });
        Job job = std::move(jobs_.front());
        jobs_.pop_front();
        lock.unlock();
        carry_out(std::move(job));
    }
}

}  // namespace motet::witness
