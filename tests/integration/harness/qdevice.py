"""The distribution's corosync-qnetd and corosync-qdevice beside a cluster in namespaces."""

from __future__ import annotations

import signal
import subprocess

from . import verdict
from .cluster import Cluster
from .quorum import tool


def start_arbiter(cluster: Cluster) -> None:
    """corosync-qnetd at 10.77.0.200 on the bridge that joins the nodes, in a mount namespace of its own."""
    cluster.network.on_bridge("ip", "addr", "add", "10.77.0.200/24", "dev", "br0")
    script = "mount -t tmpfs tmpfs /run && mkdir -p /run/corosync-qnetd && exec corosync-qnetd -f -s off -m 0"
    command = [*cluster.network.bridge_entry(), "unshare", "-m", "sh", "-c", script]
    arbiter = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    cluster.clients.append(arbiter)
    # Release 3.0.3 crashes when, with ffsplit, one device leaves while another is half connected: wait for voting() on every node first.
    verdict.invariants.append(("corosync-qnetd does not crash", lambda: ["SIGSEGV"] if arbiter.poll() == -signal.SIGSEGV else []))


def start_device(cluster: Cluster, node: int) -> subprocess.Popen[str]:
    """It logs to the cluster's file qdevice-NODE."""
    with open(cluster.file(f"qdevice-{node}"), "w") as log:
        script = "mkdir -p /run/corosync-qdevice && exec corosync-qdevice -f"
        return cluster.node(node).client("/bin/sh", "-c", script, stdout=log, stderr=subprocess.STDOUT)


def voting(cluster: Cluster, node: int) -> bool:
    """Whether the node's own device votes. The table has a line for every member."""
    return any("A,V" in line and "(local)" in line for line in tool(cluster, node, "-p").stdout.splitlines())
