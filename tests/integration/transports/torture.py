#!/usr/bin/env python3
"""torture.py KINDS TRANSPORT ROUNDS: busy nodes, with long and SAFE messages, suffer one random fault after the other.

KINDS has a letter for each node, as harness.Cluster takes them. All deliver in one order, nobody misses a message of a sender that
stays in view, and after each fault all form one ring again. SEED=n repeats the faults of a run."""

from __future__ import annotations

import random
import shutil
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, Node, check_traffic, need_namespaces, skip, verdict, wait_flowing
from harness.losses import Loss, lose, single_packets
from harness.traffic import Member, stop_sending

TOKEN_MS = 1000
LASTS = (0.3, 0.9, 2.5, 5.0)  # seconds, on both sides of `token` and of T


def losing(cluster: Cluster, losses: list[Loss], seconds: float) -> None:
    lose(cluster, losses)
    time.sleep(seconds)
    lose(cluster, [])


def strike(cluster: Cluster, draw: random.Random) -> tuple[str, Node | None]:
    """What has happened, and the node whose client has ended by that."""
    victim, other = draw.sample(cluster.nodes, 2)
    one, two, following = victim.number, other.number, victim.number % cluster.n + 1
    seconds = draw.choice(LASTS)
    side = draw.sample(range(1, cluster.n + 1), draw.randint(1, cluster.n // 2))
    rest = [node.number for node in cluster.nodes if node.number not in side]
    losses = {
        "a lossy hop": [Loss(one, following, percent=draw.choice((5, 30, 60)))],
        "a narrow hop": [Loss(one, following, longer_than=1300)],
        "a dead link": [Loss(one, two), Loss(two, one)],
        "a one-way link": [Loss(one, two)],
        "a split": [Loss(*pair) for here in side for there in rest for pair in ((here, there), (there, here))],
    }
    fault = draw.choice([*losses, "a pause", "a crash", "a stop"])
    if fault in losses:
        losing(cluster, losses[fault], seconds)
        return f"{fault} for {seconds} s, {losses[fault][0]}", None
    if fault == "a pause":
        victim.pause(clients=True)
        time.sleep(seconds)
        victim.resume()
        return f"{fault} of node {one} for {seconds} s", None
    (victim.kill if fault == "a crash" else victim.stop)()
    time.sleep(seconds)
    victim.start()
    return f"{fault} of node {one} for {seconds} s", victim


def one_round(checks: Checks, cluster: Cluster, draw: random.Random, number: int) -> None:
    members = [
        Member(node, f"node {node.number}", 120, 60, f"round-{number}", big_every=20, safe_every=3, linger=1, wait=False)
        for node in cluster.nodes
    ]
    wait_flowing([member.wait_joined() for member in members])
    fault, ended = strike(cluster, draw)
    print(f"# round {number}: {fault}", flush=True)
    cluster.wait_members(cluster.n)
    wait_flowing([member for member in members if member.node is not ended])
    for member in members:
        stop_sending(member.process)
    check_traffic(checks, f"round {number}", [member.finish() for member in members], gone=[m for m in members if m.node is ended])


def main() -> None:
    need_namespaces()
    if shutil.which("nft") is None:
        skip("nft is not installed")
    kinds, transport, rounds = sys.argv[1], sys.argv[2], int(sys.argv[3])
    checks, draw = Checks(), random.Random(verdict.seed())
    with Cluster(kinds, transport=transport, token=TOKEN_MS, token_coefficient=0, lifetime=60 * rounds + 60) as cluster:
        single_packets(cluster)
        for number in range(1, rounds + 1):
            one_round(checks, cluster, draw, number)
        motets = [node for node, kind in zip(cluster.nodes, kinds) if kind == "m"]
        relayed = sum(node.counters()["mcast_relayed"] for node in motets)
        if len(motets) == cluster.n:
            checks.that("frames were relayed", relayed > 0)
    checks.end()


if __name__ == "__main__":
    main()
