#!/usr/bin/env python3
"""A node whose processes are all killed is given up after token + consensus, over every transport. A Corosync node in the ring complains
of nothing that it is sent meanwhile: neither of heartbeats nor of the mark in Motet's joins.

dead_node.py [TRANSPORT:KINDS ...]; all cases by default. KINDS: one letter a node, m Motet or c corosync; the last one is killed.
"""
import re
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, need_namespaces
from harness.cases import side_by_side
from harness.witness import Witness, upsets, wait_together

TOKEN_MS = 2000
TIMEOUT = 2.2 * TOKEN_MS / 1000  # token + consensus
LIMIT = TIMEOUT + 0.25 + 1  # the margin of a lease, and a second for the new ring on a busy machine
CASES = ["knet:mcm", "udpu:mcm", "knet:mmc", "knet:mmm", "udpu:mmm", "udp:mmm", "udps:mmm"]
# What a corosync node would say of a frame that it does not like.
COMPLAINTS = re.compile(r"too short|bad magic|Unable to decrypt|unsupported version|wrong message|too long|invalid packet", re.IGNORECASE)


def run(checks: Checks, transport: str, kinds: str) -> None:
    name = f"{transport}, {kinds}"
    realtime = "no" if "c" in kinds else ""  # Corosync spins at times, and with real-time priority that starves every other test
    with Cluster(kinds, transport, token=TOKEN_MS, token_coefficient=0, rr=realtime) as cluster:
        witnesses = [Witness(cluster, n) for n in range(1, cluster.n + 1)]
        survivors = witnesses[:-1]
        whole = wait_together(witnesses)
        checks.watch()
        cluster.wait_leases()
        cluster.node(1).wait_standing()
        cluster.sh("kill9", cluster.n)
        killed = time.monotonic()
        took = wait_together(survivors) - killed
        print(f"# {name}: given up after {took:.2f} s; token + consensus is {TIMEOUT:.1f} s", flush=True)
        checks.in_time(f"{name}: the others go on without a node that was killed", took <= LIMIT, cluster.log_tails())
        checks.steady(f"{name}: they keep quorum and each other", not upsets(survivors, whole), upsets(survivors, whole))
        for node in (n for n, kind in enumerate(kinds, 1) if kind == "c"):
            found = [line for line in cluster.log(node).splitlines() if COMPLAINTS.search(line)]
            checks.that(f"{name}: the corosync node complains of nothing", not found, found[:3])


def main() -> None:
    need_namespaces()
    cases = sys.argv[1:] or CASES
    if len(cases) > 1:
        sys.exit(side_by_side([[case] for case in cases], jobs=3)[0])
    checks = Checks()
    run(checks, *cases[0].split(":"))
    checks.end()


if __name__ == "__main__":
    main()
