// The parts of a burst of numbered messages. Each prints "joined" first and one line at its end, and exits with 0 if all
// went well.
//
//   burst read COUNT PAUSE_US all|one   takes COUNT messages in their order, and pauses after each until SIGUSR1
//   burst send COUNT SIZE loop          sends them, and dispatches between its tries
//   burst send COUNT SIZE pmxcfs|dlm    sends them from inside a callback, and repeats a send as that program does
//   burst word                          sends one byte by the rule of pmxcfs, which the others pass over
//   burst ping                          times round trips in another group until SIGUSR1
#include <corosync/cpg.h>
#include <poll.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <functional>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
constexpr unsigned kLifeSeconds = 600;

cpg_handle_t g_cpg = 0;
std::uint64_t g_received = 0, g_sent = 0;
std::function<void()> g_on_message = [] {};
volatile std::sig_atomic_t g_told = 0;

[[noreturn]] void fail(const char* what, cs_error_t result) {
    std::printf("%s: %s after %llu messages\n", what, cs_strerror(result), static_cast<unsigned long long>(g_received));
    std::exit(1);
}

double ms_since(Clock::time_point then) { return std::chrono::duration<double, std::milli>(Clock::now() - then).count(); }

void on_message(cpg_handle_t, const cpg_name*, std::uint32_t, std::uint32_t, void* data, std::size_t size) {
    if (size < sizeof g_received) return;
    if (std::memcmp(data, &g_received, sizeof g_received) != 0) fail("order", CS_OK);
    ++g_received;
    g_on_message();
}

void join(const std::string& group) {
    cpg_callbacks_t callbacks{on_message, nullptr};
    cpg_name name{};
    name.length = static_cast<std::uint32_t>(group.copy(name.value, sizeof name.value));
    cs_error_t result = cpg_initialize(&g_cpg, &callbacks);
    if (result != CS_OK) fail("cpg_initialize", result);
    while ((result = cpg_join(g_cpg, &name)) == CS_ERR_TRY_AGAIN) usleep(10'000);
    if (result == CS_OK) result = cpg_dispatch(g_cpg, CS_DISPATCH_ONE);  // its own view
    if (result != CS_OK) fail("cpg_join", result);
    std::puts("joined");
    std::fflush(stdout);
}

void dispatch(cs_dispatch_flags_t flags, int wait_ms) {
    pollfd wait{-1, POLLIN, 0};
    cpg_fd_get(g_cpg, &wait.fd);
    poll(&wait, 1, wait_ms);
    if (const cs_error_t result = cpg_dispatch(g_cpg, flags); result != CS_OK && result != CS_ERR_TRY_AGAIN)
        fail("cpg_dispatch", result);
}

// Returns for how many milliseconds it was refused.
double send(std::vector<char>& message, const std::string& rule) {
    const Clock::time_point begun = Clock::now();
    std::memcpy(message.data(), &g_sent, std::min(message.size(), sizeof g_sent));
    const iovec piece{message.data(), message.size()};
    for (unsigned tries = 1;; ++tries) {
        const cs_error_t result = cpg_mcast_joined(g_cpg, CPG_TYPE_AGREED, &piece, 1);
        if (result == CS_OK) break;
        if (result != CS_ERR_TRY_AGAIN || (rule == "pmxcfs" && tries == 100)) fail("cpg_mcast_joined", result);
        rule == "loop" ? dispatch(CS_DISPATCH_ALL, 1) : void(usleep(rule == "pmxcfs" ? 100'000 : 1000));
    }
    ++g_sent;
    return ms_since(begun);
}

void send_all(std::uint64_t count, std::size_t size, const std::string& rule) {
    std::vector<char> message(size);
    double longest = 0;
    const Clock::time_point begun = Clock::now();
    const auto send_rest = [&] {
        while (g_sent < count) {
            longest = std::max(longest, send(message, rule));
            if (rule == "loop" && g_sent % 64 == 0) dispatch(CS_DISPATCH_ALL, 0);
        }
    };
    send(message, rule);
    rule == "loop" ? send_rest() : void(g_on_message = send_rest);
    while (g_received < count) dispatch(CS_DISPATCH_ALL, 100);
    g_on_message = [] {};
    std::printf("sent in %.0f ms, refused for %.0f ms at most\n", ms_since(begun), longest);
}

void read_all(std::uint64_t count, useconds_t pause_us, cs_dispatch_flags_t flags) {
    g_on_message = [pause_us] { g_told != 0 ? void() : void(usleep(pause_us)); };
    while (g_received < count) dispatch(flags, 100);
    std::puts("read all");
}

void ping() {
    std::vector<char> message(sizeof g_sent);
    std::vector<double> times;
    for (; times.empty() || g_told == 0; usleep(5000)) {
        const Clock::time_point begun = Clock::now();
        send(message, "loop");
        while (g_received < g_sent) dispatch(CS_DISPATCH_ALL, 100);
        times.push_back(ms_since(begun));
    }
    std::ranges::sort(times);
    std::printf("%zu round trips, 99 %% within %.1f ms, the longest %.1f ms\n", times.size(),
                times[times.size() * 99 / 100], times.back());
}

}  // namespace

int main(int argc, char** argv) {
    const std::vector<std::string> words(argv + 1, argv + argc);
    if (words.empty() || words.size() != (words[0] == "read" || words[0] == "send" ? 4U : 1U)) return 2;
    const auto number = [&](std::size_t at) { return std::strtoul(words[at].c_str(), nullptr, 10); };
    alarm(kLifeSeconds);
    std::signal(SIGUSR1, [](int) { g_told = 1; });
    join(words[0] == "ping" ? "ping" + std::to_string(getpid()) : "burst");
    if (words[0] == "ping") ping();
    if (std::vector<char> word(1); words[0] == "word") std::printf("sent in %.0f ms\n", send(word, "pmxcfs"));
    if (words[0] == "send") send_all(number(1), number(2), words[3]);
    if (words[0] == "read")
        read_all(number(1), static_cast<useconds_t>(number(2)),
                 words[3] == "all" ? CS_DISPATCH_ALL : CS_DISPATCH_ONE_NONBLOCKING);
    return 0;
}
