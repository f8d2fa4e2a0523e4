#!/usr/bin/env python3
"""Pings and tokens pass, and other frames do not: the ring mends that, or its clients are told."""
from __future__ import annotations

import shutil
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, check_traffic, load, need_namespaces, skip, wait_for
from harness.witness import Witness, story, upsets, wait_together


def drop(cluster: Cluster, node: int, *matches: str) -> None:
    rules = "".join(f"{match} counter drop; " for match in matches)
    cluster.must(node, "nft", f"table inet lost {{ chain in {{ type filter hook input priority -400; {rules}}}; }}")


def has_dropped(cluster: Cluster, node: int) -> bool:
    return "packets 0 " not in cluster.must(node, "nft", "list table inet lost")


def death_in_a_stuck_ring(checks: Checks) -> None:
    """No smaller packet helps here, and the two nodes that remain have no vote to spare."""
    with Cluster("mmm", transport="knet", token=1000) as cluster:
        witnesses = [Witness(cluster, number, probe_bytes=4000) for number in (1, 2, 3)]
        wait_together(witnesses)
        wait_for("a group of all", lambda: witnesses[0].read() and witnesses[0].group_size == 3, 30)
        drop(cluster, 2, "udp length > 450")
        witnesses[0].probe()
        wait_for("a long packet that is lost", lambda: has_dropped(cluster, 2), 10)
        cluster.node(3).kill()
        for witness in witnesses[:2]:
            wait_for(f"node {witness.node} to hear of it", lambda w=witness: not w.last().quorate or 3 not in w.last().members, 30)
        checks.that("the node that missed the frame says why it left", cluster.node(2).wait_log("has missed a message"))
        cluster.must(2, "nft", "delete table inet lost")
        wait_together(witnesses[:2])


def size_too_large(checks: Checks) -> None:
    with Cluster("mm", transport="knet", totem="knet_mtu: 9000") as cluster:
        checks.watch()
        ring = cluster.node(1).ring()
        members = load(cluster, "long", 60)
        cluster.node(1).wait_log("Set totem.knet_mtu to the MTU of the path")
        check_traffic(checks, "with a knet_mtu that is too large", [member.finish(stop=True) for member in members])
        checks.steady("with a knet_mtu that is too large: the ring is the same", cluster.node(1).ring() == ring, cluster.log_tails())


def missed_restart(checks: Checks) -> None:
    """libknet hears of a new process only by a ping from before its first frame, and node 2 gets none of those."""
    with Cluster("mmm", transport="knet", token=3000, links=2, ping="200/20000") as cluster:
        witnesses = [Witness(cluster, number) for number in (2, 3)]
        cluster.wait_members(3)
        for _ in range(5):  # libknet compares only the last 4096 numbers, which the traffic of a start may exceed
            checks.watch()
            struck = time.monotonic()
            drop(cluster, 2, "ip saddr 10.77.0.1", "ip6 saddr fd00:77:1::1")
            cluster.node(1).stop()
            cluster.node(1).start()
            wait_for("frames of the new process", lambda: cluster.node(1).links().get((3, 0), {}).get("connected"), 10)
            cluster.must(2, "nft", "delete table inet lost")
            cluster.wait_members(3, seconds=20)
            checks.steady("a missed restart costs the others no quorum", not upsets(witnesses, struck), story(witnesses, struck))
            if "for duplicates" in cluster.log(2):
                break
        wait_for("both links to be switched off and on", lambda: all(cluster.node(2).links()[1, n]["up_count"] >= 3 for n in (0, 1)), 30)
        checks.that("they are not set up anew", "set up anew" not in cluster.log(2), cluster.log_tails(20))


def main() -> None:
    need_namespaces()
    if shutil.which("nft") is None:
        skip("nft is not installed")
    checks = Checks()
    for case in (death_in_a_stuck_ring, size_too_large, missed_restart):
        if case.__name__ in (sys.argv[1:] or [case.__name__]):
            case(checks)
    checks.end()


if __name__ == "__main__":
    main()
