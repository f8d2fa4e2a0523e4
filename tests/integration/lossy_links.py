#!/usr/bin/env python3
"""Links that lose packets: a bad first link costs no member while the second is sound, and long frames get through.

lossy_links.py [udps knet passive rr pings]: long frames over these transports, a bad first link in these modes of knet, its pings."""
from __future__ import annotations

import os
import shutil
import sys
import time

from harness import Checks, Cluster, Member, check_traffic, has_knet, need_namespaces, skip, wait_for
from harness.losses import Loss, lose, single_packets
from harness.witness import Witness, upsets, wait_together


def first_link(checks: Checks, mode: str = "passive", percent: int = 50) -> None:
    """The pings' timeout is so long that libknet never gives the link up by itself."""
    options = {"links": 2, "link_mode": mode, "token": 1000, "ping": "200/10000"}
    with Cluster("mmm", transport="knet", **options) as cluster:
        witnesses = [Witness(cluster, n) for n in (1, 2, 3)]
        wait_together(witnesses)
        wait_for("all links", lambda: all(link["connected"] for node in cluster.nodes for link in node.links().values()), 20)
        checks.watch()
        began = time.monotonic()
        lose(cluster, [Loss(sender, 3, percent) for sender in (1, 2)])
        time.sleep(6)  # well beyond token + consensus
        checks.steady(f"{mode}: nobody loses a member or quorum", not upsets(witnesses, began), upsets(witnesses, began)[:5])
        checks.that(f"{mode}: the log tells of it", cluster.node(1).wait_log("packets to or from node 3 get lost again and again", 30))


def pings(checks: Checks) -> None:
    """At the usual pace two lost pings take a link down. Three nodes of many run."""
    with Cluster("m" * 24, transport="knet", token=2400, token_coefficient=0, start=False) as cluster:
        for node in cluster.nodes[:3]:
            node.start()
        first = cluster.node(1)

        def sent(peer: int) -> int:
            return first.links()[peer, 0]["tx_ping_packets"]

        wait_for("the links", lambda: all(first.links().get((peer, 0), {}).get("connected") for peer in (2, 3)), 20)
        lose(cluster, [Loss(3, 1, 25)])
        sound, lossy = sent(2), sent(3)
        wait_for("a lead of the lossy link", lambda: sent(3) - lossy > sent(2) - sound + 12, 60)
        checks.that("a link that is down is not pinged like a lossy one", sent(4) < sent(3), (sent(4), sent(3)))


def long_frames(checks: Checks, transport: str) -> None:
    """Frames grow long while nothing is lost, and cannot be cut anew once they have their numbers."""
    with Cluster("mm", transport=transport) as cluster:
        single_packets(cluster)
        checks.watch()
        ring = cluster.node(1).ring()
        members = [Member(cluster.node(1), "sender", 60, 100, big_every=1), Member(cluster.node(2), "receiver", 60, 1)]

        def delivered() -> int:
            return os.path.getsize(members[1].path) // 16

        wait_for("enough messages without a loss", lambda: delivered() > 200, 30)
        lose(cluster, [Loss(1, 2, 15)])
        before = delivered()
        wait_for("messages over the lossy link", lambda: delivered() > before + 200, 30, delivered)
        lose(cluster, [])
        check_traffic(checks, transport, [member.finish(stop=True) for member in members])
        checks.steady(f"{transport}: the ring is the same", cluster.node(1).ring() == ring, cluster.log_tails())


def main() -> None:
    need_namespaces()
    if shutil.which("nft") is None:
        skip("nft is not installed")
    checks = Checks()
    parts = {"udps": lambda: long_frames(checks, "udps")}
    if has_knet():
        parts |= {"knet": lambda: long_frames(checks, "knet"), "passive": lambda: first_link(checks)}
        parts |= {"rr": lambda: first_link(checks, "rr", 90), "pings": lambda: pings(checks)}
    for name in sys.argv[1:] or [name for name in parts if name != "rr"]:
        parts[name]()
    checks.end()


if __name__ == "__main__":
    main()
