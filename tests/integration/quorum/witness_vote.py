#!/usr/bin/env python3
"""A witness gives a pair its third vote, so one node may stop. pair_with_witness.py has splits and deaths."""

import sys

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, wait_for
from harness.own_witness import OwnWitness, name_witness
from harness.witness import Witness, upsets, wait_together

ADDRESS = "127.0.0.3"


def votes(node):
    return node.report("quorum").get("votes", {}).get("total")


checks = Checks()
with Cluster(2, start=False, **UNHURRIED) as cluster:
    one, two = cluster.nodes
    name_witness(cluster, ADDRESS)
    clients = [Witness(cluster, node.start().number, ask=False) for node in cluster.nodes]
    began = wait_together(clients)
    wait_for("Health to miss the witness", lambda: "the witness does not answer" in one.ctl("status").stdout, 30)

    witness = OwnWitness(cluster, "witness")
    witness.add(one.ctl("witness", "key").stdout).check_returncode()
    witness.start(ADDRESS)
    wait_for("three votes", lambda: votes(one) == votes(two) == 3, 60, lambda: one.report("quorum"))
    wait_for("the witness's lease", lambda: set(one.leases()) == {0, 1, 2}, 30, one.leases)
    lease = 2.2 * UNHURRIED["token"] / 1000
    checks.that("no lease is longer than token + consensus", max(one.leases().values()) <= lease, one.leases())

    two.stop()
    wait_together(clients[:1], 60)
    checks.that("the other node never loses quorum", not upsets(clients[:1], began), clients[0].words)
    wait_for("two votes", lambda: votes(one) == 2, 30, lambda: one.report("quorum"))
    checks.that("the witness has recorded who went on", ": node 1\n" in witness.listed(), witness.listed())
checks.end()
