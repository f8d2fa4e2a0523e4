#!/usr/bin/env python3
"""Who tracks the clients in the statistics, as corosync-notifyd does, hears of one that is connected for a moment only."""

import subprocess
import sys

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, wait_for

checks = Checks()
with Cluster(1, **UNHURRIED) as cluster, open(cluster.file("told"), "w") as told:
    node = cluster.node(1)
    node.client("corosync-cmapctl", "-m", "stats", "-T", "stats.ipcs.", stdin=subprocess.PIPE, stdout=told)

    def heard(pid=None):
        with open(told.name) as file:
            return [line.split(">")[0] for line in file if "procname" in line and (pid is None or f".{pid}." in line)]

    wait_for("the tracker to hear of any client", lambda: node.members() and heard(), 30)
    short = node.client("corosync-cmapctl", "-g", "totem.token")
    short.wait(timeout=30)
    wait_for("its end to be told", lambda: "delete" in heard(short.pid), 30)
    checks.that("it comes once and goes once", heard(short.pid) == ["create", "delete"], heard(short.pid))
    shown = node.run("corosync-cmapctl", "-m", "stats", "stats.ipcs.").stdout
    checks.that("and is not among the clients afterwards", "procname" in shown and f".{short.pid}." not in shown, shown)
checks.end()
