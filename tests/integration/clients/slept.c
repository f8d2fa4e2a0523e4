/* Preloaded into a node, it turns a pause into a suspend: CLOCK_MONOTONIC leaves out as many nanoseconds as the file
 * $MOTET_TEST_SLEPT says, and CLOCK_BOOTTIME goes on. The file is mapped before the process confines itself. */
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t* slept_ns;

__attribute__((constructor)) static void map_file(void) {
    const char* path = getenv("MOTET_TEST_SLEPT");
    const int file = path != NULL ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0) abort();
    void* mapped = mmap(NULL, sizeof *slept_ns, PROT_READ, MAP_SHARED, file, 0);
    if (mapped == MAP_FAILED) abort();
    slept_ns = mapped;
    close(file);
}

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the C library's names are reserved */
__attribute__((visibility("default"))) int clock_gettime(clockid_t clock, struct timespec* now) {
    const int result = (int)syscall(SYS_clock_gettime, clock, now);
    if (result != 0 || slept_ns == NULL) return result;
    int64_t ns = now->tv_sec * 1000000000 + now->tv_nsec;
    if (clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_MONOTONIC_RAW) ns -= *slept_ns;
    now->tv_sec = ns / 1000000000;
    now->tv_nsec = ns % 1000000000;
    return 0;
}
