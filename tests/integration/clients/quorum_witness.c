/* A client of quorum that writes down what it knew and when, so that the words of several nodes can be compared.
 *
 *   quorum_witness FILE ask|listen MILLISECONDS
 *   quorum_witness FILE probe BYTES
 *
 * Lines, with times of CLOCK_MONOTONIC:
 *   told TIME QUORATE RING MEMBERS...   a notification had been read by then
 *   still TIME                          after that time there was no newer one to read
 *   asked TIME                          nor was there after the service had answered a call made after that time
 *   view TIME COUNT, message TIME NODE  of its group, if MILLISECONDS is not 0: it sends a message that often
 *   gone TIME                           it has lost its connection
 * A witness that is scheduled late makes `told` later and the other two rarer, so it can miss an overlap but not invent
 * one. A call wakes the service and so may hide that it would have said nothing by itself: with `listen` there is none
 * before SIGUSR1. With `probe` it listens too, but looks seldom, and sends a message of BYTES at each SIGUSR2.
 */
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

enum { LOOK_MS = 20, PROBE_LOOK_MS = 200, BYTES_MAX = 65536, TRIES = 600, RETRY_US = 50000 };
static const double WRITE_EVERY = 0.2;

static FILE* out;
static quorum_handle_t quorum;
static volatile sig_atomic_t asking, probe_due;
static double still, asked; /* of the last notification; 0: written already */

static double now(void) {
    struct timespec at;
    clock_gettime(CLOCK_MONOTONIC, &at);
    return (double)at.tv_sec + (double)at.tv_nsec / 1e9;
}

static void write_looks(void) {
    if (still != 0) fprintf(out, "still %.6f\n", still);
    if (asked != 0) fprintf(out, "asked %.6f\n", asked);
    still = asked = 0;
}

static void on_quorum(quorum_handle_t h, uint32_t quorate, uint64_t ring, uint32_t n, uint32_t* members) {
    (void)h;
    write_looks();
    fprintf(out, "told %.6f %u %llu", now(), quorate, (unsigned long long)ring);
    for (uint32_t i = 0; i < n; ++i) fprintf(out, " %u", members[i]);
    fputc('\n', out);
}

static void on_message(cpg_handle_t h, const struct cpg_name* group, uint32_t node, uint32_t pid, void* data,
                       size_t length) {
    (void)h, (void)group, (void)pid, (void)data, (void)length;
    quorum_dispatch(quorum, CS_DISPATCH_ALL); /* as a careful client does before it acts on a message */
    fprintf(out, "message %.6f %u\n", now(), node);
}

static void on_view(cpg_handle_t h, const struct cpg_name* group, const struct cpg_address* members, size_t n,
                    const struct cpg_address* left, size_t nl, const struct cpg_address* joined, size_t nj) {
    (void)h, (void)group, (void)members, (void)left, (void)nl, (void)joined, (void)nj;
    fprintf(out, "view %.6f %zu\n", now(), n);
}

static void on_signal(int number) {
    if (number == SIGUSR1) asking = 1;
    if (number == SIGUSR2) probe_due = 1;
}

static int again(cs_error_t e) {
    static int tries;
    if (e == CS_OK) return 0;
    if (++tries > TRIES) exit(3);
    usleep(RETRY_US);
    return 1;
}

static int lost(cs_error_t e) { return e != CS_OK && e != CS_ERR_TRY_AGAIN; }

static int look(void) {
    const double begin = now();
    int quorate;
    const int answered = asking && quorum_getquorate(quorum, &quorate) == CS_OK;
    const cs_error_t e = quorum_dispatch(quorum, CS_DISPATCH_ALL);
    if (e == CS_OK) still = begin;
    if (e == CS_OK && answered) asked = begin;
    return !lost(e);
}

static int send_message(cpg_handle_t cpg, size_t bytes) {
    static char zeros[BYTES_MAX];
    const struct iovec message = {zeros, bytes};
    return cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &message, 1) == CS_OK;
}

int main(int argc, char** argv) {
    quorum_callbacks_t quorum_callbacks = {on_quorum};
    cpg_callbacks_t cpg_callbacks = {on_message, on_view};
    struct cpg_name group = {7, "witness"};
    struct pollfd fds[2] = {{-1, POLLIN, 0}, {-1, POLLIN, 0}};
    cpg_handle_t cpg = 0;
    uint32_t type;

    if (argc != 4 || (out = fopen(argv[1], "w")) == NULL) return 2;
    setvbuf(out, NULL, _IOLBF, 0);
    asking = strcmp(argv[2], "ask") == 0;
    signal(SIGUSR1, on_signal);
    signal(SIGUSR2, on_signal);
    const int probing = strcmp(argv[2], "probe") == 0;
    const double period = probing ? 0 : atof(argv[3]) / 1000;
    const size_t bytes = probing ? strtoul(argv[3], NULL, 10) : sizeof(double);
    if (bytes > BYTES_MAX) return 2;
    while (again(quorum_initialize(&quorum, &quorum_callbacks, &type))) continue;
    while (again(quorum_trackstart(quorum, CS_TRACK_CURRENT | CS_TRACK_CHANGES))) continue;
    quorum_fd_get(quorum, &fds[0].fd);
    if (probing || period > 0) {
        while (again(cpg_initialize(&cpg, &cpg_callbacks))) continue;
        while (again(cpg_join(cpg, &group))) continue;
        cpg_fd_get(cpg, &fds[1].fd);
    }
    for (double sent = 0, written = 0; look(); poll(fds, 2, probing ? PROBE_LOOK_MS : LOOK_MS)) {
        if (now() >= written + WRITE_EVERY) write_looks(), written = now();
        if (!probing && period <= 0) continue;
        if (lost(cpg_dispatch(cpg, CS_DISPATCH_ALL))) break;
        if (probing ? !probe_due : now() < sent + period) continue;
        probe_due = 0;
        if (!send_message(cpg, bytes)) probe_due = 1;
        sent = now();
    }
    write_looks();
    fprintf(out, "gone %.6f\n", now());
    return 0;
}
