/* "announce" prints what happens in a group. "announce TEXT" sends TEXT to that group, if this node is quorate.
 * cc announce.c -o announce $(pkg-config --cflags --libs libcpg libquorum libcorosync_common) */
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

static unsigned int own_node;
static int came_back;

static void must(cs_error_t result, const char* call) {
    if (result == CS_OK) return;
    fprintf(stderr, "announce: %s: %s\n", call, cs_strerror(result));
    exit(1);
}

/* False if the call has to be repeated later. */
static int accepted(cs_error_t result, const char* call) {
    if (result != CS_ERR_TRY_AGAIN) must(result, call);
    return result == CS_OK;
}

static void on_message(cpg_handle_t cpg, const struct cpg_name* group, uint32_t node, uint32_t pid, void* text,
                       size_t size) {
    (void)cpg, (void)group;
    printf("node %u says: %.*s\n", node, (int)size, (const char*)text);
    if (node == own_node && pid == (uint32_t)getpid()) came_back = 1;
}

static void on_view(cpg_handle_t cpg, const struct cpg_name* group, const struct cpg_address* members, size_t count,
                    const struct cpg_address* left, size_t left_count, const struct cpg_address* joined,
                    size_t joined_count) {
    (void)cpg, (void)group, (void)left, (void)left_count, (void)joined, (void)joined_count;
    printf("members on nodes:");
    for (size_t i = 0; i < count; i++) printf(" %u", members[i].nodeid);
    printf("\n");
}

static void on_quorum(quorum_handle_t quorum, uint32_t quorate, uint64_t ring, uint32_t count, uint32_t* nodes) {
    (void)quorum, (void)ring, (void)nodes;
    printf("nodes in the ring: %u, %s\n", count, quorate ? "quorate" : "not quorate");
}

int main(int argc, char** argv) {
    const struct cpg_name group = {.length = 8, .value = "announce"};
    cpg_handle_t cpg = 0;
    quorum_handle_t quorum = 0;
    uint32_t quorum_type = 0;
    struct pollfd events[2] = {{.events = POLLIN}, {.events = POLLIN}};
    setvbuf(stdout, NULL, _IOLBF, 0);

    cpg_callbacks_t cpg_callbacks = {.cpg_deliver_fn = on_message, .cpg_confchg_fn = on_view};
    while (!accepted(cpg_initialize(&cpg, &cpg_callbacks), "cpg_initialize")) sleep(1);
    must(cpg_local_get(cpg, &own_node), "cpg_local_get");
    must(cpg_fd_get(cpg, &events[0].fd), "cpg_fd_get");

    quorum_callbacks_t quorum_callbacks = {.quorum_notify_fn = on_quorum};
    while (!accepted(quorum_initialize(&quorum, &quorum_callbacks, &quorum_type), "quorum_initialize")) sleep(1);
    must(quorum_trackstart(quorum, CS_TRACK_CHANGES_ONLY), "quorum_trackstart");
    must(quorum_fd_get(quorum, &events[1].fd), "quorum_fd_get");

    int joined = 0, unsent = argc > 1;
    while (!came_back) {
        if (!joined) joined = accepted(cpg_join(cpg, &group), "cpg_join");
        if (joined && unsent) {
            int quorate = 0;
            must(quorum_getquorate(quorum, &quorate), "quorum_getquorate");
            if (!quorate) break;
            const struct iovec message = {.iov_base = argv[1], .iov_len = strlen(argv[1])};
            unsent = !accepted(cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &message, 1), "cpg_mcast_joined");
        }
        poll(events, 2, !joined || unsent ? 10 : -1);
        must(cpg_dispatch(cpg, CS_DISPATCH_ALL), "cpg_dispatch");
        must(quorum_dispatch(quorum, CS_DISPATCH_ALL), "quorum_dispatch");
    }

    if (unsent) fputs("announce: this node is not quorate\n", stderr);
    quorum_finalize(quorum);
    cpg_finalize(cpg);
    return unsent;
}
