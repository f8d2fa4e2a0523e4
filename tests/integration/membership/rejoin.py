#!/usr/bin/env python3
"""A node that is killed under load is given up, and is a member again after its start. The others lose no message."""

import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, check_traffic, load

checks = Checks()
with Cluster(3) as cluster:
    members = load(cluster, "rejoin", seconds=120, on=(1, 2))

    cluster.node(3).kill()
    cluster.wait_members(2, on=(1, 2))
    cluster.node(3).start()
    cluster.wait_members(3)

    check_traffic(checks, "kill and rejoin", [member.finish(stop=True) for member in members])
    exits = cluster.node(1).events(kind="exit")
    checks.that("no process of node 1 has ended", not exits, exits)
checks.end()
