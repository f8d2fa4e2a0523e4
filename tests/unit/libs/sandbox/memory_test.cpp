// Nothing of the program has to come from a disk once its memory is locked.
#include "libs/sandbox/memory.h"

#include <cap-ng.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <string>

#include "libs/ring/segment.h"
#include "libs/sandbox/sandbox.h"

namespace motet::sandbox {
namespace {

struct Pages {
    unsigned long mapped = 0, present = 0;  // KiB
};

// Of the code that the linker mapped, in all libraries.
Pages code_pages() {
    std::ifstream maps("/proc/self/smaps");
    Pages pages;
    bool code = false;
    for (std::string line; std::getline(maps, line);) {
        const std::string first = line.substr(0, line.find(' '));
        if (first.find('-') != std::string::npos)
            code = line.find(" r-xp ") != std::string::npos && line.find('/') != std::string::npos;
        if (code && first == "Size:") pages.mapped += std::strtoul(line.c_str() + first.size(), nullptr, 10);
        if (code && first == "Rss:") pages.present += std::strtoul(line.c_str() + first.size(), nullptr, 10);
    }
    return pages;
}

constexpr int kGood = 0, kBad = 1;

int in_a_child(int (*what)()) {
    const pid_t pid = fork();
    if (pid == 0) _exit(what());
    int status = 0;
    return waitpid(pid, &status, 0) == pid && WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

TEST(Memory, AllCodeIsThereBeforeItIsNeeded) {
    EXPECT_EQ(in_a_child([] {
                  lock_memory();
                  const Pages pages = code_pages();
                  return pages.mapped > 0 && pages.present == pages.mapped ? kGood : kBad;
              }),
              kGood);
}

// Root could lift the limit, or ignore it.
bool limit_to(rlim_t bytes) {
    const rlimit limited{bytes, bytes};
    capng_clear(CAPNG_SELECT_CAPS);
    return setrlimit(RLIMIT_MEMLOCK, &limited) == 0 && capng_apply(CAPNG_SELECT_CAPS) == 0;
}

TEST(Memory, ALimitIsNamed) {
    EXPECT_EQ(
        in_a_child([] { return limit_to(65536) && lock_memory().find("64 KiB") != std::string::npos ? kGood : kBad; }),
        kGood);
}

TEST(Memory, ALimitFailsNeitherAnAllocationNorTheLockOfAKey) {
    EXPECT_EQ(in_a_child([] {
                  if (!limit_to(65536)) return kBad;
                  lock_memory();
                  const auto memory = ring::Memory::anonymous(std::uint64_t{64} << 20);
                  return memory && mlock(memory->data(), 65536) == 0 ? kGood : kBad;
              }),
              kGood);
}

TEST(Memory, AWorkerGivesLockedPagesBackAndKeepsTheLock) {
    EXPECT_EQ(in_a_child([] {
                  const auto size = static_cast<std::uint64_t>(getpagesize());
                  const auto file = ring::create_memory(size);
                  if (!file || !limit_to(65536)) return kBad;
                  auto memory = ring::Memory::map(file->writable, size, true);
                  if (!memory || mlock2(memory->data(), size, MLOCK_ONFAULT) != 0) return kBad;
                  if (!enter({.profile = Profile::worker, .stays_in_memory = true})) return kBad;
                  memory->data()[0] = 1;
                  memory->discard(0, size);
                  const bool given_back = memory->data()[0] == 0;
                  const bool locked = madvise(memory->data(), size, MADV_REMOVE) != 0 && errno == EINVAL;
                  return given_back && locked ? kGood : kBad;
              }),
              kGood);
}

}  // namespace
}  // namespace motet::sandbox
