/* Waits until this node is quorate.
 * cc quorum.c -lquorum -lcorosync_common */
#include <corosync/quorum.h>
#include <stdio.h>

static uint32_t is_quorate;

static void on_quorum(quorum_handle_t handle, uint32_t quorate, uint64_t ring, uint32_t count, uint32_t* nodes) {
    (void)handle, (void)ring, (void)nodes;
    is_quorate = quorate;
    printf("%s, nodes: %u\n", quorate ? "quorate" : "not quorate", count);
}

int main(void) {
    quorum_callbacks_t callbacks = {.quorum_notify_fn = on_quorum};
    quorum_handle_t handle = 0;
    uint32_t type = 0;

    cs_error_t error = quorum_initialize(&handle, &callbacks, &type);
    if (error == CS_OK) error = quorum_trackstart(handle, CS_TRACK_CURRENT | CS_TRACK_CHANGES);
    while (error == CS_OK && !is_quorate) error = quorum_dispatch(handle, CS_DISPATCH_ONE);
    if (error != CS_OK) fprintf(stderr, "%s\n", cs_strerror(error));
    quorum_finalize(handle);
    return error != CS_OK;
}
