#!/usr/bin/env python3
"""Three nodes of Corosync or of the last release become this build one by one, under load, over every transport that both have. At each
stage the first and the last node are cut off in turn: two parts are quorate for no longer than among the older nodes alone.

upgrade.py [OLDER[:TRANSPORT] ...]: OLDER is `corosync` or the tree of a release. By default these are Corosync and the tree that
MOTET_OTHER_BUILD names.
"""

from __future__ import annotations

import os
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, Member, has_corosync, load, need_knet, need_namespaces, skip, wait_flowing
from harness.cases import side_by_side
from harness.traffic import check_complete, check_order, stop_sending
from harness.witness import Witness, longest_overlap, overlaps, story, upsets, wait_not_quorate, wait_together

NODES = (1, 2, 3)
TOKEN_MS = 1000
RATE = 30
# Each side counts from when it last had the token, which may have rested for a quarter of the token time, and then forms a ring.
TOLERANCE = 0.5
JOBS = 3
ROW = "# both quorate: "


def transports(older: str) -> list[str]:
    return ["knet", "udpu", "udp"] if older == "corosync" else ["knet", "udps", "udpu", "udp"]


class Upgrade:
    """One cluster from the older release to this build."""

    def __init__(self, checks: Checks, cluster: Cluster, name: str) -> None:
        self.checks, self.cluster, self.name = checks, cluster, name
        self.witnesses = [Witness(cluster, node) for node in NODES]
        self.both: dict[str, float] = {}  # seconds for which two parts were quorate, by the case

    def but(self, node: int) -> list[Witness]:
        return [w for w in self.witnesses if w.node != node]

    def under_load(self, group: str) -> list[Member]:
        wait_together(self.witnesses, 60)
        members: list[Member] = load(self.cluster, group, 300, RATE, linger=0.5)
        wait_flowing(members)
        return members

    def cut(self, node: int) -> float:
        kinds = self.cluster.kinds
        case = f"{kinds[: node - 1]}[{kinds[node - 1]}]{kinds[node:]}"
        name, members = f"{self.name}, cut {case}", self.under_load(f"cut-{kinds}-{node}")
        self.checks.watch()
        begin = time.monotonic()
        self.cluster.node(node).cable(plugged=False)
        wait_together(self.but(node))
        wait_not_quorate(self.witnesses[node - 1])
        self.both[case] = longest_overlap(self.witnesses, begin)
        found = upsets(self.but(node), begin)
        if "m" in kinds:
            self.checks.steady(f"{name}: the others keep quorum and each other", not found, (found, self.cluster.log_tails(20)))
        if set(kinds) == {"m"}:
            self.checks.that(f"{name}: Order", not overlaps(self.witnesses, begin), overlaps(self.witnesses, begin))
        self.cluster.node(node).cable(plugged=True)
        wait_together(self.witnesses, 60)
        finish(members)
        check_order(self.checks, name, members)
        return self.both[case]

    def replace(self, node: int) -> None:
        name, members = f"{self.name}, node {node} is upgraded", self.under_load(f"upgrade-{node}")
        self.checks.watch()
        begin = time.monotonic()
        self.cluster.sh("stop", node)
        wait_together(self.but(node))
        self.cluster.node(node).become("m")
        self.cluster.sh("start", node)
        self.witnesses[node - 1] = Witness(self.cluster, node)
        wait_together(self.witnesses, 60)
        wait_flowing([m for m in members if m.number != node])
        finish(members)
        found = upsets(self.but(node), begin)
        self.checks.steady(f"{name}: the others keep quorum and each other", not found, (found, self.cluster.log_tails(20)))
        check_order(self.checks, name, members)
        check_complete(self.checks, name, [m for m in members if m.number != node])

    def run(self) -> None:
        alone = max(self.cut(1), self.cut(3))
        for node in NODES:
            self.replace(node)
            for victim in (1, 3):
                begin = time.monotonic()
                both = self.cut(victim)
                what = f"{self.name}, {self.cluster.kinds}, node {victim} cut off: both parts are quorate no longer than before the upgrade"
                self.checks.in_time(what, both <= alone + TOLERANCE, (both, alone, story(self.witnesses, begin)))
        self.checks.that(f"{self.name}: no process crashes", not self.cluster.record.crashes(), self.cluster.record.crashes())


def finish(members: list[Member]) -> None:
    for member in members:
        stop_sending(member.process)
    for member in members:
        member.finish()


def one(older: str, transport: str) -> None:
    checks, name = Checks(), f"{os.path.basename(older)}, {transport}"
    if older != "corosync":
        os.environ["MOTET_OTHER_BUILD"] = older
    elif not has_corosync():
        skip("corosync is not installed")
    if transport == "knet":
        need_knet()
    # Corosync spins at times, and with real-time priority that starves every other test.
    kinds, realtime = ("ccc", "no") if older == "corosync" else ("ooo", "")
    with Cluster(kinds, transport, token=TOKEN_MS, rr=realtime) as cluster:
        upgrade = Upgrade(checks, cluster, name)
        try:
            upgrade.run()
        finally:
            print(f"{ROW}{name:20}", *(f"{case} {seconds:.2f}" for case, seconds in upgrade.both.items()), sep="  ")
    checks.end()


def main() -> None:
    need_namespaces()
    builds = [build] if (build := os.environ.get("MOTET_OTHER_BUILD")) else []
    if not builds and len(sys.argv) == 1:
        print("skip - the last release of Motet: MOTET_OTHER_BUILD names no build tree")
    wanted = []
    for older, _, transport in (case.partition(":") for case in sys.argv[1:] or ["corosync", *builds]):
        older = older if older == "corosync" else os.path.abspath(older)
        wanted += [(older, each) for each in ([transport] if transport else transports(older))]
    if len(wanted) == 1:
        one(*wanted[0])
    status, lines = side_by_side([[f"{older}:{transport}"] for older, transport in wanted], JOBS)
    print("# seconds; m is this build, and the node in brackets is cut off", *(line for line in lines if line.startswith(ROW)), sep="\n")
    sys.exit(status)


if __name__ == "__main__":
    main()
