/* Prints the names of keys that change, until a reload of the configuration has ended.
 * cc confdb.c -lconfdb -lcorosync_common */
#include <corosync/confdb.h>
#include <stdio.h>

static int ended;

static void on_key(confdb_handle_t handle, confdb_change_type_t type, hdb_handle_t object, hdb_handle_t parent,
                   const void* name, size_t name_size, const void* key, size_t key_size, const void* value,
                   size_t value_size) {
    (void)handle, (void)type, (void)object, (void)parent, (void)value, (void)value_size;
    printf("%.*s.%.*s\n", (int)name_size, (const char*)name, (int)key_size, (const char*)key);
}

static void on_reload(confdb_handle_t handle, confdb_reload_type_t type) {
    (void)handle;
    ended = type != CONFDB_RELOAD_NOTIFY_START;
    if (!ended) puts("reload begins");
    if (type == CONFDB_RELOAD_NOTIFY_END) puts("reload is in force");
    if (type == CONFDB_RELOAD_NOTIFY_FAILED) puts("reload failed");
}

int main(void) {
    confdb_callbacks_t callbacks = {.confdb_key_change_notify_fn = on_key, .confdb_reload_notify_fn = on_reload};
    confdb_handle_t handle = 0;

    setlinebuf(stdout);
    cs_error_t error = confdb_initialize(&handle, &callbacks);
    if (error == CS_OK) error = confdb_track_changes(handle, OBJECT_PARENT_HANDLE, CONFDB_TRACK_DEPTH_RECURSIVE);
    if (error == CS_OK) puts("waiting for corosync-cfgtool -R");
    while (error == CS_OK && !ended) error = confdb_dispatch(handle, CS_DISPATCH_ONE);
    if (error != CS_OK) fprintf(stderr, "%s\n", cs_strerror(error));
    confdb_finalize(handle);
    return error != CS_OK;
}
