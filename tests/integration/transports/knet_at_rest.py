#!/usr/bin/env python3
"""Over knet, heartbeats replace most pings to a Motet node, and a node takes the faster library for its cryptography."""
import os
import platform
import re
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, has_corosync, wait_for


def main():
    checks = Checks()
    os.environ["NSS_DISABLE_HW_SHA"] = "1"
    with Cluster("mmc" if has_corosync() else "mmm", transport="knet", token_coefficient=0) as cluster:
        node = cluster.node(1)
        library = "openssl" if platform.machine() == "x86_64" else "nss"
        checks.that(f"without SHA instructions the ring forms with {library}", node.wait_log(f"uses the library {library}"))

        def pings_during_heartbeats():
            """To nodes 2 and 3, during about five intervals of the configured pings."""
            before = node.links()
            wait_for("frames", lambda: node.links()[2, 0]["rx_data_packets"] >= before[2, 0]["rx_data_packets"] + 14, 30)
            return [node.links()[peer, 0]["tx_ping_packets"] - before[peer, 0]["tx_ping_packets"] for peer in (2, 3)]

        wait_for("fewer pings", lambda: pings_during_heartbeats()[0] <= 2, 90)
        checks.watch()
        pings = pings_during_heartbeats()
        checks.steady("a Motet node goes on getting few pings", pings[0] <= 2, pings)
        if has_corosync():
            checks.steady("Corosync is pinged as configured", pings[1] > pings[0], pings)
        checks.steady("the saved pings are not shown as lost", node.links()[2, 0]["loss_permille"] == 0, node.links())
        logged = len(node.log())
        cluster.node(2).cable(False)
        report = re.compile(r"nothing heard of node 2 for (\d+) ms")
        wait_for("the report", lambda: report.search(node.log(), logged), 30)
        silence = int(report.search(node.log(), logged)[1])
        checks.steady("the silence of a cut link counts from the last heartbeat", silence < 3000, silence)
        cluster.node(2).cable(True)
        checks.that("the link comes back", wait_for("the link", lambda: node.links()[2, 0]["connected"], 30) and cluster.wait_members(3))
    checks.end()


if __name__ == "__main__":
    main()
