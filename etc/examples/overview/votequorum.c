/* Prints the votes as this node sees them.
 * cc votequorum.c -lvotequorum -lcorosync_common */
#include <corosync/votequorum.h>
#include <stdio.h>

int main(void) {
    votequorum_handle_t handle = 0;
    struct votequorum_info info;

    cs_error_t error = votequorum_initialize(&handle, NULL);
    if (error == CS_OK) error = votequorum_getinfo(handle, 0, &info);
    if (error == CS_OK) printf("votes: %u present, %u needed\n", info.total_votes, info.quorum);
    if (error != CS_OK) fprintf(stderr, "%s\n", cs_strerror(error));
    votequorum_finalize(handle);
    return error != CS_OK;
}
