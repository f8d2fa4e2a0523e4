#!/usr/bin/env python3
"""Five busy nodes relay their frames, give that up on a bad hop, and lose nothing when one of them dies. Only members get data."""
from __future__ import annotations

import shutil
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, check_traffic, has_knet, need_namespaces, skip, wait_for
from harness.losses import Loss, lose, single_packets
from harness.traffic import Member, wait_flowing

HOPS = {"lossy": Loss(2, 3, percent=20), "narrow": Loss(2, 3, longer_than=1300)}


def total(cluster: Cluster, counter: str) -> int:
    return sum(node.counters()[counter] for node in cluster.nodes if node.running())


def received(cluster: Cluster, node: int) -> int:
    """In bytes."""
    line = next(line for line in cluster.must(node, "cat", "/proc/net/dev").splitlines() if "eth0:" in line)
    return int(line.split(":")[1].split()[0])


def busy(cluster: Cluster) -> list[Member]:
    """Long messages are relayed however quiet the others are, and some are SAFE."""
    single_packets(cluster)
    cluster.wait_members(cluster.n)
    members = [Member(node, f"node {node.number}", 90, 60, big_every=20, safe_every=7, wait=False) for node in cluster.nodes]
    wait_flowing([member.wait_joined() for member in members])
    wait_for("relayed frames of all nodes", lambda: all(node.counters()["mcast_relayed"] for node in cluster.nodes), 30)
    return members


def bad_hop(checks: Checks, transport: str, hop: str) -> None:
    name = f"{transport}, a {hop} hop"
    with Cluster("mmmmm", transport=transport) as cluster:
        members = busy(cluster)
        checks.watch()
        ring, pauses = cluster.node(1).ring(), total(cluster, "relay_pauses")
        lose(cluster, [HOPS[hop]])

        def has_adapted() -> bool:
            """Whichever notices the narrow path first cures it."""
            fits = hop == "narrow" and 0 < cluster.node(2).links()[3, 0]["mtu"] < HOPS[hop].longer_than
            return fits or total(cluster, "relay_pauses") > pauses

        wait_for("the relay to give way, or smaller packets", has_adapted, 30)
        wait_flowing(members)
        check_traffic(checks, name, [member.finish(stop=True) for member in members])
        checks.steady(f"{name}: the ring is the same", cluster.node(1).ring() == ring, cluster.log_tails())


def death(checks: Checks, transport: str) -> None:
    with Cluster("mmmmm", transport=transport, token=1000) as cluster:
        members = busy(cluster)
        cluster.node(3).kill()
        cluster.wait_members(4, on=(1, 2, 4, 5))
        before = total(cluster, "mcast_relayed")
        wait_for("the relay in the new ring", lambda: total(cluster, "mcast_relayed") > before, 30)
        check_traffic(checks, f"{transport}, a death", [member.finish(stop=True) for member in members], gone=[members[2]])


def outsider(checks: Checks, transport: str) -> None:
    """Node 4 stays outside, and node 1 still has a good link to it."""
    with Cluster("mmmm", transport=transport, token=1000) as cluster:
        lose(cluster, [Loss(*pair) for other in (2, 3) for pair in ((4, other), (other, 4))])
        cluster.wait_members(3, on=(1, 2, 3))
        before = [received(cluster, node) for node in (2, 4)]
        Member(cluster.node(1), "node 1", 2, 200, big_every=2, linger=0.2).finish()
        member, other = (received(cluster, node) - earlier for node, earlier in zip((2, 4), before))
        checks.steady(f"{transport}: data goes to members only", other < member / 10, (member, other))


def main() -> None:
    need_namespaces()
    if shutil.which("nft") is None:
        skip("nft is not installed")
    checks = Checks()
    bad_hop(checks, "udps", "narrow")
    bad_hop(checks, "knet" if has_knet() else "udps", "lossy")
    death(checks, "udpu")
    for transport in ("udps", "udpu", *["knet"] * has_knet()):
        outsider(checks, transport)
    checks.end()


if __name__ == "__main__":
    main()
