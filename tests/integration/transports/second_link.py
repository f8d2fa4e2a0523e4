#!/usr/bin/env python3
"""Whatever is wrong with the first link, the second takes over without a new ring, and gives the frames back afterwards.

The time-out of the pings is so long that libknet never leaves a link by itself, as in the first seconds of any link.
second_link.py [SEED]: the seed draws the order of the faults and their nodes."""
from __future__ import annotations

import itertools
import random
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, Member, verdict, wait_for
from harness.adapters import FAULTS, set_fault
from harness.witness import Witness, wait_together

FULL_SOCKET = 20 << 20  # bytes: more than the buffer that libknet asks for


def sent(cluster: Cluster, link: int, what: str = "packets") -> int:
    return sum(one[f"tx_data_{what}"] for node in cluster.nodes for (_, n), one in node.links().items() if n == link)


def is_back(cluster: Cluster) -> bool:
    before = sent(cluster, 0), sent(cluster, 1)
    time.sleep(1)
    return sent(cluster, 0) > before[0] and sent(cluster, 1) == before[1]


def play(checks: Checks, fault: str, node: int, mode: str) -> None:
    name = f"{mode}, the first adapter of node {node} {fault}"
    with Cluster("mmm", "knet", links=2, link_mode=mode, token=3000, ping="300/60000") as cluster:
        witnesses = [Witness(cluster, n, ask=False, send_ms=20) for n in (1, 2, 3)]
        wait_together(witnesses)
        wait_for("all links", lambda: all(link["mtu"] > 1000 for one in cluster.nodes for link in one.links().values()), 30)
        if mode == "passive":
            wait_for("only the first link to be used", lambda: is_back(cluster), 60)
        checks.watch()
        ring, began = cluster.node(1).ring(), time.monotonic()
        set_fault(cluster, node, fault, True)
        struck = time.monotonic()
        wait_for("messages", lambda: all(w.read() and sum(d.at > struck for d in w.deliveries) > 200 for w in witnesses), 30)
        times = [d.at for d in witnesses[0].deliveries if d.at > began - 0.1]
        print(f"# {name}: the longest wait was {max(b - a for a, b in itertools.pairwise(times)):.2f} s")
        if fault == "hangs":
            flood = Member(cluster.node(node), "flood", 120, 200, big_every=1, linger=0)
            wait_for("more than the socket holds", lambda: sent(cluster, 1, "bytes") > FULL_SOCKET, 120)
            flood.finish(stop=True)
        if fault == "drops":
            retries = sum(link[f"tx_{kind}_retries"] for link in cluster.node(node).links().values() for kind in ("data", "ping", "pong"))
            checks.that(f"{name}: libknet, which would hold its locks meanwhile, repeats no packet", retries == 0, retries)
        set_fault(cluster, node, fault, False)
        if mode == "passive":
            checks.that(f"{name}: the first link is used again", wait_for("the first link", lambda: is_back(cluster), 60))
        checks.steady(f"{name}: the ring is the same", cluster.node(1).ring() == ring, cluster.log_tails())


def main() -> None:
    chance, checks = random.Random(sys.argv[1] if sys.argv[1:] else str(verdict.seed(1))), Checks()
    for fault in chance.sample(list(FAULTS), len(FAULTS)):
        play(checks, fault, chance.randint(1, 3), "passive")
    play(checks, "is down", chance.randint(1, 3), chance.choice(("active", "rr")))
    checks.end()


if __name__ == "__main__":
    main()
