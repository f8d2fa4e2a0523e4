/* Tracks a key, sets it, and is told of that.
 * cc cmap.c -lcmap -lcorosync_common */
#include <corosync/cmap.h>
#include <stdio.h>

static void on_change(cmap_handle_t handle, cmap_track_handle_t track, int32_t event, const char* key,
                      struct cmap_notify_value value, struct cmap_notify_value before, void* context) {
    (void)handle, (void)track, (void)event, (void)before, (void)context;
    if (value.type == CMAP_VALUETYPE_STRING) printf("%s is %s\n", key, (const char*)value.data);
}

int main(void) {
    const char* key = "example.greeting";
    cmap_handle_t handle = 0;
    cmap_track_handle_t track = 0;

    cs_error_t error = cmap_initialize(&handle);
    if (error == CS_OK) error = cmap_track_add(handle, key, CMAP_TRACK_ADD | CMAP_TRACK_MODIFY, on_change, NULL, &track);
    if (error == CS_OK) error = cmap_set_string(handle, key, "hello");
    if (error == CS_OK) error = cmap_dispatch(handle, CS_DISPATCH_ONE);
    if (error == CS_OK) error = cmap_delete(handle, key);
    if (error != CS_OK) fprintf(stderr, "%s\n", cs_strerror(error));
    cmap_finalize(handle);
    return error != CS_OK;
}
