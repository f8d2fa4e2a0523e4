"""Faults of a node's own adapter or routes, which it may see as errors of its sends. For nodes in namespaces."""

from __future__ import annotations

from .cluster import Cluster
from .namespaces import address

# The commands that cause and end each, on link 0. A hung adapter keeps its carrier, and has a queue as deep as that of fq_codel.
FAULTS = {
    "hangs": ("tc qdisc add dev eth0 root tbf rate 8bit burst 2000 limit 32000000", "tc qdisc del dev eth0 root"),
    "drops": ("tc qdisc add dev eth0 root pfifo limit 0", "tc qdisc del dev eth0 root"),
    "is down": ("ip link set eth0 down", "ip link set eth0 up"),
    "has no address": ("ip address del {own}/24 dev eth0", "ip address add {own}/24 dev eth0"),
    "has no route to one peer": ("ip route add unreachable {peer}", "ip route del unreachable {peer}"),
}


def set_fault(cluster: Cluster, node: int, fault: str, on: bool) -> None:
    command = FAULTS[fault][0 if on else 1].format(own=address(node), peer=address(2 if node == 1 else 1))
    cluster.must(node, *command.split())
