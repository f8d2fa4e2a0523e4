#include "libs/sandbox/refusal.h"

#include <ucontext.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <string>
#include <string_view>

#include "libs/sandbox/profiles.h"

namespace motet::sandbox {
namespace {

constexpr std::size_t kCalls = 512;  // numbers beyond share the last entry
constexpr std::size_t kNameMax = 32;
constexpr int kBySeccomp = 1;  // si_code

// Filled before the first refusal: the handler may run in the middle of malloc.
char g_names[kCalls][kNameMax];
std::array<std::atomic<bool>, kCalls> g_said{};

// Where the interrupted code finds the result of its call.
#if defined(__x86_64__)
constexpr bool kKnown = true;
void set_result(ucontext_t& at, long result) { at.uc_mcontext.gregs[REG_RAX] = result; }
#elif defined(__aarch64__)
constexpr bool kKnown = true;
void set_result(ucontext_t& at, long result) { at.uc_mcontext.regs[0] = static_cast<unsigned long>(result); }
#elif defined(__riscv)
constexpr bool kKnown = true;
void set_result(ucontext_t& at, long result) { at.uc_mcontext.__gregs[REG_A0] = static_cast<unsigned long>(result); }
#elif defined(__powerpc64__)
constexpr bool kKnown = true;
// The instruction scv returns an error as a negative number. The older sc returns it positive, and sets a flag.
void set_result(ucontext_t& at, long result) {
    constexpr std::size_t kResult = 3, kConditions = 38, kTrap = 40;
    constexpr unsigned long kTrapBits = 0xfff0, kTrapOfScv = 0x3000, kSummaryOverflow = 0x1000'0000;
    auto& registers = at.uc_mcontext.gp_regs;
    const bool by_scv = (registers[kTrap] & kTrapBits) == kTrapOfScv;
    registers[kResult] = static_cast<unsigned long>(by_scv ? result : -result);
    if (!by_scv) registers[kConditions] |= kSummaryOverflow;
}
#else
constexpr bool kKnown = false;
void set_result(ucontext_t&, long) {}
#endif

void on_refused(int, siginfo_t* info, void* context) {
    if (info->si_code != kBySeccomp) return;  // somebody's signal
    const int before = errno;
    set_result(*static_cast<ucontext_t*>(context), -ENOSYS);
    const std::size_t call = std::min(static_cast<std::size_t>(info->si_syscall), kCalls - 1);
    if (!g_said[call].exchange(true, std::memory_order_relaxed)) {
        char line[160];
        std::size_t size = 0;
        for (const std::string_view part :
             {std::string_view("system call "), std::string_view(g_names[call]),
              std::string_view(" was refused: the call is not in the list of this process; the process goes on\n")})
            size += part.copy(line + size, sizeof line - size);
        (void)!write(STDERR_FILENO, line, size);
    }
    errno = before;
}

}  // namespace

bool can_name_refusals() { return kKnown; }

Status answer_refusals() {
    if (!kKnown) return Done{};
    for (std::size_t call = 0; call < kCalls; ++call) {
        std::string name = call_name(static_cast<int>(call));
        if (name == "?") name = call == kCalls - 1 ? "beyond 510" : std::to_string(call);
        name.copy(g_names[call], kNameMax - 1);
    }
    struct sigaction action{};
    action.sa_sigaction = on_refused;
    action.sa_flags = SA_SIGINFO | SA_RESTART;
    sigemptyset(&action.sa_mask);
    sigset_t ours;
    sigemptyset(&ours);
    sigaddset(&ours, SIGSYS);
    if (sigaction(SIGSYS, &action, nullptr) != 0 || sigprocmask(SIG_UNBLOCK, &ours, nullptr) != 0)
        return error("sandbox: answering refused system calls: %s", std::strerror(errno));
    return Done{};
}

}  // namespace motet::sandbox
