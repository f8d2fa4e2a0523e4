#!/usr/bin/env python3
"""knet with udps beside it. Either transport carries the ring when the other's port is closed or lossy, and the reports tell which.

With --rounds N, four nodes with two links and a witness go through so many drawn pairs of faults instead, under load.
"""
from __future__ import annotations

import argparse
import random
import re
import shutil
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, Member, Node, check_traffic, load, need_namespaces, skip, verdict, wait_flowing, wait_for
from harness.losses import KNET_PORT, UDPS_PORT, Loss, close_ports, lose, single_packets
from harness.namespaces import address
from harness.outside_voter import SECTION, OutsideVoter, set_quorum
from harness.witness import Witness, overlaps, upsets, wait_together

TOKEN = 2000  # ms
T = 2.2 * TOKEN / 1000
SETTLED = 10.0  # seconds after which a node would warn of knet


def routes(node: Node) -> dict[int, str]:
    return {peer: link["transport"] for (peer, _), link in node.links().items() if link["connected"]}


def wait_routes(node: Node, wanted: dict[int, str]) -> None:
    wait_for(f"node {node.number} to use {wanted}", lambda: routes(node) == wanted, 30, lambda: routes(node))


def is_whole(node: Node) -> bool:
    links = node.links().values()
    return bool(links) and all(one["connected"] and one.get("beside", {"connected": True})["connected"] for one in links)


def health(node: Node) -> str:
    return node.ctl("health").stdout


def doubled(cluster: Cluster) -> bool:
    """Whether knet takes the frames of node 1 to node 2, as it does to node 4."""
    rules = "".join(f"ip daddr {address(peer)} udp dport {KNET_PORT} counter; " for peer in (2, 4))
    cluster.must(1, "nft", f"table ip t; delete table ip t; table ip t {{ chain out {{ type filter hook output priority 0; {rules}}}; }}")

    def sent() -> list[int]:
        return [int(count) for count in re.findall(r"bytes (\d+)", cluster.must(1, "nft", "list table ip t"))]

    wait_for("traffic", lambda: sent()[1] > 100_000, 30, sent)
    to_two, to_four = sent()
    return to_two > to_four / 2


def closed_ports(checks: Checks) -> None:
    """Node 4 speaks only knet."""
    with Cluster("mmmm", "both", token=TOKEN, token_coefficient=0, start=False) as cluster:
        one, _, three, four = cluster.nodes
        Path(four.config).write_text(Path(four.config).read_text().replace("transport_next: udps", ""))
        began = wait_together(witnesses := [Witness(cluster, node.start().number, ask=False) for node in cluster.nodes])
        members = load(cluster, "both", 120)
        wait_routes(one, {2: "udps", 3: "udps", 4: "knet"})
        status = one.ctl("status").stdout
        checks.that("status names both", "knet and udps, encrypted; udps reaches 2 of 3 other nodes" in status, status)
        one.wait_log("starts on knet and udps,")

        wait_for("frames to go to each node over one transport", lambda: not doubled(cluster), 60)

        checks.watch()
        close_ports(cluster, [(3, UDPS_PORT)])
        wait_routes(one, {2: "udps", 3: "knet", 4: "knet"})
        wait_routes(three, {1: "knet", 2: "knet", 4: "knet"})
        one.wait_log("link 0 to node 3 (10.77.0.3) over udps is down")
        wait_flowing(members)
        time.sleep(SETTLED)
        checks.that("nodes without udps cause no such warning", "no-fallback" not in one.ctl("status").stdout, health(one))

        close_ports(cluster, [])
        wait_routes(three, {1: "udps", 2: "udps", 4: "knet"})
        wait_routes(one, {2: "udps", 3: "udps", 4: "knet"})
        checks.steady("nobody has left the ring", not upsets(witnesses, began), upsets(witnesses, began))
        check_traffic(checks, "without the port of udps", [member.finish(stop=True) for member in members])

        four.stop()
        began = wait_together(witnesses := witnesses[:3])
        members = load(cluster, "udps", 120, on=(1, 2, 3))
        close_ports(cluster, [(3, KNET_PORT)])
        warning = "node 3 n3 is reached over udps only"
        wait_for("a warning", lambda: warning in one.ctl("status").stdout, 30, lambda: health(one))
        one.wait_log("link 0 to node 3 (10.77.0.3) over knet is down")
        checks.that("motetctl links says why", "node 3, link 0 over knet: " in one.ctl("links").stdout, one.ctl("links").stdout)
        wait_flowing(members)
        close_ports(cluster, [])
        wait_for("the warning to end", lambda: warning not in one.ctl("status").stdout, 30, lambda: health(one))
        checks.steady("nobody has left the ring either", not upsets(witnesses, began), upsets(witnesses, began))
        check_traffic(checks, "without the port of knet", [member.finish(stop=True) for member in members])


def lossy_port(checks: Checks) -> None:
    with Cluster("mmm", "both", token=TOKEN, token_coefficient=0, start=False) as cluster:
        single_packets(cluster)
        began = wait_together(witnesses := [Witness(cluster, node.start().number, ask=False) for node in cluster.nodes])
        one = cluster.node(1)
        wait_for("both transports", lambda: all(is_whole(node) for node in cluster.nodes), 30)
        members = load(cluster, "lossy", 120)
        checks.watch()
        close_ports(cluster, [(3, UDPS_PORT)], percent=40)
        one.wait_log("udps loses packets to or from node 3", 40)
        wait_routes(one, {2: "udps", 3: "knet"})
        wait_flowing(members)
        rows = [line.split() for line in one.ctl("links").stdout.splitlines() if line.startswith("3 ")]
        checks.that("motetctl links shows both", sorted(row[-2] for row in rows) == ["knet", "udps"], rows)
        wait_for("the loss of udps to be shown", lambda: one.links()[3, 0]["beside"]["loss_permille"] > 100, 30, one.links)
        checks.steady("a lossy udps costs no member", not upsets(witnesses, began), upsets(witnesses, began))
        check_traffic(checks, "with a lossy port of udps", [member.finish(stop=True) for member in members])
        sockets = cluster.must(1, "ss", "-Huan", "--tos").splitlines()
        checks.that("both mark their packets alike", len(sockets) >= 2 and all("tos:0x10" in one for one in sockets), sockets)


class Faults:
    """Each round has a fault that must cost no member, and then perhaps one that does."""

    def __init__(self, checks: Checks, cluster: Cluster) -> None:
        self.checks, self.cluster, self.chance = checks, cluster, random.Random(verdict.seed())
        self.witnesses = [Witness(cluster, node.start().number) for node in cluster.nodes]
        self.all_witnesses = list(self.witnesses)
        self.voter = OutsideVoter(cluster)
        self.members: list[Member] = []

    def harmless(self, node: int) -> tuple[str, list[Loss]]:
        port = self.chance.choice((0, KNET_PORT, UDPS_PORT))
        percent, link = self.chance.choice((0, 5, 50, 100)), self.chance.randrange(2)
        close_ports(self.cluster, [(node, port)] if port else [], links=2)
        losses = [Loss(*ends, percent, link) for peer in range(1, 5) if peer != node and percent for ends in ((peer, node), (node, peer))]
        lose(self.cluster, losses)
        return f"node {node} with the closed port {port} and {percent} % loss on link {link}", losses

    def harmful(self, fault: str, losses: list[Loss]) -> None:
        node = self.chance.choice(self.cluster.nodes)
        others = [one for one in self.witnesses if one.node != node.number]
        if fault == "split":
            lose(self.cluster, [Loss(*ends, link=n) for a in (1, 2) for b in (3, 4) for ends in ((a, b), (b, a)) for n in (0, 1)] + losses)
            wait_together(self.witnesses[:2])
            lose(self.cluster, losses)
        elif fault == "pause":
            node.pause(clients=True)
            wait_together(others)
            node.resume()
        else:
            node.kill() if fault == "kill" else node.stop()
            wait_together(others)
            self.witnesses[node.number - 1] = Witness(self.cluster, node.start().number)
            self.all_witnesses.append(self.witnesses[node.number - 1])

    def play(self, number: int) -> None:
        wait_together(self.witnesses)
        wait_for("all links", lambda: all(is_whole(node) for node in self.cluster.nodes), 60)
        members, began = load(self.cluster, f"round{number}", 120), time.monotonic()
        self.checks.watch()
        name, losses = self.harmless(self.chance.randint(1, 4))
        time.sleep(2 * T)
        self.checks.steady(f"{name}: nobody leaves", not upsets(self.witnesses, began), upsets(self.witnesses, began))
        wait_flowing(members)
        print("# then a", fault := self.chance.choice(("split", "pause", "kill", "stop")), flush=True)
        self.harmful(fault, losses)
        wait_together(self.witnesses)
        self.checks.that(f"{name}, and a {fault}: Order", not overlaps(self.all_witnesses), overlaps(self.all_witnesses))
        close_ports(self.cluster, [])
        lose(self.cluster, [])
        for member in members:
            member.finish(stop=True)


def faults(checks: Checks, rounds: int) -> None:
    with Cluster("mmmm", "both", links=2, token=TOKEN, token_coefficient=0, start=False, lifetime=120 * rounds) as cluster:
        set_quorum(cluster, SECTION)
        single_packets(cluster, 2)
        player = Faults(checks, cluster)
        for number in range(rounds):
            player.play(number)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=0)
    rounds, checks = parser.parse_args().rounds, Checks()
    need_namespaces()
    if shutil.which("nft") is None:
        skip("nft is not installed")
    if rounds:
        faults(checks, rounds)
    else:
        lossy_port(checks)
        closed_ports(checks)
    checks.end()


if __name__ == "__main__":
    main()
