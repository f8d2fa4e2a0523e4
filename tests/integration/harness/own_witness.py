"""A motet-witness on loopback addresses, beside a cluster that is there too."""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from pathlib import Path

from .build import binary
from .cluster import Cluster
from .node import Node


def name_witness(cluster: Cluster, host: str) -> None:
    """In the file of a cluster that has not started. The witness has the ring's port, at another address."""
    with open(cluster.config, "a") as file:
        file.write(f"quorum:\n  provider: corosync_votequorum\n  witness: {{host: {host}, port: {cluster.network.port}}}\n")


def has_vote(node: Node) -> bool:
    return bool(node.report("quorum").get("witness", {}).get("votes_for_us"))


class OwnWitness:
    def __init__(self, cluster: Cluster, name: str, command: Sequence[str] = (), directory: str = "") -> None:
        self.cluster, self.directory = cluster, Path(cluster.file(name))
        self.log = Path(cluster.file(name + ".log"))
        self.command = [*(command or [binary("motet-witness")]), "--directory", directory or str(self.directory)]
        self.process: subprocess.Popen[str] | None = None

    def add(self, line: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.command, "--add", "-"], input=line, text=True, capture_output=True, timeout=60, check=False)

    def listed(self) -> str:
        return subprocess.check_output([*self.command, "--list"], text=True, timeout=60)

    def start(self, address: str) -> None:
        """In the place of one that runs."""
        self.stop()
        place = ["--address", address, "--port", str(self.cluster.network.port)]
        with self.log.open("a") as log:
            self.process = subprocess.Popen([*self.command, *place], stderr=log, text=True)
        self.cluster.clients.append(self.process)

    def stop(self) -> None:
        if self.process:
            self.process.terminate()
            self.process.wait(30)
