#!/usr/bin/env python3
"""A reload leaves no trap for a later restart. Keys that wait for one work in a ring with both values, or the reload is refused with steps
that work. tests/unit/reader/restart_keys_test.cpp judges each of these keys."""

import shutil
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, Node, binary, check_traffic, has_knet, load, wait_flowing, wait_for
from harness.losses import UDPS_PORT, close_ports

QUORUM = "quorum:\n  provider: corosync_votequorum\n"
OF_QUORUM = "  wait_for_all: 1\n  auto_tie_breaker: 1\n  allow_downscale: 1\n  expected_votes_tracking: 1\n"


def with_totem(text: str, *lines: str) -> str:
    return text.replace("totem:\n", "totem:\n" + "".join(f"  {line}\n" for line in lines))


def works(checks: Checks, cluster: Cluster, name: str) -> None:
    cluster.wait_members(cluster.n)
    wait_for("quorum", lambda: all(node.report("quorum").get("quorate") for node in cluster.nodes), 30)
    members = load(cluster, "keys", 60, rate=300, linger=0.3)
    wait_flowing(members)
    check_traffic(checks, name, [member.finish(stop=True) for member in members])


def both_values(checks: Checks, cluster: Cluster, name: str, text: str, restarted: int) -> None:
    cluster.write("motet.yaml", text)
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that(f"{name}: the reload is accepted", done.returncode == 0 and "only after a restart" in done.stderr, done)
    checks.that(f"{name}: and does not say that nothing has changed", "nothing has changed" not in done.stderr, done)
    cluster.node(restarted).stop()
    cluster.node(restarted).start()
    works(checks, cluster, name)


def refused(checks: Checks, cluster: Cluster, old: str, new: str) -> None:
    one = cluster.node(1)
    cluster.write("motet.yaml", new)
    done = one.run("corosync-cfgtool", "-R")
    told = "totem.transport can change only at a restart" in done.stderr and "stop all nodes" in done.stderr
    checks.that("another transport is refused, with the steps", done.returncode == 7 and told, done)
    wait_for("Health to warn of the file", lambda: "file-refused" in cluster.node(2).report("health")["health"]["trouble_names"], 10)
    checks.that("config needs says that all have to stop", "all nodes have to stop" in one.ctl("config", "needs").stdout)
    cluster.write("motet.yaml", old)
    checks.that("the old file is taken", one.run("corosync-cfgtool", "-R").returncode == 0)
    cluster.write("motet.yaml", new)
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        node.start()
    works(checks, cluster, "after a stop of all")


def rrp_mode(checks: Checks, cluster: Cluster) -> None:
    """dlm_controld chooses its protocol by what it reads at its start, so all nodes must show one value."""

    def shown() -> list[bool]:
        return ["passive" in node.run("corosync-cmapctl", "-g", "totem.rrp_mode").stdout for node in cluster.nodes]

    def dlm_runs() -> bool:
        return "dlm_controld" in cluster.node(2).run("corosync-cmapctl", "-m", "stats", "stats.ipcs.").stdout

    Path(cluster.file("dlm_controld")).symlink_to(binary("corosync-cmapctl"))
    dlm = cluster.node(2).client(cluster.file("dlm_controld"), "-t", "dlm.", stdin=subprocess.PIPE)
    wait_for("dlm_controld to connect", dlm_runs, 30)
    cluster.write("motet.yaml", with_totem(Path(cluster.config).read_text(), "rrp_mode: passive"))
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that("rrp_mode stays while DLM runs", "node 2: totem.rrp_mode cannot change" in done.stderr and not any(shown()), done)
    dlm.kill()
    wait_for("dlm_controld to go", lambda: not dlm_runs(), 30)
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that("and otherwise changes on all nodes at once", done.returncode == 0 and all(shown()), (done, shown()))


def wait_link(node: Node, peer: int, transport: str, up: bool) -> None:
    key = f"stats.knet.node{peer}.link0.connected_{transport}"
    wait_for(f"{key} to be {up:d}", lambda: f"= {up:d}" in node.run("corosync-cmapctl", "-m", "stats", key).stdout, 30)


def last_transport(checks: Checks) -> None:
    """Only udps reaches the peer, so a restart without it would cut the node off."""
    with Cluster("mm", transport="both") as cluster:
        cluster.wait_members(2)
        # The ring forms over udps alone. A knet that is down at that time may have come up before its port is closed.
        wait_link(cluster.node(1), 2, "knet", up=True)
        cluster.must(2, "nft", "table inet t { chain in { type filter hook input priority 0; udp dport 5405 drop; }; }")
        wait_link(cluster.node(1), 2, "knet", up=False)
        for node in cluster.nodes:
            path = Path(node.config)
            path.write_text("".join(line for line in path.read_text().splitlines(True) if "transport_next" not in line))
        done = cluster.node(1).run("corosync-cfgtool", "-R")
        checks.that("the only transport that works is not dropped", done.returncode != 0 and "knet does not reach" in done.stderr, done)


def stopped_node(checks: Checks) -> None:
    """Only knet reaches node 3, and does not notice its stop before the test ends."""
    with Cluster("mmm", transport="both", start=False) as cluster:
        close_ports(cluster, [(3, UDPS_PORT)])
        link = "interface {\nlinknumber: 0\nknet_ping_interval: 100\nknet_ping_timeout: 60000\n"
        paths = [Path(node.config) for node in cluster.nodes]
        for node, path in zip(cluster.nodes, paths):
            path.write_text(path.read_text().replace("totem {\n", f"totem {{\n{link}}}\n"))
            node.start()
        cluster.wait_members(3)
        one, two, three = cluster.nodes
        wait_link(one, 2, "udps", up=True)
        wait_link(two, 1, "udps", up=True)
        for path in paths:
            text = path.read_text().replace("transport_next: udps", "").replace("transport: knet", "transport: udps")
            path.write_text(text.replace(link, f"{link}mcastport: {UDPS_PORT}\n"))
        done = one.run("corosync-cfgtool", "-R")
        told = all(words in done.stderr for words in ("udps does not reach", "node 3", "reload again")) and "stop all" not in done.stderr
        checks.that("a member without udps holds the move up, and is named", done.returncode != 0 and told, done)
        three.stop()
        cluster.wait_members(2, on=(1, 2))
        done = one.run("corosync-cfgtool", "-R")
        checks.that("a node that has stopped does not", done.returncode == 0, done)


def main() -> None:
    checks = Checks()
    with Cluster(3, "udpu", extra=QUORUM) as cluster:
        rrp_mode(checks, cluster)
        text = with_totem(Path(cluster.config).read_text(), "netmtu: 9000", "ip_dscp: 46") + OF_QUORUM
        both_values(checks, cluster, "udpu", text, 3)
        refused(checks, cluster, text, text.replace("transport: udpu", "transport: udps"))
    if has_knet():
        with Cluster(3, "knet", extra=QUORUM) as cluster:
            text = Path(cluster.config).read_text()
            both_values(checks, cluster, "zstd", with_totem(text, "knet_compression_model: zstd", "link_mode: active", "netmtu: 1500"), 3)
            level = with_totem(text, "knet_compression_model: zlib", "knet_compression_level: 99")
            both_values(checks, cluster, "a level that libknet refuses", level, 2)
            cluster.node(2).wait_log("frames are sent without compression: libknet refuses zlib at level 99")
        if shutil.which("nft"):
            last_transport(checks)
            stopped_node(checks)
    else:
        print("skip - the cases over knet: built without libknet")
    checks.end()


if __name__ == "__main__":
    main()
