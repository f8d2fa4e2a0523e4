/* "shared-key DIRECTORY" runs on the nodes 1, 2 and 3. Each line of its standard input becomes the value of one key, and
 * all three print the value whenever it is set.
 * cc shared-key.c -o shared-key $(pkg-config --cflags --libs motet-rsm) */
#include <motet/rsm.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { VALUE_MAX = 255 };

static struct {
    uint64_t revision;
    char value[VALUE_MAX + 1];
} key;

static char line[VALUE_MAX];
static size_t line_length;
static enum { READING, TO_SUBMIT, SUBMITTED } line_state;

static void on_change(void) {
    if (key.revision != 0) printf("revision %llu: %s\n", (unsigned long long)key.revision, key.value);
}

static void apply(void* context, uint64_t index, const void* command, size_t size, rsm_out* result) {
    (void)context, (void)index, (void)result;
    if (size > VALUE_MAX) return;
    memset(key.value, 0, sizeof key.value);
    memcpy(key.value, command, size);
    key.revision++;
    on_change();
}

static int save(void* context, rsm_out* to) { return (void)context, rsm_write(to, &key, sizeof key); }

static int restore(void* context, rsm_in* from) {
    (void)context;
    if (rsm_read(from, &key, sizeof key) != 0) return -1;
    on_change();
    return 0;
}

/* A value whose outcome is unknown is not repeated, since it might then replace a newer one. */
static void done(void* context, uint64_t request, rsm_outcome outcome, const void* result, size_t size) {
    (void)context, (void)request, (void)result, (void)size;
    if (outcome == RSM_UNKNOWN) fprintf(stderr, "shared-key: \"%.*s\" may not have been set\n", (int)line_length, line);
    line_state = outcome == RSM_REJECTED ? TO_SUBMIT : READING;
    if (line_state == READING) line_length = 0;
}

/* False at the end of the input. A line that is too long is cut. */
static int read_letter(void) {
    char letter = 0;
    if (read(STDIN_FILENO, &letter, 1) != 1) return 0;
    if (letter == '\n') line_state = TO_SUBMIT;
    if (letter != '\n' && line_length < sizeof line) line[line_length++] = letter;
    return 1;
}

int main(int argc, char** argv) {
    if (argc != 2) return fputs("usage: shared-key DIRECTORY\n", stderr), 2;
    setvbuf(stdout, NULL, _IOLBF, 0);

    const uint32_t nodes[] = {1, 2, 3};
    const rsm_options options = {.group = "shared-key", .nodes = nodes, .node_count = 3, .directory = argv[1]};
    const rsm_callbacks callbacks = {.apply = apply, .save = save, .restore = restore, .done = done};
    rsm* replica = NULL;
    cs_error_t result = rsm_open(&options, &callbacks, NULL, &replica);
    for (int has_input = 1; result == CS_OK; result = rsm_dispatch(replica)) {
        if (line_state == TO_SUBMIT && rsm_submit(replica, line, line_length, NULL) == CS_OK) line_state = SUBMITTED;
        struct pollfd events[2] = {{.fd = rsm_fd(replica), .events = POLLIN}, {.fd = STDIN_FILENO, .events = POLLIN}};
        poll(events, has_input && line_state == READING ? 2 : 1, -1);
        if (events[1].revents != 0) has_input = read_letter();
    }
    fprintf(stderr, "shared-key: %s\n", rsm_error(replica));
    rsm_close(replica);
    return 1;
}
