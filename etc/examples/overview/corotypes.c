/* Prints the name of an error code.
 * cc corotypes.c -lcorosync_common */
#include <corosync/corotypes.h>
#include <stdio.h>

int main(void) {
    puts(cs_strerror(CS_ERR_TRY_AGAIN));
    return 0;
}
