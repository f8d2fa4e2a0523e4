// What rsmload is for libmotet-rsm, for libraft: one of three replicas on loopback, with a counter as its state.
//
//   raftload ID DIRECTORY FIRST_PORT CLIENTS BATCH
//
// Replica 1 leads, and has the port FIRST_PORT. libraft takes commands only at the leader, so another replica sends its
// clients' commands there over TCP, and the leader answers when it has applied them. With BATCH 1 all commands that are
// ready go into one raft_apply(). Each second it prints what rsmload prints.
#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include <uv.h>
extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

namespace {

constexpr std::size_t kCommandBytes = 104;                     // libraft wants a multiple of 8
constexpr unsigned kReplicas = 3, kSnapshotEntries = 300'000;  // as seldom as libmotet-rsm saves

raft g_raft;
uv_tcp_t g_listener, g_link;
bool g_linked = false, g_batch = false, g_leads = false;
std::size_t g_clients = 0, g_received = 0, g_answers = 0;  // the last two: bytes of commands, and answers to be sent
std::uint64_t g_writes = 0;
std::deque<std::uint64_t> g_begun;
std::vector<std::uint64_t> g_times;
std::array<char, 1 << 16> g_buffer;

void must(int result, const char* what) {
    if (result == 0) return;
    std::fprintf(stderr, "raftload: %s: error %d %s\n", what, result, raft_errmsg(&g_raft));
    std::_Exit(1);
}

uv_stream_t* stream(uv_tcp_t& tcp) { return reinterpret_cast<uv_stream_t*>(&tcp); }

void done() {
    g_times.push_back((uv_hrtime() - g_begun.front()) / 1000);
    g_begun.pop_front();
}

int apply(raft_fsm*, const raft_buffer*, void** result) {
    ++g_writes;
    if (g_leads) g_begun.empty() ? void(++g_answers) : done();
    *result = nullptr;
    return 0;
}

int snapshot(raft_fsm*, raft_buffer** buffers, unsigned* count) {
    *buffers = static_cast<raft_buffer*>(raft_malloc(sizeof(raft_buffer)));
    **buffers = {std::memcpy(raft_malloc(sizeof g_writes), &g_writes, sizeof g_writes), sizeof g_writes};
    *count = 1;
    return 0;
}

int restore(raft_fsm*, raft_buffer* buffer) {
    std::memcpy(&g_writes, buffer->base, sizeof g_writes);
    raft_free(buffer->base);
    return 0;
}

void submit(std::size_t count) {
    for (std::vector<raft_buffer> commands; count > 0; count -= commands.size()) {
        commands.resize(g_batch ? count : 1);
        for (raft_buffer& command : commands) command = {raft_calloc(1, kCommandBytes), kCommandBytes};
        auto* request = static_cast<struct raft_apply*>(raft_calloc(1, sizeof(struct raft_apply)));
        must(raft_apply(&g_raft, request, commands.data(), static_cast<unsigned>(commands.size()),
                        [](struct raft_apply* ended, int, void*) { raft_free(ended); }),
             "raft_apply");
    }
}

// What is under way fits the socket's buffer.
void send(std::size_t bytes) {
    const uv_buf_t zeros = uv_buf_init(g_buffer.data(), static_cast<unsigned>(bytes));
    if (bytes != 0) must(uv_try_write(stream(g_link), &zeros, 1) - static_cast<int>(bytes), "a write to the other replica");
}

void link_is_up() {
    g_linked = true;
    uv_tcp_nodelay(&g_link, 1);
    uv_read_start(
        stream(g_link),
        [](uv_handle_t*, std::size_t, uv_buf_t* room) { *room = uv_buf_init(g_buffer.data(), g_buffer.size()); },
        [](uv_stream_t*, ssize_t bytes, const uv_buf_t*) {
            must(static_cast<int>(std::min<ssize_t>(bytes, 0)), "a read from the other replica");
            if (g_leads) g_received += static_cast<std::size_t>(bytes);
            for (; !g_leads && bytes > 0; --bytes) done();
        });
}

// Each time before the loop waits.
void turn(uv_prepare_t*) {
    g_leads = raft_state(&g_raft) == RAFT_LEADER;
    if (!g_leads && !g_linked) return;
    const std::size_t ready = g_clients - g_begun.size();
    g_begun.insert(g_begun.end(), ready, uv_hrtime());
    if (!g_leads) return send(ready * kCommandBytes);
    send(std::exchange(g_answers, 0));
    submit(ready + g_received / kCommandBytes);
    g_received %= kCommandBytes;
}

void report(uv_timer_t*) {
    std::ranges::sort(g_times);
    std::printf("%s %lu %zu %lu %lu\n", g_leads || g_linked ? "primary" : "syncing", g_writes, g_times.size(),
                g_times.empty() ? 0 : g_times[g_times.size() / 2], g_times.empty() ? 0 : g_times.back());
    std::fflush(stdout);
    g_times.clear();
}

void link_replicas(uv_loop_t* loop, raft_id id, int port) {
    static uv_connect_t connecting;
    sockaddr_in address{};
    uv_ip4_addr("127.0.0.1", port, &address);
    const auto* leader = reinterpret_cast<const sockaddr*>(&address);
    uv_tcp_init(loop, &g_link);
    if (id == 1) {
        uv_tcp_init(loop, &g_listener);
        must(uv_tcp_bind(&g_listener, leader, 0), "bind");
        uv_listen(stream(g_listener), 1,
                  [](uv_stream_t* listener, int) { must(uv_accept(listener, stream(g_link)), "accept"), link_is_up(); });
    } else if (g_clients != 0) {
        uv_tcp_connect(&connecting, &g_link, leader,
                       [](uv_connect_t*, int result) { must(result, "connect"), link_is_up(); });
    }
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 6) return 2;
    const auto number = [argv](int place) { return std::strtoul(argv[place], nullptr, 10); };
    const raft_id id = number(1);
    const auto address = [&](raft_id of) { return "127.0.0.1:" + std::to_string(number(3) + of); };
    g_clients = number(4);
    g_batch = number(5) != 0;

    uv_loop_t* loop = uv_default_loop();
    raft_uv_transport transport{};
    raft_io io{};
    raft_fsm fsm{1, nullptr, apply, snapshot, restore, nullptr, nullptr};
    must(raft_uv_tcp_init(&transport, loop), "raft_uv_tcp_init");
    must(raft_uv_init(&io, loop, argv[2], &transport), "raft_uv_init");
    must(raft_init(&g_raft, &io, &fsm, id, address(id).c_str()), "raft_init");
    raft_configuration voters{};
    raft_configuration_init(&voters);
    for (raft_id each = 1; each <= kReplicas; ++each)
        must(raft_configuration_add(&voters, each, address(each).c_str(), RAFT_VOTER), "raft_configuration_add");
    must(raft_bootstrap(&g_raft, &voters), "raft_bootstrap");
    raft_set_snapshot_threshold(&g_raft, kSnapshotEntries);
    raft_set_election_timeout(&g_raft, id == 1 ? 1000 : 60'000);
    must(raft_start(&g_raft), "raft_start");

    link_replicas(loop, id, static_cast<int>(number(3)));
    uv_prepare_t turns;
    uv_prepare_init(loop, &turns);
    uv_prepare_start(&turns, turn);
    uv_timer_t reports;
    uv_timer_init(loop, &reports);
    uv_timer_start(&reports, report, 1000, 1000);
    return uv_run(loop, UV_RUN_DEFAULT);
}
