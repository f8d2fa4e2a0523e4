#!/usr/bin/env python3
"""When the cluster's key has been replaced, no process of a node has any piece of the old one in its memory."""

import os
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, has_knet, skip, wait_for
from harness.processes import places_of

PIECE = 16  # bytes, as the narrowest vector register holds

if os.geteuid() != 0:
    skip("needs root to look into the memory of other processes")
if not has_knet():
    print("skip - the keys of knet: built without libknet")
checks = Checks()
for transport in ("udps", "knet") if has_knet() else ("udps",):
    with Cluster(2, transport, **UNHURRIED) as cluster:
        one, file, pieces = cluster.node(1), Path(cluster.network.key), []
        checks.that(f"{transport}: the search finds what membership knows", places_of(one.pids()["motet-membership"], [b"loopback"]))
        for turn in (1, 2):
            old = file.read_bytes()
            pieces += [old[at : at + PIECE] for at in range(0, len(old), PIECE)]
            file.write_bytes(os.urandom(len(old)))
            done = one.run("corosync-cfgtool", "-R")
            checks.that(f"{transport}: key {turn} is taken", done.returncode == 0, done)
            wait_for("the end of the change", lambda: one.log().count("the old key is forgotten") == turn, 30)
            found = {name: places for name, pid in one.pids().items() if (places := places_of(pid, pieces))}
            checks.that(f"{transport}: and nothing of the keys before is left", not found, found)
checks.end()
