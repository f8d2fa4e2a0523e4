/* "bulk" reads messages, and needs a millisecond for each. "bulk COUNT" sends COUNT of them to that reader. The sender
 * paces itself by the reader's answers, so that no more than a window of messages ever waits anywhere.
 * cc bulk.c -o bulk $(pkg-config --cflags --libs libcpg libcorosync_common) */
#include <corosync/cpg.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

enum { WINDOW = 1024, ANSWER_EVERY = WINDOW / 4 };

struct data {
    uint64_t number, count;
    char payload[1008];
};

/* These count messages. An answer is one such number, and so is shorter than data. */
static uint64_t count, sent, taken, answered;
static int is_sender;
static size_t members;

static void must(cs_error_t result, const char* call) {
    if (result == CS_OK) return;
    fprintf(stderr, "bulk: %s: %s\n", call, cs_strerror(result));
    exit(1);
}

/* False if the call has to be repeated later. */
static int accepted(cs_error_t result, const char* call) {
    if (result != CS_ERR_TRY_AGAIN) must(result, call);
    return result == CS_OK;
}

static int multicast(cpg_handle_t cpg, void* message, size_t size) {
    const struct iovec piece = {.iov_base = message, .iov_len = size};
    return accepted(cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &piece, 1), "cpg_mcast_joined");
}

static void on_message(cpg_handle_t cpg, const struct cpg_name* group, uint32_t node, uint32_t pid, void* message,
                       size_t size) {
    (void)cpg, (void)group, (void)node, (void)pid;
    if (is_sender && size == sizeof answered) answered = *(const uint64_t*)message;
    if (is_sender || size != sizeof(struct data)) return;
    const struct data* data = message;
    usleep(1000);
    taken = data->number + 1;
    count = data->count;
}

static void on_view(cpg_handle_t cpg, const struct cpg_name* group, const struct cpg_address* all, size_t all_count,
                    const struct cpg_address* left, size_t left_count, const struct cpg_address* joined,
                    size_t joined_count) {
    (void)cpg, (void)group, (void)all, (void)left, (void)joined, (void)joined_count;
    members = all_count;
    if (left_count != 0 && answered != count) must(CS_ERR_INTERRUPT, "the other side has left");
}

int main(int argc, char** argv) {
    is_sender = argc > 1;
    count = is_sender ? strtoull(argv[1], NULL, 10) : UINT64_MAX;
    const struct cpg_name group = {.length = 4, .value = "bulk"};
    cpg_callbacks_t callbacks = {.cpg_deliver_fn = on_message, .cpg_confchg_fn = on_view};
    cpg_handle_t cpg = 0;
    struct pollfd event = {.events = POLLIN};
    while (!accepted(cpg_initialize(&cpg, &callbacks), "cpg_initialize")) sleep(1);
    while (!accepted(cpg_join(cpg, &group), "cpg_join")) sleep(1);
    must(cpg_fd_get(cpg, &event.fd), "cpg_fd_get");

    while (answered != count) {
        while (is_sender && members > 1 && sent < count && sent - answered < WINDOW) {
            struct data data = {.number = sent, .count = count};
            if (!multicast(cpg, &data, sizeof data)) break;
            sent++;
        }
        poll(&event, 1, 10);
        accepted(cpg_dispatch(cpg, CS_DISPATCH_ONE_NONBLOCKING), "cpg_dispatch");
        const int answer_is_due = !is_sender && (taken - answered >= ANSWER_EVERY || taken == count);
        if (answer_is_due && multicast(cpg, &taken, sizeof taken)) answered = taken;
    }
    printf("%llu messages were read\n", (unsigned long long)answered);
    cpg_finalize(cpg);
    return 0;
}
