#!/usr/bin/env python3
"""Each reason for a lack of quorum on real nodes, in the same words wherever it is shown. And two cases that must give none."""

import os
import pathlib
import signal
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, wait_for
from harness.cluster import freeze
from harness.outside_voter import set_quorum
from harness.quorum import cut
from harness.reasons import REASONS
from harness.witness import Witness, wait_together

checks = Checks()
shown = set()
T = 2.2


def shows(node, name, nodes):
    sentence, remedy = REASONS[name]
    sentence = sentence.replace("NODES", nodes)

    def says():
        report = node.report("quorum")
        return report.get("reason_name") == name and report["why"].startswith(sentence) and report["change"].startswith(remedy)

    wait_for(f"{name} on node {node.number}", says, 40, lambda: node.report("quorum"))
    text = node.ctl("quorum").stdout
    advised = remedy in text or "it goes on by itself" in text  # a wait of the ring takes the place of the remedy
    checks.that(f"motetctl quorum names {name}", name in text and sentence in text and advised, text)
    checks.that(f"motetctl why names {name}", f"[{name}]" in node.ctl("why").stdout, node.ctl("why").stdout)
    checks.that(f"a metric names {name}", f'value="{name}"' in node.ctl("metrics").stdout)
    checks.that(f"the log names {name}", node.wait_log(f"[{name}]"))
    shown.add(name)


def start(cluster, options):
    set_quorum(cluster, options)
    clients = [Witness(cluster, node.start().number) for node in cluster.nodes]
    wait_together(clients)
    cluster.wait_leases()
    return clients


def edit(node, old, new):
    config = pathlib.Path(node.config)
    assert old in config.read_text(), old
    config.write_text(config.read_text().replace(old, new))


def three_nodes():
    with Cluster("mmm", "udps", token=1000, start=False) as cluster:
        one, two, three = cluster.nodes
        cut(cluster, 1, 3)
        set_quorum(cluster, "")
        wait_together([Witness(cluster, node.start().number) for node in (one, two)])
        shows(three.start(), "bad-link", "node 1")
        three.stop()
        # A ring that waits for a worker is not counted, so the lapse stands until then.
        hung = one.pids()["motet-cpg"]
        freeze(hung)
        two.kill()
        shows(one, "leases-ended", "node 2")
        os.kill(hung, signal.SIGCONT)
        shows(one, "too-few-votes", "nodes 2 and 3")


def pair():
    with Cluster("mm", "udps", token=1000, start=False) as cluster:
        one, two = cluster.nodes
        for node in cluster.nodes:
            edit(node, "totem {", "totem {\nconfig_version: 1")
        clients = start(cluster, "auto_tie_breaker: 1\n")
        two.stop()
        wait_together(clients[:1])
        edit(one, "config_version: 1", "config_version: 2")
        checks.that("the survivor reloads", one.run("corosync-cfgtool", "-R").returncode == 0)
        for _ in range(8):
            told = len(two.log())
            cluster.sh("start", 2, check=False)
            two.wait_log("stopping: the configuration of this node is version 1", since=told)
            wait_for("the outdated node to stop", lambda: not two.running(), 30)
            wait_together(clients[:1], 10)
        checks.that("an outdated node that comes and goes costs no quorum", "not quorate" not in one.log())

        edit(two, "config_version: 1", "config_version: 2")
        wait_together([clients[0], Witness(cluster, two.start().number)])
        one.stop()
        shows(two, "tie-lost", "node 1")
        two.stop()
        set_quorum(cluster, "device {\nmodel: net\nvotes: 1\n}\n")
        shows(two.start(), "no-arbiter-vote", "node 1")
        two.stop()
        set_quorum(cluster, "two_node: 1\n")
        shows(two.start(), "waits-for-all", "node 1")


def survivor():
    with Cluster("mm", "udps", token=1000, start=False) as cluster:
        one, two = cluster.nodes
        clients = start(cluster, "two_node: 1\n")
        two.stop()
        wait_together(clients[:1])
        pids = one.pids()
        one.pause()
        time.sleep(T * 1.5)
        os.kill(pids["motet-quorum"], signal.SIGCONT)  # it wins the race
        time.sleep(0.1)
        one.resume()
        wait_together(clients[:1])
        checks.that("a paused survivor under two_node keeps quorum", "not quorate" not in one.log())
        freeze(pids["motet-membership"])
        one.wait_log("[no-ring]")
        checks.that("a hung membership ends it", REASONS["no-ring"][0].replace("NODES", "node 1") in one.log())
        shown.add("no-ring")
        os.kill(pids["motet-membership"], signal.SIGCONT)


def files_differ():
    with Cluster("mm", "udps", token=1000, start=False) as cluster:
        one, two = cluster.nodes
        set_quorum(cluster, "")
        for node in cluster.nodes:
            edit(node, f"nodeid: {node.number}", f"nodeid: {node.number}\nquorum_votes: 3")
        # Node 2 must not be quorate when they meet. Otherwise its file alone may bind, if node 1 hears of it first.
        edit(two, "corosync_votequorum", "corosync_votequorum\nwait_for_all: 1")
        wait_together([Witness(cluster, one.start().number, ask=False)])
        two.start()
        cluster.wait_members(2)
        wait_for("the files to be compared", lambda: all(node.report("quorum")["troubles"] for node in cluster.nodes), 30)
        one.stop()
        shows(two, "other-file", "node 1")


three_nodes()
pair()
survivor()
files_differ()
checks.that("each reason was produced", shown == set(REASONS), set(REASONS) - shown)
checks.end()
