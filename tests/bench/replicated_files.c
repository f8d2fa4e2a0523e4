/*
 * replicated_files - makes the traffic of pmxcfs, the file system of Proxmox VE, and writes down how long that takes.
 *
 *   replicated_files STATE_BYTES
 *
 * At each change of the group's members, the lowest one begins a round, and each member sends its state to all. A member is
 * in sync when it has all states of the round. A write creates, fills and renames a file, and waits for each of these.
 *
 * In:  "w" for a batch of writes or "f" for a flood of long messages, and then a byte with their number.
 * Out: "quorate NOW 0|1", "changed NOW MEMBERS", "synced NOW MEMBERS", "wrote NOW DURATION", "flooded NOW 0". Times are
 * nanoseconds of CLOCK_MONOTONIC.
 */
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <err.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum {
    SECOND = 1000000000,
    STATE_MAX = 1 << 19,
    FLOOD_BYTES = 1 << 16,
    NAME_BYTES = 128,
    FILE_BYTES = 1024,
    STEPS_OF_A_WRITE = 3
};
/* pmxcfs waits so long after a refused call. */
enum { RETRY_US = 100000, TRIES = 900 };
enum kind { ROUND, STATE, WRITE, FLOOD };

struct header {
    int64_t kind, round;
};

static cpg_handle_t cpg;
static unsigned self, leader;
static size_t state_bytes, members, states;
static int64_t round_, write_began, steps_left, flood_left;
/* Callbacks only note what is to be sent, so that they never wait. */
static int owes_round, owes_state, owes_step;

static int64_t now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * SECOND + t.tv_nsec;
}

static void note(const char* what, int64_t value) { printf("%s %" PRId64 " %" PRId64 "\n", what, now(), value); }

static void on_step(void) {
    owes_step = --steps_left != 0;
    if (steps_left % STEPS_OF_A_WRITE != 0) return;
    note("wrote", now() - write_began);
    write_began = now();
}

static void on_message(cpg_handle_t, const struct cpg_name*, uint32_t from, uint32_t, void* message, size_t) {
    struct header header;
    memcpy(&header, message, sizeof header);
    if (header.kind == ROUND && from == leader) round_ = header.round, states = 0, owes_state = 1;
    if (header.kind == STATE && header.round == round_ && ++states == members) note("synced", (int64_t)members);
    if (header.kind == WRITE && from == self) on_step();
    if (header.kind == FLOOD && header.round == 0) note("flooded", 0);
}

static void on_members(cpg_handle_t, const struct cpg_name*, const struct cpg_address* all, size_t count,
                       const struct cpg_address*, size_t, const struct cpg_address*, size_t) {
    leader = UINT32_MAX;
    for (size_t i = 0; i < count; i++)
        if (all[i].nodeid < leader) leader = all[i].nodeid;
    members = count;
    round_ = owes_state = 0;
    owes_round = leader == self;
    note("changed", (int64_t)count);
}

static void on_quorum(quorum_handle_t, uint32_t quorate, uint64_t, uint32_t, uint32_t*) { note("quorate", quorate); }

/* False: the call has worked. */
static int again(const char* call, cs_error_t result, int* tries) {
    if (result == CS_OK) return 0;
    if (++*tries == TRIES) errx(1, "%s: error %d", call, result);
    usleep(RETRY_US);
    return 1;
}

static void send_one(enum kind kind, int64_t round, size_t bytes) {
    static char message[sizeof(struct header) + STATE_MAX];
    const struct header header = {kind, round};
    const struct iovec piece = {message, sizeof header + bytes};
    int tries = 0;
    memcpy(message, &header, sizeof header);
    while (again("send", cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &piece, 1), &tries)) continue;
}

static void send_what_is_owed(void) {
    if (owes_round) send_one(ROUND, now(), 0);
    if (owes_state) send_one(STATE, round_, state_bytes);
    if (owes_step) send_one(WRITE, 0, steps_left % STEPS_OF_A_WRITE == 2 ? NAME_BYTES + FILE_BYTES : NAME_BYTES);
    owes_round = owes_state = owes_step = 0;
    while (flood_left > 0) {
        send_one(FLOOD, --flood_left, FLOOD_BYTES);
        cpg_dispatch(cpg, CS_DISPATCH_ALL);
    }
}

int main(int argc, char** argv) {
    if (argc != 2 || (state_bytes = strtoul(argv[1], NULL, 10)) > STATE_MAX) errx(2, "usage: replicated_files STATE_BYTES");
    cpg_callbacks_t group = {on_message, on_members};
    quorum_callbacks_t votes = {on_quorum};
    const struct cpg_name name = {5, "files"};
    quorum_handle_t quorum = 0;
    uint32_t type = 0;
    int tries = 0;
    while (again("quorum", quorum_initialize(&quorum, &votes, &type), &tries)) continue;
    while (again("track", quorum_trackstart(quorum, CS_TRACK_CURRENT | CS_TRACK_CHANGES), &tries)) continue;
    while (again("cpg", cpg_initialize(&cpg, &group), &tries)) continue;
    while (again("node id", cpg_local_get(cpg, &self), &tries)) continue;
    while (again("join", cpg_join(cpg, &name), &tries)) continue;

    struct pollfd fds[] = {{.events = POLLIN}, {.events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
    cpg_fd_get(cpg, &fds[0].fd);
    quorum_fd_get(quorum, &fds[1].fd);
    while (poll(fds, 3, -1) > 0) {
        if (fds[0].revents && cpg_dispatch(cpg, CS_DISPATCH_ALL) != CS_OK) break;
        if (fds[1].revents && quorum_dispatch(quorum, CS_DISPATCH_ALL) != CS_OK) break;
        if (fds[2].revents) {
            unsigned char command[2] = {};
            if (read(STDIN_FILENO, command, sizeof command) != sizeof command) break;
            const unsigned char writes = command[0] == 'w' ? command[1] : 0;
            flood_left = command[0] == 'f' ? command[1] : 0;
            steps_left = (int64_t)writes * STEPS_OF_A_WRITE;
            write_began = now();
            owes_step = writes != 0;
        }
        fflush(stdout);
        send_what_is_owed();
        fflush(stdout);
    }
    return 0;
}
