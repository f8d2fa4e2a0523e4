"""motet-witness beside a cluster in namespaces, on the bridge that joins the nodes."""

from __future__ import annotations

import subprocess
from pathlib import Path

from .build import binary
from .cluster import Cluster

ADDRESS = "10.77.0.200"
SECTION = f"witness {{\nhost: {ADDRESS}\n}}\n"


def set_quorum(cluster: Cluster, lines: str) -> None:
    """The section of every node's file; it is moved to the end."""
    for node in cluster.nodes:
        front, _, rest = Path(node.config).read_text().partition("quorum {")
        behind = "" if "# end" in rest else rest.partition("}")[2]
        Path(node.config).write_text(f"{front}{behind}\nquorum {{\nprovider: corosync_votequorum\n{lines}}}\n# end\n")


class OutsideVoter:
    """For a cluster whose first node runs, and has SECTION in its file."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.directory = cluster, Path(cluster.file("motet-witness"))
        self.command = [binary("motet-witness"), "--directory", str(self.directory)]
        # A bridge takes the lowest address of its ports, and would change it when that node goes.
        cluster.network.on_bridge("ip", "link", "set", "br0", "address", "02:00:00:00:00:c8")
        cluster.network.on_bridge("ip", "addr", "add", f"{ADDRESS}/24", "dev", "br0")
        subprocess.run([*self.command, "--add", "-"], input=cluster.node(1).ctl("witness", "key").stdout, text=True, check=True, timeout=30)
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen([*self.cluster.network.bridge_entry(), *self.command], text=True)
        self.cluster.clients.append(self.process)

    def stop(self) -> int:
        self.process.terminate()
        return self.process.wait(30)

    def listed(self) -> str:
        return subprocess.check_output([*self.command, "--list"], text=True, timeout=30)
