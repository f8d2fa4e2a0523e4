#!/usr/bin/env python3
"""Each worker is killed while clients use cpg, cmap, cfg and quorum, and none of them notices. worker_deaths.py has many deaths, and
hangs."""

import os
import signal
import sys

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, check_traffic, load, wait_flowing, wait_for
from harness.traffic import drain
from harness.witness import Witness, wait_together

WORKERS = ("cpg", "confdb", "quorum", "sam")


def children(node):
    return {child["name"]: child for child in node.status()["supervisor"]["children"]}


checks = Checks()
with Cluster(2, extra="quorum: {provider: corosync_votequorum}\n", **UNHURRIED) as cluster:
    one = cluster.node(1)
    wait_together([Witness(cluster, node.number, ask=False) for node in cluster.nodes])
    ring, user = one.ring(), one.client("service_load", one.daemon(), 1)
    user.stdout.readline()
    members = load(cluster, "workers", seconds=600, linger=600)
    for worker in WORKERS:
        wait_flowing(members)
        cluster.wait_responding()  # the kill would hide a hang
        before = children(one)[worker]["pid"]
        os.kill(before, signal.SIGKILL)
        wait_for(f"a new {worker}", lambda: (now := children(one)[worker])["pid"] != before and now["state"] == "ready", 30)
    wait_flowing(members)

    user.terminate()
    said = user.communicate(timeout=60)
    checks.that("every call is answered, once and in order", user.returncode == 0 and int(said[0].split()[0]) > 0, said)
    drain(members)
    for member in members:
        member.process.terminate()
    check_traffic(checks, "cpg", [member.finish() for member in members])
    replaced = {name: child["restarts"] for name, child in children(one).items() if child["restarts"]}
    checks.that("only the workers were replaced, each once", replaced == dict.fromkeys(WORKERS, 1), replaced)
    checks.that("the ring is the same", one.ring() == ring, (ring, one.ring()))
checks.end()
