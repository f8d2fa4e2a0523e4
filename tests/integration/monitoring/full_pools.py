#!/usr/bin/env python3
"""Health names a pool that a program of root has nearly used up, and that program, until it gives the pool back."""

import sys

sys.path[0] += "/.."
from harness import LIBRARIES, UNHURRIED, Checks, Cluster, wait_for

# It takes what its arguments say, and keeps it until its input ends.
GREEDY = """
import ctypes, sys
handle, count = ctypes.c_uint64(), int(sys.argv[3])
library = ctypes.CDLL(f"{sys.argv[1]}/lib{sys.argv[2]}.so")
if sys.argv[2] == "cpg":
    results = [library.cpg_initialize(ctypes.byref(handle), None) for _ in range(count)]
else:
    results = [library.cmap_initialize(ctypes.byref(handle))]
    results += [library.cmap_set(handle, b"fill.%d" % i, bytes(16000), ctypes.c_size_t(16000), 12) for i in range(count)]
print(set(results), flush=True)
sys.stdin.read()
"""

checks = Checks()
with Cluster(1, extra="ipc: {connections_max: 40}\n", **UNHURRIED) as cluster:
    node = cluster.node(1)

    def health() -> str:
        return node.ctl("health").stdout

    def greedy(library: str, count: int):
        client = node.client(sys.executable, "-c", GREEDY, LIBRARIES, library, count, stdin=-1)
        checks.that(f"it gets {count} of {library}", client.stdout.readline() == "{1}\n")
        wait_for("the warning", lambda: "[pool-full]" in health(), 30, health)
        checks.that("which names the process", f"process {client.pid} (python" in health(), health())
        client.communicate("", timeout=30)

    greedy("cpg", 37)
    wait_for("the warning to end", lambda: health().startswith("OK"), 30, health)
    greedy("cmap", 3800)
    wait_for("the keys to stay", lambda: "no process that is still connected" in health(), 30, health)
    node.run("corosync-cmapctl", "-D", "fill.")
    wait_for("the warning to end", lambda: health().startswith("OK"), 30, health)
checks.end()
