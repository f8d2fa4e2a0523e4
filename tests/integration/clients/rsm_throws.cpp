// rsm_throws CALLBACK DIRECTORY [memory]: the only replica of a group, on node 1, throws from that callback and catches
// around rsm_dispatch(). It prints what the next dispatch says, once the descriptor has asked for it.
#include <poll.h>

#include <cstdint>
#include <cstdio>
#include <new>
#include <stdexcept>
#include <string>

#include "libs/rsm/include/motet/rsm.h"

namespace {

constexpr int kRoundsMax = 10'000, kWaitMs = 30'000;

bool loses_memory = false, lacks_memory = false;

int enter(const void* thrower, const std::string& callback) {
    if (callback != static_cast<const char*>(thrower)) return 0;
    lacks_memory = loses_memory;
    if (lacks_memory) throw std::bad_alloc();
    throw std::runtime_error(callback);
}

bool readable(const rsm* replica) {
    pollfd wait{rsm_fd(replica), POLLIN, 0};
    return poll(&wait, 1, kWaitMs) == 1;
}

}  // namespace

// The library's allocations fail too, until the exception has been caught.
extern "C" void* malloc_of_libc(std::size_t size) asm("__libc_malloc");
extern "C" [[gnu::visibility("default")]] void* malloc(std::size_t size) noexcept {
    return lacks_memory ? nullptr : malloc_of_libc(size);
}

int main(int argc, char** argv) {
    if (argc < 3) return 2;
    loses_memory = argc > 3;
    const rsm_callbacks callbacks{
        [](void* thrower, std::uint64_t, const void*, std::size_t, rsm_out*) { enter(thrower, "apply"); },
        [](void* thrower, rsm_out*) { return enter(thrower, "save"); },
        [](void* thrower, rsm_in*) { return enter(thrower, "restore"); },
        [](void* thrower, std::uint64_t, rsm_outcome, const void*, std::size_t) { enter(thrower, "done"); },
        [](void* thrower, const rsm_status*) { enter(thrower, "status"); }};
    const std::uint32_t node = 1;
    const rsm_options options{argv[1], &node, 1, argv[2], 0, 200, 0, 0};
    rsm* replica = nullptr;
    if (rsm_open(&options, &callbacks, argv[1], &replica) != CS_OK) return 1;
    try {
        bool submitted = false;
        for (int round = 0; round < kRoundsMax && readable(replica) && rsm_dispatch(replica) == CS_OK; ++round)
            submitted = submitted || rsm_submit(replica, "x", 1, nullptr) == CS_OK;
    } catch (const std::exception&) {
        lacks_memory = false;
        std::puts("caught");
    }
    if (std::uncaught_exceptions() != 0) return 1;
    if (!readable(replica)) return 1;
    const cs_error_t result = rsm_dispatch(replica);
    std::printf("%s: %s\n", cs_strerror(result), rsm_error(replica));
    rsm_close(replica);
    return 0;
}
