/* Joins a group, sends a message, and prints what is delivered until its own has come back.
 * cc cpg.c -lcpg -lcorosync_common */
#include <corosync/cpg.h>
#include <stdio.h>
#include <sys/uio.h>
#include <unistd.h>

static unsigned int own_node;
static int came_back;

static void on_message(cpg_handle_t handle, const struct cpg_name* group, uint32_t node, uint32_t pid, void* message,
                       size_t size) {
    (void)handle, (void)group;
    printf("from node %u: %.*s\n", node, (int)size, (const char*)message);
    if (node == own_node && pid == (uint32_t)getpid()) came_back = 1;
}

/* True, after a pause, if the call is to be repeated; for ten seconds in all. */
static int again(cs_error_t error) {
    static int pauses;
    return error == CS_ERR_TRY_AGAIN && ++pauses <= 1000 && usleep(10000) == 0;
}

int main(void) {
    cpg_callbacks_t callbacks = {.cpg_deliver_fn = on_message};
    const struct cpg_name group = {.length = 7, .value = "example"};
    char text[] = "hello";
    const struct iovec message = {.iov_base = text, .iov_len = sizeof text - 1};
    cpg_handle_t handle = 0;

    cs_error_t error = cpg_initialize(&handle, &callbacks);
    if (error == CS_OK) error = cpg_local_get(handle, &own_node);
    if (error == CS_OK) {
        do error = cpg_join(handle, &group);
        while (again(error));
    }
    if (error == CS_OK) {
        do error = cpg_mcast_joined(handle, CPG_TYPE_AGREED, &message, 1);
        while (again(error));
    }
    while (error == CS_OK && !came_back) error = cpg_dispatch(handle, CS_DISPATCH_ONE);
    if (error != CS_OK) fprintf(stderr, "%s\n", cs_strerror(error));
    cpg_finalize(handle);
    return error != CS_OK;
}
