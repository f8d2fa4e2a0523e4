// epoll behind value types: callers see tags and flags, never the kernel's structures.
#include "libs/loop/loop.h"

#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <limits>
#include <utility>

namespace motet::loop {
namespace {

constexpr std::int64_t kNsPerMs = 1'000'000;
constexpr std::int64_t kTimeoutMaxMs = 3'600'000;  // a longer wait is an early return after an hour

epoll_event event_of(std::uint64_t tag, Interest interest) {
    epoll_event event{.events = 0, .data = {.u64 = tag}};
    event.events = (interest.read ? EPOLLIN | EPOLLRDHUP : 0u) | (interest.write ? EPOLLOUT : 0u);
    if (interest.edges) event.events |= EPOLLET;
    return event;
}

constexpr std::uint64_t kResumeTag = UINT64_MAX;

Instant read_clock(clockid_t clock) {
    timespec now{};
    clock_gettime(clock, &now);
    return {static_cast<std::int64_t>(now.tv_sec) * 1'000'000'000 + now.tv_nsec};
}

// How far CLOCK_BOOTTIME is ahead of CLOCK_MONOTONIC. Both are steered alike, so that changes only in a suspend.
class TimeSuspended {
public:
    // Each resume also moves the wall clock against CLOCK_MONOTONIC, and the coarse clocks show that at little cost.
    Duration get() {
        const Instant wall = read_clock(CLOCK_REALTIME_COARSE);
        const Duration wall_lead = wall - read_clock(CLOCK_MONOTONIC_COARSE);
        if (wall_lead.ns != measured_at_wall_lead_.load() && measure()) measured_at_wall_lead_.store(wall_lead.ns);
        return {ns_.load()};
    }

private:
    static constexpr int kTriesMax = 4;
    static constexpr Duration kErrorMax = microseconds(50);

    // A pause between the readings makes the result too small, never too large. So the largest one is kept, and the clock
    // never goes back. False: every try was interrupted.
    bool measure() {
        for (int i = 0; i < kTriesMax; ++i) {
            const Instant before = read_clock(CLOCK_MONOTONIC);
            const Instant boot = read_clock(CLOCK_BOOTTIME);
            const Instant after = read_clock(CLOCK_MONOTONIC);
            const std::int64_t found = (boot - after).ns;
            for (std::int64_t known = ns_.load(); known < found && !ns_.compare_exchange_weak(known, found);) {
            }
            if (after - before <= kErrorMax) return true;
        }
        return false;
    }

    std::atomic<std::int64_t> ns_{INT64_MIN}, measured_at_wall_lead_{INT64_MIN};
};

constinit TimeSuspended time_suspended;

}  // namespace

Instant monotonic_now() {
    const Instant counter = read_clock(CLOCK_MONOTONIC_RAW);
    return counter + time_suspended.get();
}

Duration lead_over_monotonic() {
    const Instant steered = read_clock(CLOCK_MONOTONIC);
    return monotonic_now() - steered;
}

Instant coarse_now() { return read_clock(CLOCK_MONOTONIC_COARSE); }

Result<Poller> Poller::create() {
    const int fd = epoll_create1(EPOLL_CLOEXEC);
    if (fd < 0) return error("epoll_create1: %s", std::strerror(errno));
    Poller poller(fd);
    if (const Status watched = poller.watch_for_resume(); !watched) return watched.error();
    return poller;
}

// The timeout of epoll stands still during a suspend. The kernel cancels a timer of this kind at each resume, as at each step of
// the wall clock. Watched by its edges it need never be read or set again, so it costs no system call and no place in a sandbox.
Status Poller::watch_for_resume() {
    resume_ = timerfd_create(CLOCK_REALTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    const itimerspec never{.it_interval = {}, .it_value = {.tv_sec = std::numeric_limits<time_t>::max(), .tv_nsec = 0}};
    if (resume_ < 0 || timerfd_settime(resume_, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, &never, nullptr) != 0)
        return error("cannot make a timer: %s", std::strerror(errno));
    return add(resume_, kResumeTag, {.edges = true});
}

Poller::Poller(Poller&& other) noexcept : fd_(std::exchange(other.fd_, -1)), resume_(std::exchange(other.resume_, -1)) {}

Poller::~Poller() {
    if (fd_ >= 0) close(fd_);
    if (resume_ >= 0) close(resume_);
}

Status Poller::add(int fd, std::uint64_t tag, Interest interest) {
    epoll_event event = event_of(tag, interest);
    if (epoll_ctl(fd_, EPOLL_CTL_ADD, fd, &event) != 0)
        return error("watching descriptor %d: %s", fd, std::strerror(errno));
    return Done{};
}

Status Poller::modify(int fd, std::uint64_t tag, Interest interest) {
    epoll_event event = event_of(tag, interest);
    if (epoll_ctl(fd_, EPOLL_CTL_MOD, fd, &event) != 0)
        return error("watching descriptor %d: %s", fd, std::strerror(errno));
    return Done{};
}

void Poller::remove(int fd) {
    epoll_event unused{};
    epoll_ctl(fd_, EPOLL_CTL_DEL, fd, &unused);
}

std::span<const Ready> Poller::wait(Instant deadline) {
    if (deadline == kNever) return wait_ms(-1);
    const std::int64_t left_ns = (deadline - monotonic_now()).ns;
    const std::int64_t left_ms = left_ns <= 0 ? 0 : (left_ns - 1) / kNsPerMs + 1;
    return wait_ms(static_cast<int>(std::min(left_ms, kTimeoutMaxMs)));
}

std::span<const Ready> Poller::wait_ms(int timeout_ms) {
    std::array<epoll_event, kBatchMax> events;
    const int n = epoll_wait(fd_, events.data(), static_cast<int>(events.size()), timeout_ms);
    std::size_t count = 0;
    for (int i = 0; i < n; ++i) {
        if (events[i].data.u64 == kResumeTag) continue;
        const std::uint32_t flags = events[i].events;
        ready_[count++] = {.tag = events[i].data.u64,
                           .readable = (flags & EPOLLIN) != 0,
                           .writable = (flags & EPOLLOUT) != 0,
                           .hung_up = (flags & (EPOLLHUP | EPOLLRDHUP | EPOLLERR)) != 0};
    }
    return {ready_.data(), count};
}

}  // namespace motet::loop
