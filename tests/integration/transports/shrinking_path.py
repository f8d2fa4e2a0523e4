#!/usr/bin/env python3
"""Over knet, a path that begins to drop large packets while libknet measures it: frames go on in small ones."""
from __future__ import annotations

import json
import re
import shutil
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, check_traffic, load, need_namespaces, wait_for


def measure_every_second(cluster: Cluster) -> None:
    for node in cluster.nodes:
        with open(node.config) as file:
            text = file.read()
        with open(node.config, "w") as file:
            file.write(text.replace("totem {", "totem {\n  knet_pmtud_interval: 1", 1))
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    if done.returncode != 0:
        raise RuntimeError(done.stdout + done.stderr)
    wait_for("a measured path", lambda: all(link["mtu"] > 1300 for node in cluster.nodes for link in node.links().values()), 20)


def dropped(cluster: Cluster) -> int:
    """Packets of node 2 that the switch has not taken."""
    return json.loads(cluster.must(2, "ip", "-json", "-statistics", "link", "show", "eth0"))[0]["stats64"]["tx"]["dropped"]


def shrink(cluster: Cluster) -> None:
    """The port of the switch, so that no node is told. In an idle ring only a measurement sends large packets."""
    before = dropped(cluster)
    for port, mtu in (("h2", 1300), ("br0", 1500)):
        cluster.network.on_bridge("ip", "link", "set", port, "mtu", mtu)
    wait_for("a measurement that gets no answer", lambda: dropped(cluster) > before, 20)


def while_idle(checks: Checks) -> None:
    with Cluster("mm", transport="knet", ping="500/10000") as cluster:
        measure_every_second(cluster)
        checks.watch()
        ring = cluster.node(1).ring()
        shrink(cluster)
        members = load(cluster, "long", 60)
        wait_for("the limit in force", lambda: any(link["mtu"] < 1300 for node in cluster.nodes for link in node.links().values()), 20)
        check_traffic(checks, "while idle", [member.finish(stop=True) for member in members])
        checks.steady("while idle: the ring is the same", cluster.node(1).ring() == ring, cluster.log_tails())


def buffers(cluster: Cluster) -> list[str]:
    return re.findall(r"\b[rt]b\d+", cluster.must(1, "ss", "--udp", "--all", "--memory"))


def failed_measurement(checks: Checks) -> None:
    """libknet wants a measurement that succeeds before it uses the link again, and under a limit it makes none."""
    with Cluster("mm", transport="knet", crypto="none", token=1000) as cluster:
        measure_every_second(cluster)
        before = buffers(cluster)
        cluster.must(1, "nft", "table inet small { chain out { type filter hook output priority 0; udp length > 300 drop; }; }")
        cluster.node(1).wait_log("bytes are used for a while", 30)
        cluster.must(1, "nft", "delete table inet small")
        cluster.wait_members(2, seconds=20)
        check_traffic(checks, "after a failed measurement", [member.finish() for member in load(cluster, "again", 1)])
        checks.that("the link's new socket gets the old one's buffers", wait_for("buffers", lambda: buffers(cluster) == before, 10))


def main() -> None:
    need_namespaces()
    checks = Checks()
    while_idle(checks)
    if shutil.which("nft") is None:
        print("skip - a failed measurement: nft is not installed")
    else:
        failed_measurement(checks)
    checks.end()


if __name__ == "__main__":
    main()
