#include "libs/sandbox/memory.h"

#include <link.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>

namespace motet::sandbox {
namespace {

// During a reload the supervisor locks up to three keys, and a page can have 64 KiB.
constexpr rlim_t kLeftForKeys = rlim_t{3} * 65536;

// Locking a range reads it. Who may not lock so much reads it all the same; the kernel may then forget it again.
int read_object(dl_phdr_info* object, std::size_t, void*) {
    const auto page = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
    for (int i = 0; i < object->dlpi_phnum; ++i) {
        const ElfW(Phdr) & part = object->dlpi_phdr[i];
        if (part.p_type != PT_LOAD) continue;
        const std::uintptr_t begin = (object->dlpi_addr + part.p_vaddr) / page * page;
        const std::uintptr_t end = object->dlpi_addr + part.p_vaddr + part.p_memsz;
        // The dynamic linker says where things are as a number.
        void* const at = reinterpret_cast<void*>(begin);  // NOLINT(performance-no-int-to-ptr)
        if (::mlock(at, end - begin) != 0) (void)::madvise(at, end - begin, MADV_POPULATE_READ);
    }
    return 0;
}

}  // namespace

std::string lock_memory() {
    rlimit limit{RLIM_INFINITY, RLIM_INFINITY};
    if (::setrlimit(RLIMIT_MEMLOCK, &limit) != 0 && ::getrlimit(RLIMIT_MEMLOCK, &limit) != 0) return std::strerror(errno);
    if (limit.rlim_cur == RLIM_INFINITY) {
        std::string why = ::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0 ? "" : std::strerror(errno);
        ::dl_iterate_phdr(read_object, nullptr);
        return why;
    }
    // The rest stays unlocked: every later mapping, and the growth of the stack, would count and could fail.
    const rlimit for_code{limit.rlim_cur - std::min(limit.rlim_cur, kLeftForKeys), limit.rlim_max};
    (void)::setrlimit(RLIMIT_MEMLOCK, &for_code);
    ::dl_iterate_phdr(read_object, nullptr);
    (void)::setrlimit(RLIMIT_MEMLOCK, &limit);
    return "it is limited to " + std::to_string(limit.rlim_cur / 1024) + " KiB";
}

}  // namespace motet::sandbox
