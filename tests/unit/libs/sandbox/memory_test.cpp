// Nothing of the program has to come from a disk once its memory is locked.
#include "libs/sandbox/memory.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <string>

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

TEST(Memory, ALimitIsNamed) {
    EXPECT_EQ(in_a_child([] {
                  const rlimit limited{65536, 65536};
                  return setrlimit(RLIMIT_MEMLOCK, &limited) == 0 && lock_memory().find("64 KiB") != std::string::npos
                             ? kGood
                             : kBad;
              }),
              kGood);
}

}  // namespace
}  // namespace motet::sandbox
