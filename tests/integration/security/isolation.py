#!/usr/bin/env python3
"""Readers and members flood each service in every way that their roles allow. Each gets his share, and root's client keeps its
connections and its answers: no new ring, no worker replaced. Health names a slow reader."""

import contextlib
import os
import select
import subprocess
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, Late, Node, wait_for
from harness.build import TOP, skip

READER, MEMBER, OTHER = 54321, 54322, 54323
UIDGID = f"""quorum:
  provider: corosync_votequorum
  two_node: 1
uidgid:
  - {{uid: {READER}, role: read}}
  - {{uid: {MEMBER}, role: member, cpg_groups: mine slow, cmap_prefixes: app{MEMBER}.}}
  - {{uid: {OTHER}, role: member, cpg_groups: mine slow, cmap_prefixes: app{OTHER}.}}
"""
SERVED = range(1, 2)  # of a flood that has no fixed share: its first request succeeds
# What is done at the same time, by whom, and how much each of them gets.
FLOODS: list[tuple[dict[str, range], tuple[int, ...]]] = [
    ({"connections": range(256, 257)}, (READER,)),
    ({"tracks": range(256, 257), "old_tracks": range(256, 257)}, (READER, MEMBER)),
    ({"statistics": range(8, 9), "iterations": range(3200, 3201), "votes": range(10, 11)}, (READER, MEMBER)),
    ({"tracks": range(256, 257), "keys": range(250, 257)}, (MEMBER, OTHER)),
    ({"short": SERVED, "failures": SERVED}, (MEMBER, OTHER)),
    ({"long": SERVED}, (MEMBER, OTHER)),
    ({"copies": SERVED}, (MEMBER,)),
]


def greedy(node: Node, user: int, way: str, seconds: float) -> "subprocess.Popen[str]":
    return node.client(sys.executable, f"{TOP}/tests/integration/clients/greedy.py", user, way, seconds, stdin=subprocess.PIPE)


def gets(checks: Checks, name: str, client: "subprocess.Popen[str]", share: range) -> None:
    got, complaint = client.communicate("", timeout=120)
    checks.that(name, client.returncode == 0 and int(got) in share, (client.returncode, got, complaint))


def beside(checks: Checks, what: str, root: "subprocess.Popen[str]") -> None:
    rounds, longest, *errors = root.communicate("", timeout=120)[0].split()
    print(f"# {what}: {rounds} rounds, the longest {longest} s")
    checks.that(f"{what}: root's client gets all that it asks for", int(rounds) > 0 and not errors, errors)
    checks.in_time(f"{what}: and is not kept waiting", float(longest) < 8, longest)


def pacemaker(node: Node) -> "subprocess.Popen[str]":
    root = greedy(node, 0, "pacemaker", 0)
    assert root.stdout is not None and root.stdout.readline() == "ready\n", root.communicate()
    return root


def main() -> None:
    if os.geteuid() != 0:
        skip("needs root to become other users")
    checks = Checks()
    with Cluster(2, extra=UIDGID) as cluster:
        os.chmod(cluster.dir, 0o755)
        node = cluster.node(1)
        before, ring = node.pids(), node.ring()
        for ways, users in FLOODS:
            root = pacemaker(node)
            clients = []
            for way in ways:
                if way == "keys":  # trackers that do not read are disconnected for these, so they get their share first
                    wait_for("the trackers' shares", lambda: all(select.select([each.stdout], [], [], 0)[0] for _, each in clients), 30)
                clients += [(way, greedy(node, user, way, 2)) for user in users]
            for way, client in clients:
                gets(checks, f"{way}: the user gets his share", client, ways[way])
            beside(checks, ", ".join(ways), root)

        root, writer = pacemaker(node), greedy(node, MEMBER, "keys", 5)
        tracker = greedy(node, 0, "tracker", 6)
        gets(checks, "a member writes his keys", writer, range(250, 257))
        gets(checks, "a member's writes do not cost root's slow tracker its connection", tracker, SERVED)
        beside(checks, "tracker", root)

        root, slow = pacemaker(node), greedy(node, MEMBER, "slow", 60)
        named = wait_for("a warning", lambda: f"process {slow.pid} " in node.ctl("health").stdout, 20)
        checks.that("Health names a slow reader", named)
        beside(checks, "slow", root)
        slow.kill()
        with contextlib.suppress(Late):  # After a stall of the machine, Health rightly goes on warning of that.
            wait_for("good health", lambda: node.ctl("health").returncode == 0, 20)
        health = node.ctl("health")
        checks.that("and forgets it", f"process {slow.pid} " not in health.stdout, health.stdout)
        checks.steady("nothing else is wrong", health.returncode == 0, health.stdout)
        checks.that("no process was replaced", node.pids() == before, (before, node.pids()))
        checks.steady("no ring was formed", node.ring() == ring, (ring, node.ring()))
    checks.end()


if __name__ == "__main__":
    main()
