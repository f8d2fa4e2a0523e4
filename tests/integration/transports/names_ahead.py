#!/usr/bin/env python3
"""Host names that lead into a network which carries nothing cost nothing, and a real move is still followed.

The nodes have two networks, and their only link is in the one that the names give. names_ahead.py [udps knet udpu]"""
from __future__ import annotations

import itertools
import shutil
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, skip, wait_for
from harness.losses import Loss, lose
from harness.namespaces import address
from harness.witness import Witness, upsets, wait_not_quorate, wait_together

NODES = (1, 2, 3)
TOKEN = 4  # seconds
OLD, NEW, THIRD = 0, 1, 2


def name(cluster: Cluster, network: int, third: int = 3) -> None:
    cluster.write("hosts", "".join(f"10.{77 + network}.0.{last} host{n}\n" for n, last in zip(NODES, (1, 2, third))))


def dead(cluster: Cluster, *networks: int) -> None:
    lose(cluster, [Loss(a, b, link=network) for a, b in itertools.permutations(NODES, 2) for network in networks])


def set_up(cluster: Cluster, second_link: bool = False) -> list[Witness]:
    name(cluster, OLD)
    for node in cluster.nodes:
        lines = [line for line in Path(node.config).read_text().splitlines(True) if second_link or "ring1_addr" not in line]
        Path(node.config).write_text("".join(lines).replace(f"ring0_addr: {address(1)[:-1]}", "ring0_addr: host"))
        cluster.must(node.number, "mount", "--bind", cluster.file("hosts"), "/etc/hosts")
        cluster.must(node.number, "ip", "address", "add", f"10.{79 if second_link else 78}.0.{node.number}/24", "dev", "eth1")
        node.start()
    cluster.wait_members(3)
    witnesses = [Witness(cluster, n, ask=False) for n in NODES]
    wait_together(witnesses)
    return witnesses


def play(checks: Checks, transport: str) -> None:
    with Cluster("mmm", transport, links=2, token=TOKEN * 1000, token_coefficient=0, start=False) as cluster:
        witnesses = set_up(cluster)
        name(cluster, NEW)
        checks.watch()
        began = time.monotonic()
        dead(cluster, OLD, NEW)
        time.sleep(TOKEN + 1)
        dead(cluster, NEW)
        time.sleep(TOKEN + 1)
        checks.steady(f"{transport}: a short outage costs nothing", not upsets(witnesses, began), cluster.log_tails())

        for works in (OLD, NEW):
            dead(cluster, OLD, NEW)
            for witness in witnesses:
                wait_not_quorate(witness)
            checks.that(f"{transport}: the new addresses are tried", cluster.node(1).wait_log("10.77.0.2 -> 10.78.0.2", 30))
            began = time.monotonic()
            dead(cluster, 1 - works)
            print(f"# {transport}: the nodes meet in network {works} after {wait_together(witnesses, 60) - began:.1f} s")
            time.sleep(1)  # until each has seen that its links carry

        name(cluster, NEW, third=13)
        began = time.monotonic()
        cluster.must(3, "sh", "-c", "ip address del 10.78.0.3/24 dev eth1 && ip address add 10.78.0.13/24 dev eth1")
        checks.that(f"{transport}: a running node that moves is followed", cluster.node(1).wait_log("10.78.0.3 -> 10.78.0.13", 40))
        print(f"# {transport}: that took {time.monotonic() - began:.1f} s")
        time.sleep(TOKEN)
        wait_together(witnesses, 60)


def half_cabled(checks: Checks, transport: str) -> None:
    """The second link gives quorum, which proves nothing about the new network of the first."""
    with Cluster("mmm", transport, links=2, token=TOKEN * 1000, token_coefficient=0, start=False) as cluster:
        set_up(cluster, second_link=True)
        name(cluster, THIRD)
        cluster.must(3, "ip", "address", "del", "10.79.0.3/24", "dev", "eth1")
        dead(cluster, OLD)
        checks.that(f"{transport}: the half-cabled network is tried", cluster.node(1).wait_log("(10.79.0.2) is up", 60))
        time.sleep(1)
        dead(cluster)
        wait_for("node 3 to have both links", lambda: all(link["connected"] for link in cluster.node(3).links().values()), 60)


def main() -> None:
    if shutil.which("nft") is None:
        skip("nft is not installed")
    checks = Checks()
    for transport in sys.argv[1:] or ["knet"]:
        play(checks, transport)
        if transport != "udpu":
            half_cabled(checks, transport)
    checks.end()


if __name__ == "__main__":
    main()
