#!/usr/bin/env python3
"""A reload that changes or removes a link is tried first. It is refused if a member would be cut off, and costs no ring and no message
otherwise. Link 1 has a bridge of its own, which the test takes nodes off."""

import re
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, wait_for
from harness.cases import side_by_side
from harness.traffic import check_traffic, drain, load, wait_flowing

LINK_0, LINK_1 = r"    ring0_addr: .*\n", r"    ring1_addr: .*\n"


def edit(cluster, old, new):
    for node in cluster.nodes:
        text, count = re.subn(old, new, Path(node.config).read_text())
        assert count, f"no {old} in {node.config}"
        Path(node.config).write_text(text)


def cable(cluster, node, plugged):
    cluster.network.on_bridge("ip", "link", "set", f"h{node}l1", *(["master", "br1"] if plugged else ["nomaster"]))


def firewall(cluster, node, rule):
    cluster.must(node, "nft", f"flush ruleset; table inet t {{ chain i {{ type filter hook input priority -400; {rule}; }}; }}")


def troubles(node):
    return "\n".join(node.report("health")["health"]["troubles"])


def refused(checks, cluster, what, said):
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that(f"{cluster.transport}: {what} is refused", done.returncode == 7 and re.search(said, done.stderr), done)


def done(checks, cluster, what):
    reload = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that(f"{cluster.transport}: {what}", reload.returncode == 0 and "Warning" not in reload.stderr, (reload, cluster.log_tails()))


def moves(checks, cluster):
    """One link, from 10.77.0.N to 10.78.0.N on the other bridge."""
    for node in cluster.nodes:
        cluster.must(node.number, "ip", "addr", "add", f"10.78.0.{node.number}/24", "dev", "eth1")
    if cluster.transport != "udpu":
        edit(cluster, LINK_1, "")
        done(checks, cluster, "one of two links goes")
    cable(cluster, 3, False)
    edit(cluster, r"10\.77\.0\.", "10.78.0.")
    said = r"node (3 would not reach node .|. would not reach node 3) .*10.78.0.. port 5405"
    refused(checks, cluster, "a network that lacks a node", said)
    warned = wait_for("Health", lambda: all("restarts with it may be cut off" in troubles(node) for node in cluster.nodes), 30)
    checks.that("Health names the file that stays on the disk", warned)
    cable(cluster, 3, True)
    firewall(cluster, 2, "ip daddr 10.78.0.2 meta length > 1300 drop")
    refused(checks, cluster, "one that drops large packets", r"node 2 on link 0 at 10.78.0.2 port 5405 .* those of 14\d\d bytes do not")
    firewall(cluster, 2, "ip daddr 10.78.0.2 numgen inc mod 10 == 0 drop")
    done(checks, cluster, "one that loses a few is taken")
    firewall(cluster, 2, "accept")
    checks.that("and Health is content", wait_for("Health", lambda: "cut off" not in troubles(cluster.node(3)), 30))

    # The sockets of the other nodes stay, and are the transport's.
    cluster.must(3, "ip", "addr", "add", "10.78.0.33/24", "dev", "eth1")
    edit(cluster, r"10\.78\.0\.3\n", "10.78.0.33\n")
    firewall(cluster, 1, "ip saddr 10.78.0.33 drop")
    refused(checks, cluster, "one node's address that a firewall lacks", r"node (1 would not reach node 3|3 would not reach node 1)")
    firewall(cluster, 1, "accept")
    done(checks, cluster, "and taken when it has it")


def second_link(checks, cluster):
    edit(cluster, r"    ring0_addr: 10\.78\.0\.(\d)\d?\n", r"\g<0>    ring1_addr: 10.77.0.\1\n")
    cluster.node(2).cable(False)
    done(checks, cluster, "a link is added before it is cabled")
    files = [Path(node.config).read_text() for node in cluster.nodes]
    edit(cluster, LINK_0, "")
    refused(checks, cluster, "to keep only that link", r"on link 1 at 10.77.0.. port 5406 \(that link is down\)")
    for node, text in zip(cluster.nodes, files):
        Path(node.config).write_text(text)
    cluster.must(2, "ip", "addr", "add", "10.77.0.22/24", "dev", "eth0")
    edit(cluster, r"10\.77\.0\.2\n", "10.77.0.22\n")
    done(checks, cluster, "the dead link gets another address, though it stays dead")


def fixed_size():
    """Nothing measures the link that stays."""
    checks = Checks()
    with Cluster(3, "knet", namespaces=True, links=2, start=False) as cluster:
        edit(cluster, r"totem \{\n", "totem {\n  knet_mtu: 1400\n")
        for node in cluster.nodes:
            node.start()
        cluster.wait_members(3)
        firewall(cluster, 2, 'iifname "eth1" meta length > 1300 drop')
        edit(cluster, LINK_0, "")
        refused(checks, cluster, "with knet_mtu, leaving a link that drops large packets", r"on link 1 .*small packets pass")
        firewall(cluster, 2, "accept")
        done(checks, cluster, "and is done when they pass")
    checks.end()


def case(transport):
    checks = Checks()
    with Cluster(3, transport, namespaces=True, links=2, start=False) as cluster:
        for node in cluster.nodes:
            if transport == "udpu":
                Path(node.config).write_text(re.sub(LINK_1, "", Path(node.config).read_text()))
            node.start()
        cluster.wait_members(3)
        members = load(cluster, "load", 600)
        wait_flowing(members)
        moves(checks, cluster)
        if transport != "udpu":
            second_link(checks, cluster)
        wait_flowing(members)
        drain(members)
        check_traffic(checks, transport, [member.finish() for member in members])
        left = [event for node in cluster.nodes for event in node.events() if event.get("left")]
        checks.that(f"{transport}: no member is lost", not left, left)
    checks.end()


if __name__ == "__main__":
    if sys.argv[1:] == ["knet_mtu"]:
        fixed_size()
    elif len(sys.argv) > 1:
        case(sys.argv[1])
    else:
        sys.exit(side_by_side([["knet"], ["udps"], ["udpu"], ["knet_mtu"]], 4)[0])
