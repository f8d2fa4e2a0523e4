#!/usr/bin/env python3
"""Links that lose packets: a bad first link costs no member while the second is sound, and long frames get through.

lossy_links.py [udps knet passive rr only restart sound]: long frames over these transports, a bad first link in these modes of knet,
its only link, a restart behind that, and restarts behind sound links."""
from __future__ import annotations

import os
import shutil
import sys
import time
from typing import Any

sys.path[0] += "/.."
from harness import Checks, Cluster, Member, check_traffic, has_knet, load, need_namespaces, skip, wait_for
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


def only_link(checks: Checks) -> None:
    """libknet would drop all frames for a link that has lost two pings."""
    with Cluster("mm", transport="knet", ping="1000/2000") as cluster:

        def link() -> dict[str, Any]:
            return cluster.node(1).links()[2, 0]

        time.sleep(11)  # libknet is patient with a young link
        lose(cluster, [Loss(2, 1, 30)])
        wait_for("the loss to be shown", lambda: link()["loss_permille"] > 0, 60)
        before = link()
        lose(cluster, [Loss(2, 1)])
        wait_for("the report", lambda: not link()["connected"], 20)
        down = link()
        wait_for("frames over a link that is reported as down", lambda: link()["tx_data_packets"] > down["tx_data_packets"] + 10, 3)
        checks.that("the outage is counted", down["down_count"] == before["down_count"] + 1, (before, down))


def restart(checks: Checks) -> None:
    """Node 1 keeps its link to node 3 up, and misses the pings by which libknet would notice the new process."""
    with Cluster("mmm", transport="knet", token_coefficient=0) as cluster:

        def numbers_used() -> int:
            """Sends a few messages more. The token goes round some dozen times for each, or less on a slow machine."""
            load(cluster, "numbers", seconds=0.2, on=[3], linger=0.1)[0].finish()
            return sum(link["tx_data_packets"] for link in cluster.node(3).links().values())

        # libknet remembers the last 4096 numbers. If the first ones are not among them, it takes nothing for a duplicate.
        wait_for("a thousand numbers", lambda: numbers_used() > 1000, 60)
        ups = cluster.node(1).links()[3, 0]["up_count"]
        cluster.node(3).kill()
        lose(cluster, [Loss(3, 1)])
        cluster.node(3).start()
        wait_for("the link to node 2", lambda: cluster.node(3).links().get((2, 0), {}).get("tx_data_packets"), 20)
        lose(cluster, [])
        wait_for("the link to be switched off and on", lambda: cluster.node(1).links()[3, 0]["up_count"] >= ups + 2, 30)
        checks.that("the new process joins", cluster.wait_members(3, seconds=30), cluster.log_tails())


def sound_links(checks: Checks) -> None:
    """The heartbeats that a stopped node leaves unanswered are not lost on the way."""
    with Cluster("mm", transport="knet", links=2, token=1000) as cluster:
        checks.watch()
        for _ in range(2):
            time.sleep(4)  # until node 1 is back on one link
            cluster.node(2).stop()
            wait_for("a link to go down", lambda: not cluster.node(1).links()[2, 0]["connected"], 20)
            cluster.node(2).start()
            cluster.wait_members(2, seconds=30)
        checks.steady("restarts are not blamed on a link", "get lost again and again" not in cluster.node(1).log(), cluster.log_tails())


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
        parts |= {"rr": lambda: first_link(checks, "rr", 90), "only": lambda: only_link(checks), "restart": lambda: restart(checks)}
        parts |= {"sound": lambda: sound_links(checks)}
    else:
        print("skip - the cases over knet: built without libknet")
    for name in sys.argv[1:] or [name for name in parts if name != "rr"]:
        parts[name]()
    checks.end()


if __name__ == "__main__":
    main()
