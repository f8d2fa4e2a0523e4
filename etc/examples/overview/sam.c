/* Fails twice; each instance goes on from what the one before has stored.
 * cc sam.c -lsam */
#include <corosync/sam.h>
#include <stdio.h>

int main(void) {
    unsigned int instance = 0;
    int done = 0;

    if (sam_initialize(10000, SAM_RECOVERY_POLICY_RESTART) != CS_OK) return 1;
    if (sam_register(&instance) != CS_OK) return 1;
    /* What follows happens in every instance. */
    if (sam_data_restore(&done, sizeof done) != CS_OK || sam_start() != CS_OK) return 1;
    printf("instance %u finds %d\n", instance, done);
    done += 10;
    if (sam_data_store(&done, sizeof done) != CS_OK || sam_hc_send() != CS_OK) return 1;
    if (instance < 3) return 1; /* an end while supervision runs is a failure */
    return sam_finalize() != CS_OK;
}
