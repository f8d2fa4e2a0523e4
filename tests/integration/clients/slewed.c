/* Preloaded into a program, it slows the clocks that chrony steers by a twelfth, which is chrony's default limit. Timeouts
 * and timers last accordingly. The clocks are right at $MOTET_TEST_SLEWED, in nanoseconds of CLOCK_MONOTONIC. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <poll.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define REPLACES __attribute__((visibility("default")))

static int64_t since_ns, suspended_ns;
static int (*real_timer_settime)(timer_t, int, const struct itimerspec*, struct itimerspec*);

static int64_t ns_of(struct timespec time) { return time.tv_sec * 1000000000 + time.tv_nsec; }
static struct timespec time_of(int64_t ns) { return (struct timespec){ns / 1000000000, ns % 1000000000}; }
static int64_t stretched(int64_t span) { return span > 0 ? span + span / 11 : span; }

__attribute__((constructor)) static void begin(void) {
    const char* since = getenv("MOTET_TEST_SLEWED");
    if (since == NULL) abort();
    since_ns = strtoll(since, NULL, 10);
    struct timespec awake = {0}, boot = {0};
    syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &awake);
    syscall(SYS_clock_gettime, CLOCK_BOOTTIME, &boot);
    suspended_ns = ns_of(boot) - ns_of(awake);
    *(void**)&real_timer_settime = dlsym(RTLD_NEXT, "timer_settime");
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the C library's names are reserved */
REPLACES int clock_gettime(clockid_t clock, struct timespec* now) {
    const int result = (int)syscall(SYS_clock_gettime, clock, now);
    const bool steered = clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_BOOTTIME;
    if (result != 0 || !steered || since_ns == 0) return result;
    const int64_t passed = ns_of(*now) - since_ns - (clock == CLOCK_BOOTTIME ? suspended_ns : 0);
    *now = time_of(ns_of(*now) - passed / 12);
    return 0;
}

REPLACES int epoll_wait(int fd, struct epoll_event* events, int most, int ms) {
    return epoll_pwait(fd, events, most, (int)stretched(ms), NULL);
}

REPLACES int poll(struct pollfd* fds, nfds_t count, int ms) {
    const struct timespec span = time_of(stretched(ms) * 1000000);
    return ppoll(fds, count, ms < 0 ? NULL : &span, NULL);
}

/* For timers of CLOCK_BOOTTIME. */
REPLACES int timer_settime(timer_t timer, int flags, const struct itimerspec* when, struct itimerspec* old) {
    const int64_t from = (flags & TIMER_ABSTIME) != 0 ? since_ns + suspended_ns : 0;
    const struct itimerspec real = {when->it_interval, time_of(from + stretched(ns_of(when->it_value) - from))};
    return real_timer_settime(timer, flags, &real, old);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
