/* Prints the id of this node.
 * cc cfg.c -lcfg -lcorosync_common */
#include <corosync/cfg.h>
#include <stdio.h>

int main(void) {
    corosync_cfg_handle_t handle = 0;
    unsigned int node = 0;

    cs_error_t error = corosync_cfg_initialize(&handle, NULL);
    if (error == CS_OK) error = corosync_cfg_local_get(handle, &node);
    if (error == CS_OK) printf("this is node %u\n", node);
    if (error != CS_OK) fprintf(stderr, "%s\n", cs_strerror(error));
    corosync_cfg_finalize(handle);
    return error != CS_OK;
}
