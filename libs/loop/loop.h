// Waiting for descriptors, and the clock. Timers are the caller's: it passes its next deadline to wait().
#pragma once
#include <array>
#include <cstdint>
#include <ctime>
#include <span>

#include "libs/base/result.h"
#include "libs/base/time.h"

namespace motet::loop {

// The node's clock, without a system call. It is the machine's counter, which no program that corrects the time can steer,
// plus the time spent suspended, so that a lease also runs out then. All processes of a machine read the same.
Instant monotonic_now();
Instant read_clock(clockid_t clock);

struct Interest {
    bool read = true;
    bool write = false;  // with neither, only hang-up and errors are reported
    bool edges = false;  // report it when it is added and at each event, but not again because it is still ready
};

struct Ready {
    std::uint64_t tag = 0;
    bool readable = false;
    bool writable = false;
    bool hung_up = false;  // the peer is gone or the descriptor broken; there may still be something to read
};

// An epoll set. Create it before entering a sandbox: afterwards only waiting and changing are allowed.
class Poller {
public:
    static constexpr std::size_t kBatchMax = 64;  // what is ready beyond it is reported by the next wait()

    static Result<Poller> create();
    Poller(Poller&& other) noexcept;
    Poller& operator=(Poller&&) = delete;
    ~Poller();

    // The tag UINT64_MAX is the poller's own.
    Status add(int fd, std::uint64_t tag, Interest interest = {});
    Status modify(int fd, std::uint64_t tag, Interest interest);
    // To be called before close() when anybody else holds the same open file: the registration would outlive it.
    void remove(int fd);

    // Until something is ready or the time up to `deadline` has passed on the kernel's steered clock; see steered.h. That
    // time is rounded up to a millisecond, and a deadline in the past only looks. The result is valid until the next call.
    // Signals may end the wait early, and so does a step of the wall clock or the end of a suspend.
    std::span<const Ready> wait(Instant deadline);
    // Only looks: no clock read.
    std::span<const Ready> look() { return wait_ms(0); }

private:
    explicit Poller(int fd) : fd_(fd) {}
    Status watch_for_resume();
    std::span<const Ready> wait_ms(int timeout_ms);
    int fd_ = -1, resume_ = -1;
    std::array<Ready, kBatchMax> ready_{};
};

}  // namespace motet::loop
