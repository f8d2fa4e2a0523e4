#!/usr/bin/env python3
"""A path that drops large packets without a word: the ring forms with small ones, everything arrives, and the log says so."""

import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, load, need_namespaces, wait_for
from harness.traffic import check_complete, check_order

PATH_MTU = 1200


def main() -> None:
    checks = Checks()
    with Cluster("mm", transport="knet", crypto="aes256/sha256", log="file") as cluster:
        # The nodes' interfaces take 1500 bytes, the port of the switch between them less.
        for node in (1, 2):
            cluster.sh("stop", node)
        for port, mtu in (("h2", PATH_MTU), ("br0", 1500)):
            cluster.network.on_bridge("ip", "link", "set", port, "mtu", mtu)
        for node in (1, 2):
            cluster.sh("start", node)
        checks.that("the ring forms", cluster.wait_members(2, (1, 2), 30), cluster.log_tails())
        # The first limit, 1280 bytes, is still too large. Only long messages show that, once libknet has taken it up.
        members = load(cluster, "small", 12)
        said = "packets of 576 bytes are used"
        wait_for("the size in the log", lambda: said in cluster.log(1) + cluster.log(2), 30)
        done = [member.finish() for member in members]
        check_order(checks, "messages", done)
        check_complete(checks, "messages", done)
    checks.end()


if __name__ == "__main__":
    need_namespaces()
    main()
