#!/usr/bin/env python3
"""A path that drops large packets without a word: the ring forms with small ones, everything arrives, and the log names the size."""
import re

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
        done = [member.finish() for member in load(cluster, "small", 3)]
        check_order(checks, "messages", done)
        check_complete(checks, "messages", done)
        named = re.compile(r"drops packets above (\d+) bytes without a word")
        wait_for("the size in the log", lambda: named.search(cluster.log(1)) or named.search(cluster.log(2)), 30)
        sizes = [int(found.group(1)) for n in (1, 2) if (found := named.search(cluster.log(n)))]
        # A virtual port takes some bytes more than its MTU.
        checks.that("the log names the size", sizes and all(PATH_MTU - 40 <= size <= PATH_MTU + 20 for size in sizes), sizes)
    checks.end()


if __name__ == "__main__":
    need_namespaces()
    main()
