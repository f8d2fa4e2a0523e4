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

// How far CLOCK_BOOTTIME is ahead of CLOCK_MONOTONIC. Both are steered alike, so that changes only in a suspend. Each resume
// also moves the wall clock against CLOCK_MONOTONIC, which the coarse clocks show at little cost.
Duration time_suspended() {
    constexpr int kTriesMax = 4;
    constexpr Duration kErrorMax = microseconds(50);
    static constinit std::atomic<std::int64_t> suspended_ns{INT64_MIN}, measured_at{INT64_MIN};
    const std::int64_t wall_lead = (read_clock(CLOCK_REALTIME_COARSE) - read_clock(CLOCK_MONOTONIC_COARSE)).ns;
    for (int i = 0; i < kTriesMax && measured_at != wall_lead; ++i) {
        const Instant before = read_clock(CLOCK_MONOTONIC), boot = read_clock(CLOCK_BOOTTIME), after = read_clock(CLOCK_MONOTONIC);
        // A pause between the readings can only make the result too small. So the largest is kept, and no time goes back.
        std::int64_t known = suspended_ns;
        while (known < (boot - after).ns && !suspended_ns.compare_exchange_weak(known, (boot - after).ns)) {}
        if (after - before <= kErrorMax) measured_at = wall_lead;
    }
    return {suspended_ns};
}

}  // namespace

Instant read_clock(clockid_t clock) {
    timespec now{};
    clock_gettime(clock, &now);
    return {static_cast<std::int64_t>(now.tv_sec) * 1'000'000'000 + now.tv_nsec};
}

Instant monotonic_now() {
    const Instant counter = read_clock(CLOCK_MONOTONIC_RAW);
    return counter + time_suspended();
}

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
