/* "elect DIRECTORY FILE" runs on the nodes 1, 2 and 3. One of them leads, and only that one writes to FILE. FILE stands for
 * a database or a storage that all can reach, and that refuses a write with an outdated fencing token.
 * cc elect.c -o elect $(pkg-config --cflags --libs motet-rsm) */
#include <fcntl.h>
#include <inttypes.h>
#include <motet/rsm.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

enum { WORK_EVERY_MS = 200 };

static uint64_t own_token; /* 0 unless this replica believes that it leads */

/* An election needs no commands and no state. */
static void apply(void* context, uint64_t index, const void* command, size_t size, rsm_out* result) {
    (void)context, (void)index, (void)command, (void)size, (void)result;
}
static int save(void* context, rsm_out* to) { return (void)context, (void)to, 0; }
static int restore(void* context, rsm_in* from) { return (void)context, (void)from, 0; }

static void status(void* context, const rsm_status* now) {
    (void)context;
    const uint64_t token = now->state == RSM_PRIMARY && now->leader == now->node ? now->token : 0;
    if (token != 0 && token != own_token) printf("node %u leads with token %" PRIu64 "\n", now->node, token);
    if (token == 0 && own_token != 0) printf("node %u no longer leads\n", now->node);
    own_token = token;
}

/* This is the resource's part: it compares and writes in one step. */
static int write_fenced(int file, uint64_t token) {
    char text[64] = "";
    if (flock(file, LOCK_EX) != 0) return 0;
    int accepted = pread(file, text, sizeof text - 1, 0) >= 0 && token >= strtoull(text, NULL, 10);
    if (accepted) {
        const int length = snprintf(text, sizeof text, "%20" PRIu64 " written by process %-10d\n", token, (int)getpid());
        accepted = pwrite(file, text, (size_t)length, 0) == length;
    }
    flock(file, LOCK_UN);
    return accepted;
}

int main(int argc, char** argv) {
    if (argc != 3) return fputs("usage: elect DIRECTORY FILE\n", stderr), 2;
    const int file = open(argv[2], O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (file < 0) return perror(argv[2]), 1;
    setvbuf(stdout, NULL, _IOLBF, 0);

    const uint32_t nodes[] = {1, 2, 3};
    const rsm_options options = {.group = "elect", .nodes = nodes, .node_count = 3, .directory = argv[1]};
    const rsm_callbacks callbacks = {.apply = apply, .save = save, .restore = restore, .status = status};
    rsm* replica = NULL;
    cs_error_t result = rsm_open(&options, &callbacks, NULL, &replica);
    for (; result == CS_OK; result = rsm_dispatch(replica)) {
        poll(&(struct pollfd){.fd = rsm_fd(replica), .events = POLLIN}, 1, WORK_EVERY_MS);
        if (own_token != 0 && !write_fenced(file, own_token)) printf("token %" PRIu64 " is refused\n", own_token);
    }
    fprintf(stderr, "elect: %s\n", rsm_error(replica));
    rsm_close(replica);
    return 1;
}
