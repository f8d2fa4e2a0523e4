#!/usr/bin/env python3
"""A client that takes all it can get through the libraries, and root's client beside it.

    greedy.py UID WAY SECONDS    prints how much it got, and goes on for SECONDS
    greedy.py 0 pacemaker 0      uses everything a little until its input ends; prints its rounds, the longest one, and errors
"""

import ctypes as C
import os
import select
import struct
import sys
import time

OK, TRY_AGAIN = 1, 6
ALL_EVENTS_OF_PREFIX, DISPATCH_ALL, DISPATCH_ONE, ROOT_OBJECT = 15, 2, 4, C.c_uint64(0xFFFFFFFF00000000)
cpg, cmap, cfg, confdb, quorum, sam = (C.CDLL(f"lib{name}.so") for name in ("cpg", "cmap", "cfg", "confdb", "quorum", "sam"))
NO_CALLBACKS = (C.c_void_p * 8)()
IGNORE = C.CFUNCTYPE(None)(lambda: None)
BUFFER = C.create_string_buffer(16 << 20)


def again(call, *arguments):
    end = time.monotonic() + 30
    while (code := call(*arguments)) == TRY_AGAIN and time.monotonic() < end:
        time.sleep(0.01)
    return code


def opened(call, *arguments):
    handle = C.c_uint64()
    return handle if again(call, C.byref(handle), *arguments) == OK else None


def joined(name):
    handle = opened(cpg.cpg_initialize, NO_CALLBACKS)
    return handle if handle and again(cpg.cpg_join, handle, struct.pack("I128s", len(name), name)) == OK else None


def send(handle, size):
    return cpg.cpg_mcast_joined(handle, 2, struct.pack("PN", C.addressof(BUFFER), size), 1)


def track(handle, prefix, number=None):
    return cmap.cmap_track_add(handle, prefix, ALL_EVENTS_OF_PREFIX, IGNORE, None, C.byref(number or C.c_uint64()))


def count(succeeds, most=5000):
    return next((number for number in range(most) if not succeeds(number)), most)


def until(seconds):
    end = time.monotonic() + seconds
    return iter(lambda: time.monotonic() < end, False)


# Each way yields what it has got, and then one step of its flood after the other.
def connections():
    kinds = [(cpg.cpg_initialize, cpg.cpg_finalize, NO_CALLBACKS), (cmap.cmap_initialize, cmap.cmap_finalize),
             (quorum.quorum_initialize, quorum.quorum_finalize, None, C.byref(C.c_uint32()))]
    while True:
        held = [(close, opened(call, *arguments)) for call, close, *arguments in kinds for _ in range(260)]
        yield sum(handle is not None for _, handle in held) // len(kinds)
        time.sleep(0.5)
        for close, handle in held:
            close(handle or C.c_uint64())


def tracks():
    handle = opened(cmap.cmap_initialize)
    yield count(lambda _: track(handle, b"") == OK)
    while True:
        yield time.sleep(0.1)


def tracker():
    handle = opened(cmap.cmap_initialize)
    yield track(handle, b"app") == OK
    while cmap.cmap_dispatch(handle, DISPATCH_ONE) in (OK, TRY_AGAIN):
        yield time.sleep(0.002)


def statistics():
    handle = opened(cmap.cmap_initialize_map, 1)
    yield count(lambda _: track(handle, b"stats.") == OK)
    while True:
        yield cmap.cmap_get_uint64(handle, b"stats.ipcs.global.active", C.byref(C.c_uint64()))


def old_tracks():
    handle = opened(confdb.confdb_initialize, NO_CALLBACKS)
    yield count(lambda _: confdb.confdb_track_changes(handle, ROOT_OBJECT, 1) == OK)
    while True:
        yield time.sleep(0.1)


def iterations():
    handles = [opened(cpg.cpg_initialize, NO_CALLBACKS) for _ in range(200)]
    yield count(lambda n: cpg.cpg_iteration_initialize(handles[n % 200], 3, None, C.byref(C.c_uint64())) == OK, 3200)
    while True:
        yield cpg.cpg_local_get(handles[0], C.byref(C.c_uint32()))


def votes():
    handle = opened(quorum.quorum_initialize, None, C.byref(C.c_uint32()))
    yield count(lambda _: again(quorum.quorum_trackstart, handle, 1) == OK, 10)
    while True:
        yield quorum.quorum_trackstart(handle, 1)


def keys():
    handle, name = opened(cmap.cmap_initialize), f"app{os.getuid()}.".encode()
    yield count(lambda n: cmap.cmap_set(handle, name + b"%d" % n, BUFFER, C.c_size_t(15 * 1024), 12) == OK)
    for number in range(1 << 30):
        yield cmap.cmap_set(handle, name + b"0", number.to_bytes(8, "little") * 1920, C.c_size_t(15 * 1024), 12)


def messages(size, listeners=1):
    handle, parent = joined(b"mine"), os.getpid()
    for _ in range(listeners - 1):
        if os.fork() == 0:
            own = joined(b"mine")
            while os.getppid() == parent and cpg.cpg_dispatch(own, DISPATCH_ALL) == OK:
                time.sleep(0.01)
            os._exit(0)
    yield again(send, handle, size) == OK
    while True:
        yield min(send(handle, size) for _ in range(max(1, 4096 // size)))
        cpg.cpg_dispatch(handle, DISPATCH_ALL)


def slow():
    handle = joined(b"slow")
    yield count(lambda _: again(send, handle, 16 << 10) == OK, 1000)
    while True:
        cpg.cpg_dispatch(handle, DISPATCH_ONE)
        yield time.sleep(0.05)


def failures():
    while True:
        if os.fork() == 0:
            if sam.sam_initialize(0, 1) == sam.sam_register(None) == sam.sam_start() == OK:
                os.kill(os.getpid(), 9)
            os._exit(1)
        yield os.waitstatus_to_exitcode(os.wait()[1]) == 128 + 9  # as the supervising parent tells the signal


def pacemaker():
    group, keys, control = joined(b"cib"), opened(cmap.cmap_initialize), opened(cfg.corosync_cfg_initialize, None)
    votes = opened(quorum.quorum_initialize, None, C.byref(C.c_uint32()))
    print("ready", flush=True)
    rounds, longest, errors = 0, 0.0, set()
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        began, number, fresh = time.monotonic(), C.c_uint64(), opened(cmap.cmap_initialize) or C.c_uint64()
        codes = {
            "message": again(send, group, 200_000 if rounds % 10 else 2 << 20),
            "dispatch": cpg.cpg_dispatch(group, DISPATCH_ALL),
            "iteration": cpg.cpg_iteration_initialize(group, 3, None, C.byref(number)),
            "its-end": cpg.cpg_iteration_finalize(number),
            "key": cmap.cmap_set_uint32(keys, b"root.%d" % rounds, 1),
            "track": track(fresh, b"root."),
            "connection": cmap.cmap_finalize(fresh),
            "cfg": again(cfg.corosync_cfg_local_get, control, C.byref(C.c_uint32())),
            "quorum": quorum.quorum_getquorate(votes, C.byref(C.c_int())),
        }
        errors |= {f"{name}={code}" for name, code in codes.items() if code != OK}
        rounds, longest = rounds + 1, max(longest, time.monotonic() - began)
    print(rounds, f"{longest:.2f}", *errors)


WAYS = {way.__name__: way for way in (connections, tracks, tracker, statistics, old_tracks, iterations, votes, keys, slow, failures)}
WAYS |= {"short": lambda: messages(64), "long": lambda: messages(16 << 20), "copies": lambda: messages(256 << 10, 20)}

if __name__ == "__main__":
    user = int(sys.argv[1])
    os.setgroups([])
    os.setgid(user)
    os.setuid(user)
    if sys.argv[2] == "pacemaker":
        sys.exit(pacemaker())
    flood = WAYS[sys.argv[2]]()
    print(int(next(flood)), flush=True)
    for _ in until(float(sys.argv[3])):
        next(flood)
