#include "supervisor/machine/oom.h"

#include <fcntl.h>
#include <unistd.h>

#include <charconv>
#include <cstdlib>
#include <cstring>

#include "libs/base/files.h"
#include "libs/base/unique_fd.h"

namespace motet::supervisor {
namespace {

constexpr const char kFile[] = "/proc/self/oom_score_adj";
constexpr int kLastOfAll = -1000;

int own_score() { return std::atoi(beginning_of(kFile, 15).c_str()); }

}  // namespace

void avoid_oom_killer() {
    if (own_score() == 0) set_oom_score(kLastOfAll);
}

int oom_score(bool membership) {
    const int own = own_score();
    return membership || own >= 0 ? own : own / 2;
}

void set_oom_score(int score) {
    const UniqueFd file(open(kFile, O_WRONLY | O_CLOEXEC));
    char text[16];
    const char* const end = std::to_chars(text, text + sizeof text, score).ptr;
    if (file) (void)!write(file.get(), text, static_cast<std::size_t>(end - text));
}

}  // namespace motet::supervisor
