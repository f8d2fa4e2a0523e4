// A replica of libmotet-rsm with clients of its own, for tests and for the benchmark. Its state counts the writes, and
// remembers the last one; --state MIB adds so much to the first write's state.
//
//   rsmload --nodes N [--directory DIR] [--clients C] [--size BYTES] [--pause-us US] [--log-bytes B] [--state MIB]
//   [--history FILE] [--voters N] [--timeout-ms MS] [--reasons FILE] [--file FILE]
//
// --voters names the nodes 1 to N as voters once it can. --reasons writes what rsm_error() says at each call of status.
// --file keeps the state in that file, where it outlives the process.
// With --history every other request is a read, and FILE gets a line when one begins and when it ends. Each second it
// prints "STATE WRITES DONE MEDIAN_US LONGEST_US VOTERS_HEARD". SIGUSR1 stops the clients, SIGTERM ends it.
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cinttypes>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <map>
#include <vector>

#include "libs/rsm/include/motet/rsm.h"

namespace {

struct Counter {
    std::uint64_t writes = 0, last = 0, ballast = 0;
};
struct Request {
    std::uint64_t id = 0;
    std::int64_t begun = 0;
    bool read = false;
};

Counter g_counter;
int g_file = -1;
std::vector<char> g_ballast;
std::map<std::uint64_t, Request> g_requests;
std::vector<std::int64_t> g_times;
std::FILE *g_history = nullptr, *g_reasons = nullptr;
rsm* g_replica = nullptr;
rsm_state g_state = RSM_MINORITY;
volatile std::sig_atomic_t g_signal = 0;

std::int64_t now_us() {
    timespec now{};
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1'000'000 + now.tv_nsec / 1000;
}

void write_file() {
    if (g_file >= 0 && pwrite(g_file, &g_counter, sizeof g_counter, 0) != sizeof g_counter) std::abort();
}

void apply(void*, std::uint64_t, const void* command, std::size_t size, rsm_out* result) {
    std::uint64_t words[2] = {};  // id, ballast
    std::memcpy(words, command, std::min(size, sizeof words));
    g_counter = {g_counter.writes + 1, words[0], std::max(g_counter.ballast, words[1])};
    g_ballast.resize(g_counter.ballast, 'b');
    write_file();
    rsm_write(result, &g_counter, sizeof g_counter);
}

int save(void*, rsm_out* to) {
    return rsm_write(to, &g_counter, sizeof g_counter) | rsm_write(to, g_ballast.data(), g_ballast.size());
}

int restore(void*, rsm_in* from) {
    if (rsm_read(from, &g_counter, sizeof g_counter) != 0) return -1;
    write_file();
    g_ballast.resize(g_counter.ballast);
    return rsm_read(from, g_ballast.data(), g_ballast.size()) | (g_ballast.empty() || g_ballast.back() == 'b' ? 0 : -1);
}

void done(void*, std::uint64_t number, rsm_outcome outcome, const void* result, std::size_t) {
    if (!g_requests.contains(number)) return;  // of --voters
    const Request request = g_requests.extract(number).mapped();
    Counter seen = g_counter;
    if (outcome == RSM_APPLIED && !request.read) std::memcpy(&seen, result, sizeof seen);
    if (outcome == RSM_APPLIED) g_times.push_back(now_us() - request.begun);
    const char* const words[] = {"applied", "rejected", "unknown"};
    if (g_history != nullptr)
        std::fprintf(g_history, "%s %" PRIu64 " %" PRId64 " %" PRIu64 " %" PRIu64 "\n", words[outcome], request.id,
                     now_us(), seen.writes, seen.last);
}

void status(void*, const rsm_status* now) {
    g_state = now->state;
    if (g_reasons != nullptr) std::fprintf(g_reasons, "%s\n", rsm_error(g_replica)), std::fflush(g_reasons);
}

std::vector<std::uint32_t> nodes_up_to(std::size_t count) {
    std::vector<std::uint32_t> nodes;
    while (nodes.size() < count) nodes.push_back(static_cast<std::uint32_t>(nodes.size() + 1));
    return nodes;
}

void report() {
    std::sort(g_times.begin(), g_times.end());
    std::vector<rsm_seat> seats(RSM_REPLICAS_MAX);
    seats.resize(std::min(seats.size(), rsm_seats(g_replica, seats.data(), seats.size())));
    const auto heard = std::ranges::count(seats, RSM_SEAT_HEARD, &rsm_seat::state);
    const char* const states[] = {"syncing", "primary", "minority"};
    std::printf("%s %" PRIu64 " %zu %" PRId64 " %" PRId64 " %td\n", states[g_state], g_counter.writes, g_times.size(),
                g_times.empty() ? 0 : g_times[g_times.size() / 2], g_times.empty() ? 0 : g_times.back(), heard);
    std::fflush(stdout);
    g_times.clear();
}

}  // namespace

int main(int argc, char** argv) {
    std::map<int, const char*> given{{'n', "3"}, {'c', "0"}, {'s', "100"}, {'p', "0"},
                                     {'l', "0"}, {'m', "0"}, {'v', "0"},   {'t', "0"}};
    const option known[] = {{"nodes", 1, nullptr, 'n'},
                            {"directory", 1, nullptr, 'd'},
                            {"clients", 1, nullptr, 'c'},
                            {"size", 1, nullptr, 's'},
                            {"pause-us", 1, nullptr, 'p'},
                            {"log-bytes", 1, nullptr, 'l'},
                            {"state", 1, nullptr, 'm'},
                            {"history", 1, nullptr, 'h'},
                            {"voters", 1, nullptr, 'v'},
                            {"timeout-ms", 1, nullptr, 't'},
                            {"reasons", 1, nullptr, 'r'},
                            {"file", 1, nullptr, 'f'},
                            {}};
    for (int c = 0; (c = getopt_long(argc, argv, "", known, nullptr)) != -1;) given[c] = optarg;
    if (given.contains('?')) return 2;
    const auto number = [&](int name) { return std::strtoull(given[name], nullptr, 10); };
    if (given['h'] != nullptr && (g_history = std::fopen(given['h'], "ae")) != nullptr)
        setvbuf(g_history, nullptr, _IOLBF, 0);
    if (given['r'] != nullptr) g_reasons = std::fopen(given['r'], "we");
    if (given['f'] != nullptr) {
        g_file = open(given['f'], O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (pread(g_file, &g_counter, sizeof g_counter, 0) < 0) return 2;
        g_ballast.resize(g_counter.ballast, 'b');
    }
    for (const int each : {SIGUSR1, SIGTERM}) std::signal(each, [](int got) { g_signal = got; });

    const std::vector<std::uint32_t> nodes = nodes_up_to(number('n'));
    std::vector<std::uint32_t> voters = nodes_up_to(number('v'));
    const rsm_callbacks callbacks{apply, save, restore, done, status};
    const auto timeout_ms = static_cast<std::uint32_t>(number('t'));
    const rsm_options options{"rsmload", nodes.data(), nodes.size(), given['d'], 0, timeout_ms, 0, number('l')};
    rsm*& replica = g_replica;
    cs_error_t result = rsm_open(&options, &callbacks, nullptr, &replica);

    std::vector<std::uint64_t> command(std::max<std::size_t>(number('s') / 8 + 1, 2));
    command[1] = number('m') << 20;
    const std::size_t clients = number('c'), size = std::max<std::size_t>(number('s'), 16);
    const auto pause = static_cast<std::int64_t>(number('p'));
    // Unique among all lives of all replicas: they share a clock.
    std::uint64_t id = static_cast<std::uint64_t>(now_us()) << 20;
    for (std::int64_t reported = 0, due = 0; result == CS_OK && g_signal != SIGTERM; result = rsm_dispatch(replica)) {
        bool submitted = false;
        if (!voters.empty() && rsm_set_nodes(replica, voters.data(), voters.size(), nullptr) == CS_OK) voters.clear();
        while (g_signal == 0 && g_state == RSM_PRIMARY && g_requests.size() < clients && now_us() >= due) {
            const Request request{command[0] = ++id, now_us(), g_history != nullptr && id % 2 == 0};
            if (g_history != nullptr)
                std::fprintf(g_history, "%s %" PRIu64 " %" PRId64 "\n", request.read ? "read" : "write", id, request.begun);
            std::uint64_t taken = 0;
            if ((request.read ? rsm_barrier(replica, &taken) : rsm_submit(replica, command.data(), size, &taken)) != CS_OK)
                break;
            g_requests[taken] = request;
            due = request.begun + pause;
            submitted = true;
        }
        if (now_us() - reported >= 1'000'000) reported = now_us(), report();
        pollfd wait{rsm_fd(replica), POLLIN, 0};
        if (!submitted) poll(&wait, 1, pause != 0 ? 5 : 100);
    }
    if (result != CS_OK) std::fprintf(stderr, "rsmload: %s\n", rsm_error(replica));
    rsm_close(replica);
    return result == CS_OK ? 0 : 1;
}
