/* A member of many groups, with a connection for each.
 *
 *   many_groups GROUPS
 *
 * Prints "members N" whenever all groups have come to have N members, and sends a message to each of them then; and
 * "messages N" when it has as many messages of that time in each group.
 */
#include <corosync/cpg.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

enum { GROUPS_MAX = 512, TRIES = 1200, RETRY_US = 50000 };

static struct group {
    cpg_handle_t handle;
    size_t members, messages;
} groups[GROUPS_MAX];
static struct group* dispatching;

static void on_message(cpg_handle_t h, const struct cpg_name* group, uint32_t node, uint32_t pid, void* data,
                       size_t length) {
    (void)h, (void)group, (void)node, (void)pid, (void)data, (void)length;
    ++dispatching->messages;
}

static void on_view(cpg_handle_t h, const struct cpg_name* group, const struct cpg_address* members, size_t n,
                    const struct cpg_address* left, size_t nl, const struct cpg_address* joined, size_t nj) {
    (void)h, (void)group, (void)members, (void)left, (void)nl, (void)joined, (void)nj;
    dispatching->members = n;
    dispatching->messages = 0;
}

static int again(cs_error_t e) {
    static int tries;
    if (e == CS_OK) return 0;
    if (++tries > TRIES) exit(3);
    usleep(RETRY_US);
    return 1;
}

int main(int argc, char** argv) {
    static struct pollfd fds[GROUPS_MAX];
    cpg_callbacks_t callbacks = {on_message, on_view};
    const size_t count = argc == 2 ? strtoul(argv[1], NULL, 10) : 0;
    if (count == 0 || count > GROUPS_MAX) return 2;
    setvbuf(stdout, NULL, _IOLBF, 0);
    for (size_t i = 0; i < count; ++i) {
        struct cpg_name name;
        name.length = (uint32_t)snprintf(name.value, sizeof name.value, "group %zu", i);
        while (again(cpg_initialize(&groups[i].handle, &callbacks))) continue;
        while (again(cpg_join(groups[i].handle, &name))) continue;
        cpg_fd_get(groups[i].handle, &fds[i].fd);
        fds[i].events = POLLIN;
    }
    for (size_t told_members = 0, told_messages = 0; poll(fds, count, -1) > 0;) {
        size_t same = 0, complete = 0;
        for (size_t i = 0; i < count; ++i) {
            dispatching = &groups[i];
            if (fds[i].revents != 0 && cpg_dispatch(groups[i].handle, CS_DISPATCH_ALL) != CS_OK) return 1;
            same += groups[i].members == groups[0].members;
            complete += groups[i].messages >= groups[0].members;
        }
        if (same < count) continue;
        if (told_members != groups[0].members) {
            printf("members %zu\n", told_members = groups[0].members);
            const struct iovec message = {&told_members, sizeof told_members};
            for (size_t i = 0; i < count; ++i)
                while (again(cpg_mcast_joined(groups[i].handle, CPG_TYPE_AGREED, &message, 1))) continue;
        } else if (complete == count && told_messages != told_members) {
            printf("messages %zu\n", told_messages = told_members);
        }
    }
    return 1;
}
