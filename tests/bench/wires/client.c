/*
 * client GROUP - a member of a cpg group that sends when it is told to, and writes down what it sees.
 *
 * In:  records of struct order.
 * Out: "got NOW STAMP", "members NOW COUNT", "ring NOW COUNT". Times are nanoseconds of CLOCK_MONOTONIC. A message's stamp
 * is the time at which it was to be sent, so a stall is charged to every message that it delayed.
 */
#define _GNU_SOURCE
#include <corosync/cpg.h>
#include <err.h>
#include <inttypes.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { SECOND = 1000000000, RETRY = SECOND / 500, TRIES = 1000, EVENTS = 256 };

/* One message of `size` bytes at `from`, and as many more as are taken before `until`. */
struct order {
    int64_t from, until, size;
};

static int64_t now(void) {
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * SECOND + t.tv_nsec;
}

static void note(const char* what, int64_t value) { printf("%s %" PRId64 " %" PRId64 "\n", what, now(), value); }

static void on_message(cpg_handle_t, const struct cpg_name*, uint32_t, uint32_t, void* message, size_t) {
    int64_t stamp;
    memcpy(&stamp, message, sizeof stamp);
    note("got", stamp);
}

static void on_members(cpg_handle_t, const struct cpg_name*, const struct cpg_address*, size_t count,
                       const struct cpg_address*, size_t, const struct cpg_address*, size_t) {
    note("members", count);
}

static void on_ring(cpg_handle_t, struct cpg_ring_id, uint32_t count, const uint32_t*) { note("ring", count); }

static cpg_handle_t join(const char* group) {
    cpg_model_v1_data_t model = {CPG_MODEL_V1, on_message, on_members, on_ring, 0};
    struct cpg_name name = {0};
    cpg_handle_t cpg;
    int tries = 0;

    name.length = snprintf(name.value, sizeof name.value, "%s", group);
    while (cpg_model_initialize(&cpg, CPG_MODEL_V1, (cpg_model_data_t*)&model, NULL) != CS_OK && ++tries < TRIES)
        usleep(50000);
    while (tries < TRIES && cpg_join(cpg, &name) != CS_OK && ++tries < TRIES) usleep(50000);
    if (tries == TRIES) errx(1, "cannot join %s", group);
    return cpg;
}

/* False: to be tried again. */
static bool went_well(const char* call, cs_error_t result) {
    if (result != CS_OK && result != CS_ERR_TRY_AGAIN) errx(1, "%s: error %d", call, result);
    return result == CS_OK;
}

static bool send_one(cpg_handle_t cpg, const struct order* order) {
    static char message[1 << 16];
    struct iovec piece = {message, order->size};
    memcpy(message, &order->from, sizeof order->from);
    return went_well("send", cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &piece, 1));
}

int main(int argc, char** argv) {
    if (argc != 2) errx(2, "usage: client GROUP");
    const cpg_handle_t cpg = join(argv[1]);
    struct pollfd fds[] = {{.events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
    struct order order;
    bool busy = false;

    cpg_fd_get(cpg, &fds[0].fd);
    for (;;) {
        int64_t wait = busy ? order.from - now() : SECOND;
        if (wait <= 0) {
            const bool sent = send_one(cpg, &order);
            busy = !sent || now() < order.until;
            wait = sent ? 0 : RETRY;
        }
        ppoll(fds, busy ? 1 : 2, &(struct timespec){wait / SECOND, wait % SECOND}, NULL);
        for (int i = 0; fds[0].revents && i < EVENTS; i++)
            if (!went_well("dispatch", cpg_dispatch(cpg, CS_DISPATCH_ONE_NONBLOCKING))) break;
        fflush(stdout);
        if (!busy && fds[1].revents) {
            if (read(STDIN_FILENO, &order, sizeof order) != sizeof order) return 0;
            busy = true;
        }
    }
}
