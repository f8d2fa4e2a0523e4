/*
 * Replicated state machines on libcpg. The application gives apply, save and restore; every replica applies the same
 * commands in the same order. Link with what `pkg-config --libs motet-rsm` says. rsm_overview(3) has the promises and an
 * example.
 *
 * All calls for one handle come from one thread at a time. Callbacks run inside rsm_dispatch(), restore also inside
 * rsm_open(), and done also inside rsm_close(). An exception from a callback reaches the caller, and stops the replica.
 */
#ifndef MOTET_RSM_H
#define MOTET_RSM_H

#include <corosync/corotypes.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#define RSM_REPLICAS_MAX 15
#define RSM_COMMAND_MAX 524288 /* bytes of a command, and of its result */

typedef struct rsm rsm;
typedef struct rsm_out rsm_out; /* a stream that takes rsm_write() */
typedef struct rsm_in rsm_in;   /* a stream that gives rsm_read() */

typedef enum {
    RSM_APPLIED,  /* it is in every later state, once */
    RSM_REJECTED, /* it has had no effect and never will */
    RSM_UNKNOWN   /* it may have been applied, or be applied later, at most once */
} rsm_outcome;

typedef enum {
    RSM_SYNCING, /* a majority is in reach; a leader is being chosen, or this replica is catching up */
    RSM_PRIMARY, /* requests are taken */
    RSM_MINORITY /* no majority of the replicas is in reach */
} rsm_state;

typedef struct {
    rsm_state state;
    uint32_t node;       /* this one */
    uint32_t leader;     /* its node; 0 unless RSM_PRIMARY */
    uint64_t token;      /* of that leader: higher than that of every leader before it */
    uint64_t generation; /* changes when replicas without a directory go on after most of them have lost their memory */
    uint32_t version;    /* the highest that all replicas have had; it changes at one index on all of them */
    uint32_t voters;     /* how many of `voter` there are */
    uint32_t voter[RSM_REPLICAS_MAX];
} rsm_status;

typedef enum {
    RSM_SEAT_HEARD,  /* its replica votes and answers; before the first state: a replica runs there */
    RSM_SEAT_SILENT, /* its replica does not answer */
    RSM_SEAT_LOST,   /* it counts for the size of a majority, but the replica that had it has lost its state */
    RSM_SEAT_AWAITED /* it is to vote once its replica runs and has the state */
} rsm_seat_state;

typedef struct {
    uint32_t node;
    rsm_seat_state state;
} rsm_seat;

typedef struct {
    /* Changes the state; must give the same state on every replica. What it writes to `result` goes to done. */
    void (*apply)(void* context, uint64_t index, const void* command, size_t size, rsm_out* result);
    /*
     * Writes the whole state, or replaces it. 0 for success; anything else stops this replica. restore comes before the
     * first apply, so what the application holds at rsm_open() counts only at the founding, when save is called to compare
     * it.
     */
    int (*save)(void* context, rsm_out* to);
    int (*restore)(void* context, rsm_in* from);
    /* Optional. Once for each request of this handle, in their order. */
    void (*done)(void* context, uint64_t request, rsm_outcome outcome, const void* result, size_t size);
    /* Optional. In the first rsm_dispatch(), and when any field or what rsm_error() says has changed. */
    void (*status)(void* context, const rsm_status* now);
} rsm_callbacks;

/* Zero it first: 0 and NULL choose the defaults. */
typedef struct {
    const char* group;     /* name of the cpg group; required */
    const uint32_t* nodes; /* that run one replica each; required, but read only without a state, and to recover */
    size_t node_count;
    const char* directory;       /* for the log and the snapshot; without it the state is in memory only */
    uint32_t version;            /* of the application's commands and state */
    uint32_t timeout_ms;         /* after which a silent replica, the leader too, no longer counts; 2000 */
    uint32_t request_timeout_ms; /* after which a request is given up; 30000 */
    size_t log_bytes;            /* of commands that are kept for replicas that lag; 64 MiB */
} rsm_options;

/*
 * Reads the directory and restores its state. Does not wait for the daemon or for other replicas. Unless the result is
 * CS_ERR_INVALID_PARAM or CS_ERR_NO_MEMORY, *handle is set and must be closed; after a failure rsm_error() says why.
 * CS_ERR_BUSY: another replica uses the directory. CS_ERR_FAILED_OPERATION: it cannot be used.
 */
cs_error_t rsm_open(const rsm_options* options, const rsm_callbacks* callbacks, void* context, rsm** handle);

/* Readable when rsm_dispatch() has work. It stays the same when the library connects anew. */
int rsm_fd(const rsm* handle);

/*
 * Does what is due, and waits for nothing but the disk and the local daemon. CS_ERR_FAILED_OPERATION: this replica has
 * stopped for good, and rsm_error() says why.
 */
cs_error_t rsm_dispatch(rsm* handle);

/*
 * Requests. They may be made from done and status. Each sets *request, unless that is NULL, to the number with which done
 * is called. CS_ERR_TRY_AGAIN: the state is not RSM_PRIMARY, or 4 MiB of requests are under way; nothing was done.
 */
cs_error_t rsm_submit(rsm* handle, const void* command, size_t size, uint64_t* request);
/* When it is done with RSM_APPLIED, the local state has every command that was done anywhere before this call. */
cs_error_t rsm_barrier(rsm* handle, uint64_t* request);
/* Every replica takes a checksum of what save writes at this index. One that differs from a majority stops. */
cs_error_t rsm_verify(rsm* handle, uint64_t* request);
/* Names the nodes that are to vote. A new one gets its vote when its replica runs and has the state. */
cs_error_t rsm_set_nodes(rsm* handle, const uint32_t* nodes, size_t count, uint64_t* request);

/* 0 for success. rsm_read() fails unless it gets all of `size`. */
int rsm_write(rsm_out* to, const void* data, size_t size);
int rsm_read(rsm_in* from, void* data, size_t size);

/*
 * A snapshot is marked with options.version, and a replica with a lower one refuses it. A save that writes the layout of an
 * earlier version, usually rsm_agreed_version(), says so before its first rsm_write(); 0 for success.
 */
uint32_t rsm_agreed_version(const rsm_out* to);
int rsm_set_layout(rsm_out* to, uint32_t version);
/* For restore: that mark. */
uint32_t rsm_layout(const rsm_in* from);

/* The nodes that vote or are to vote, ascending. Fills at most `room`, and returns how many there are: up to twice
 * RSM_REPLICAS_MAX. */
size_t rsm_seats(const rsm* handle, rsm_seat* seats, size_t room);

/*
 * Why the replica has stopped, what keeps it from taking part, or what needs an administrator; "" if all is well. It may be
 * called from status. Valid until the next call.
 */
const char* rsm_error(const rsm* handle);

/* Ends requests that are under way, and frees the handle. Not from a callback. */
void rsm_close(rsm* handle);

#ifdef __cplusplus
}
#endif

#endif
