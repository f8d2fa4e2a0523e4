#include "libs/sandbox/memory.h"

#include <link.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>

namespace motet::sandbox {
namespace {

// Locking a range reads it. Who may not lock so much reads it all the same; the kernel may then forget it again.
int read_object(dl_phdr_info* object, std::size_t, void*) {
    const auto page = static_cast<std::uintptr_t>(::sysconf(_SC_PAGESIZE));
    for (int i = 0; i < object->dlpi_phnum; ++i) {
        const ElfW(Phdr)& part = object->dlpi_phdr[i];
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
    rlimit locked{RLIM_INFINITY, RLIM_INFINITY};
    (void)::setrlimit(RLIMIT_MEMLOCK, &locked);
    std::string why;
    // Under a limit the rest stays unlocked: every later mapping, and the growth of the stack, would count and could fail.
    if (::getrlimit(RLIMIT_MEMLOCK, &locked) == 0 && locked.rlim_cur != RLIM_INFINITY)
        why = "it is limited to " + std::to_string(locked.rlim_cur / 1024) + " KiB";
    else if (::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) != 0)
        why = std::strerror(errno);
    ::dl_iterate_phdr(read_object, nullptr);
    return why;
}

}  // namespace motet::sandbox
