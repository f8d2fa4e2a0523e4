"""Packets that the network between nodes in namespaces loses. The bridges drop them, so no sender sees an error. This needs nft."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable
from dataclasses import dataclass

from .cluster import Cluster

KNET_PORT, UDPS_PORT = 5405, 5415  # of link 0, where a node speaks both
ARBITER = 0  # in the place of a node: the bridge's own address, at which harness.qdevice runs corosync-qnetd


@dataclass(frozen=True)
class Loss:
    """In one direction. Between nodes only UDP is lost: neighbour discovery would add its own delays to the end of a fault."""

    sender: int
    receiver: int
    percent: int = 100
    link: int = 0
    longer_than: int = 0  # bytes


def _port(node: int, link: int) -> str:
    return f"h{node}l{link}" if link else f"h{node}"


def _rule(loss: Loss) -> str:
    way_in, way_out = f"iifname {_port(loss.sender, loss.link)}", f"oifname {_port(loss.receiver, loss.link)}"
    if loss.receiver == ARBITER:
        words = f"input {way_in} meta l4proto tcp"
    elif loss.sender == ARBITER:
        words = f"output {way_out} meta l4proto tcp"
    else:
        words = f"forward {way_in} {way_out} meta l4proto udp"
    length = f" meta length > {loss.longer_than}" if loss.longer_than else ""
    chance = f" numgen random mod 100 < {loss.percent}" if loss.percent < 100 else ""
    return f"add rule bridge losses {words}{length}{chance} drop"


def lose(cluster: Cluster, losses: Iterable[Loss]) -> None:
    """From now on these and no others. All links change in one transaction."""
    lines = ["add table bridge losses", "flush table bridge losses"]
    lines += [f"add chain bridge losses {hook} {{ type filter hook {hook} priority 0; }}" for hook in ("input", "forward", "output")]
    script = "\n".join([*lines, *map(_rule, losses), ""])
    subprocess.run([*cluster.network.bridge_entry(), "nft", "-f", "-"], input=script, text=True, check=True, timeout=30)


def close_ports(cluster: Cluster, closed: Iterable[tuple[int, int]], links: int = 1, percent: int = 100) -> None:
    """From now on so many packets for these nodes are lost at these ports of link 0, and at the following ones on the other links. What
    they send passes. It is independent of lose()."""
    lines = ["add table bridge ports", "flush table bridge ports", "add chain bridge ports closed { type filter hook forward priority 1; }"]
    chance = f" numgen random mod 100 < {percent}" if percent < 100 else ""
    for node, port in closed:
        lines += [f"add rule bridge ports closed oifname {_port(node, link)} udp dport {port + link}{chance} drop" for link in range(links)]
    subprocess.run([*cluster.network.bridge_entry(), "nft", "-f", "-"], input="\n".join([*lines, ""]), text=True, check=True, timeout=30)


def single_packets(cluster: Cluster, links: int = 1) -> None:
    """A veth passes a batch of UDP segments on as one long packet, which a rule would judge and drop as a whole."""
    script = "".join(f"link set eth{link} gso_max_segs 1\n" for link in range(links))
    for node in cluster.nodes:
        subprocess.run([*node.entry(), "ip", "-batch", "-"], input=script, text=True, check=True, timeout=30)
