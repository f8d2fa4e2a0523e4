#!/usr/bin/env python3
"""A running pair with two_node gets a witness by a reload. Then a split, a witness that fails, a death, and starts of one node alone."""
import shutil
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, need_namespaces, skip, wait_for
from harness.losses import Loss, lose
from harness.outside_voter import SECTION, OutsideVoter, set_quorum
from harness.witness import Witness, overlaps, upsets, wait_not_quorate, wait_together

T = 2.2
need_namespaces()
if shutil.which("nft") is None:
    skip("nft is not installed")
checks = Checks()


def shows(node, text):
    wait_for(f'"{text}" on node {node.number}', lambda: text in node.ctl("status").stdout, 30, lambda: node.ctl("status").stdout)


def token_of(node):
    return int(node.ctl("lock", "one", "--", "sh", "-c", "echo $MOTET_LOCK_TOKEN", timeout=30).stdout)


with Cluster("mm", "udps", token=1000, start=False) as cluster:
    one, two = cluster.nodes
    set_quorum(cluster, "two_node: 1\n")
    clients = [Witness(cluster, node.start().number) for node in cluster.nodes]
    began = wait_together(clients)
    set_quorum(cluster, SECTION)
    one.run("corosync-cfgtool", "-R")
    shows(one, "the witness does not answer")
    checks.that("two_node stays in cmap for sbd", "= 0" in one.run("corosync-cmapctl", "-g", "quorum.two_node").stdout)
    set_quorum(cluster, "two_node: 1\n" + SECTION.replace("}", "prefer: 2\n}"))
    one.run("corosync-cfgtool", "-R")
    file, key = Path(one.config).read_text(), one.ctl("witness", "key").stdout.split()[1]
    Path(one.config).write_text(file.replace("cluster_name: ", "cluster_name: twin"))
    checks.that("a cluster of another name has another key", one.ctl("witness", "key").stdout.split()[1] != key)
    Path(one.config).write_text(file)
    voter = OutsideVoter(cluster)
    for node in cluster.nodes:
        shows(node, "votes for this part")
    said = one.run("corosync-cmapctl", "-g", "quorum.two_node").stdout + one.run("corosync-quorumtool", "-s").stdout
    checks.that("Corosync's tools show it, and no two_node", "= 0" in said and "Witness" in said and "Total votes:      3" in said, said)
    status = Path(f"/proc/{voter.process.pid}/status").read_text()
    checks.that("the witness has no privilege", "Uid:\t0\t" not in status and "CapEff:\t0000000000000000" in status, status)

    checks.that("it ends at SIGTERM", voter.stop() == 0)
    shows(two, "does NOT answer")
    next(voter.directory.glob("*.ring")).write_text("rubbish")
    (voter.directory / "other.key").write_text("other " + "0" * len(key))
    (voter.directory / "other.ring").mkdir()
    voter.start()
    wait_for("the ring on its new disk", lambda: "nodes 1 2" in voter.listed(), 30, voter.listed)
    checks.steady("none of that has cost anything", not upsets(clients, began), upsets(clients, began))

    lose(cluster, [Loss(1, 2), Loss(2, 1)])
    wait_together(clients[1:])
    wait_not_quorate(clients[0])
    checks.steady("after a split the preferred node goes on", not upsets(clients[1:], began), clients[1].words)
    checks.that("the other tells why", "the witness" in " ".join(one.ctl("why").stdout.split()), one.ctl("why").stdout)
    lose(cluster, [])
    healed = wait_together(clients)
    tokens = [token_of(two)]

    two.kill()
    wait_together(clients[:1])
    checks.steady("after its death the other goes on", not upsets(clients[:1], healed), clients[0].words)
    checks.that("the node that was left out knew first", not overlaps(clients), overlaps(clients))
    tokens.append(token_of(one))

    one.kill()
    voter.stop()
    voter.start()
    behind = Witness(cluster, two.start().number)
    shows(two, "does not vote for this part")
    wait_for("the first notification of quorum", behind.read, 20)
    time.sleep(2 * T)
    checks.that("a node that may be behind waits", not any(word.quorate for word in behind.read()), behind.words)
    two.stop()
    wait_together([Witness(cluster, one.start().number)])
    tokens.append(token_of(one))
    checks.that("the last quorate node starts alone, and tokens rise", tokens == sorted(set(tokens)), tokens)

    one.stop()
    shows(two.start(), "does not vote for this part")
    checks.that("the way out is named", "corosync-quorumtool -e 1" in two.ctl("quorum").stdout, two.ctl("quorum").stdout)
    two.run("corosync-quorumtool", "-e", "1")
    shows(two, "votes for this part")
    checks.that("then the other node is the one behind", ": node 2\n" in voter.listed(), voter.listed())
checks.end()
