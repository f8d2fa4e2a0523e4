/* replica DIRECTORY LOG-BYTES [COMMAND]...: the only replica of its group, on node 1. Its state is the list of all
 * commands. It adds these, prints the list and ends. */
#include <motet/rsm.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static char list[4096];
static uint32_t length;
static int answered, failed;

static void apply(void* context, uint64_t index, const void* command, size_t size, rsm_out* result) {
    (void)context, (void)index, (void)result;
    if (size >= sizeof list - length) abort();
    memcpy(list + length, command, size);
    length += (uint32_t)size;
    list[length++] = '\n';
}

static int save(void* context, rsm_out* to) {
    (void)context;
    return rsm_write(to, &length, sizeof length) || rsm_write(to, list, length);
}

static int restore(void* context, rsm_in* from) {
    (void)context;
    return rsm_read(from, &length, sizeof length) || length > sizeof list || rsm_read(from, list, length);
}

static void done(void* context, uint64_t request, rsm_outcome outcome, const void* result, size_t size) {
    (void)context, (void)request, (void)result, (void)size;
    failed |= outcome != RSM_APPLIED;
    answered++;
}

int main(int argc, char** argv) {
    if (argc < 3) return 2;
    const uint32_t node = 1;
    const rsm_options options = {
        .group = "list", .nodes = &node, .node_count = 1, .directory = argv[1], .log_bytes = strtoul(argv[2], NULL, 10)};
    const rsm_callbacks callbacks = {.apply = apply, .save = save, .restore = restore, .done = done};
    const int commands = argc - 3;
    rsm* replica = NULL;
    cs_error_t error = rsm_open(&options, &callbacks, NULL, &replica);
    /* One request at a time, and a barrier behind the last command. */
    for (int asked = 0; error == CS_OK && answered <= commands; error = rsm_dispatch(replica)) {
        const char* command = argv[3 + answered];
        if (asked == answered)
            asked += (command ? rsm_submit(replica, command, strlen(command), NULL) : rsm_barrier(replica, NULL)) == CS_OK;
        poll(&(struct pollfd){.fd = rsm_fd(replica), .events = POLLIN}, 1, 100);
    }
    if (error != CS_OK) fprintf(stderr, "error %d: %s\n", error, rsm_error(replica));
    rsm_close(replica);
    fwrite(list, 1, length, stdout);
    return error != CS_OK || failed;
}
