#!/usr/bin/env python3
"""Two Motet nodes have booted, and wait out the lease that the third may hold. Its start ends the wait, also if it runs Corosync."""

import sys

sys.path[0] += "/.."
from harness import Checks, Cluster
from harness.build import corosync_must_encrypt, skip

if corosync_must_encrypt():
    skip("this corosync has only knet, whose pings would be as slow as the token")
checks = Checks()
with Cluster("mmc", transport="udpu", token=120000, start=False) as cluster:
    cluster.node(1).start()
    cluster.node(2).start().wait_log("for node 3, which may still count the vote")
    cluster.node(3).start()
    checks.that("all three form a ring long before a token has passed", cluster.wait_members(3, seconds=40))
checks.end()
