"""Nodes of Motet and Corosync in namespaces of their own, joined by a bridge: node n is 10.77.0.n. This needs root."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from typing import TYPE_CHECKING

from .build import BUILD, TOP, binary, corosync_libraries, need_namespaces
from .node import Node
from .processes import alive
from .verdict import Late

if TYPE_CHECKING:
    from .cluster import Cluster

SCRIPT = os.path.join(TOP, "tests/bench/cluster.sh")


def enclose() -> None:
    """Starts this program again in namespaces of its own, so that all its processes and mounts end with it, however it ends."""
    if os.environ.pop("MOTET_ENCLOSED", None) is None:
        need_namespaces()
        own = ["--net", "--mount", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
        # A shell is the first process there, as it collects those that have lost their parent.
        os.execvp("unshare", ["unshare", *own, "sh", "-c", 'MOTET_ENCLOSED=1 "$@"; exit $?', "-", sys.executable, "-B", *sys.argv])


def address(node: int, link: int = 0) -> str:
    """As the script gives them out with ip=4."""
    return f"fd00:77:{link}::{node}" if link % 2 else f"10.77.{link}.{node}"


class NamespaceNode(Node):
    """It has its own /etc/corosync, /run and /var/lib/motet, and sees only its own processes."""

    def __init__(self, network: Namespaces, number: int) -> None:
        super().__init__(network.cluster, number)
        self.network = network
        self.config, self.log_path, self.run_dir = self.file("etc/corosync.conf"), self.file("log"), "/run/motet"
        self._entry: list[str] = []

    def file(self, name: str) -> str:
        """In the node's folder, whose `etc` the node sees as /etc/corosync."""
        return self.network.file(f"n{self.number}/{name}")

    def start(self) -> NamespaceNode:
        self.network.sh("start", self.number)
        return self

    def stop(self) -> None:
        self.network.sh("stop", self.number)

    def kill(self) -> None:
        self.network.sh("kill9", self.number)

    def daemon(self) -> int:
        with open(self.file("pid")) as file:
            return int(file.read())

    def init(self) -> int:
        """The first process of the node, with which all others end."""
        with open(self.file("init")) as file:
            return int(file.read())

    def running(self) -> bool:
        """False before its first start and after any end, even if another process has got its pid since."""
        try:
            daemon = self.daemon()
            return alive(daemon) and os.path.samefile(f"/proc/{daemon}/ns/pid", f"/proc/{self.init()}/ns/pid")
        except OSError:
            return False

    def control_socket(self) -> str:
        return f"/proc/{self.daemon()}/root{self.run_dir}/control.sock"

    def entry(self) -> list[str]:
        self._entry = self._entry or self.network.sh("entry", self.number).splitlines()
        return self._entry

    def env(self) -> dict[str, str]:
        return self.network.env

    def become(self, kind: str) -> None:
        """Chooses what runs here from the next start on; configuration, key and namespaces stay."""
        kinds = self.cluster.kinds = self.cluster.kinds[: self.number - 1] + kind + self.cluster.kinds[self.number :]
        self._entry = []
        with open(self.network.file("vars")) as file:
            lines = file.readlines()
        with open(self.network.file("vars"), "w") as file:
            file.writelines(f'declare -g OPT_kinds="{kinds}"\n' if " OPT_kinds=" in line else line for line in lines)

    def cable(self, plugged: bool) -> None:
        """At the bridge, so that the node keeps its carrier and notices only silence."""
        self.network.on_bridge("ip", "link", "set", f"h{self.number}", *(["master", "br0"] if plugged else ["nomaster"]))


class Namespaces:
    """The network of a Cluster in namespaces. `options` are those of tests/bench/cluster.sh and its engines; knet encrypts unless they
    say otherwise. After `lifetime` seconds the nodes end by themselves, also if the test was killed."""

    def __init__(
        self, cluster: Cluster, transport: str, lifetime: int = 1200, ready_seconds: int = 30, start: bool = True, **options: object
    ) -> None:
        self.cluster, self.lifetime = cluster, lifetime
        self.id = f"t{os.getpid()}-{id(self) & 0xFFFF}"
        if transport == "both":
            transport, options = "knet", {"transport_next": "udps", **options}
        crypto = "aes256/sha256" if transport == "knet" else "none"
        self.options = {"kinds": cluster.kinds, "transport": transport, "crypto": crypto, "start": "yes" if start else "no", **options}
        self.env = dict(os.environ, MOTET_BUILD=BUILD, BENCH_STATE=cluster.file("state"), CPGLOAD=binary("tests/bench/cpgload"))
        self.env.update(BENCH_LIFETIME=str(lifetime), READY_WAIT=str(ready_seconds))
        if "c" in cluster.kinds and (libraries := corosync_libraries()):
            # The test clients' run path is the folder into which Motet's libraries are installed, so they would load those if they are
            # there. This variable comes first; on Motet's nodes the script replaces it by the build tree.
            self.env["LD_LIBRARY_PATH"] = ":".join(filter(None, (libraries, os.environ.get("LD_LIBRARY_PATH"))))
        self.nodes = [NamespaceNode(self, n) for n in range(1, cluster.n + 1)]

    def file(self, name: str) -> str:
        """In the folder where the script keeps its state."""
        return os.path.join(self.env["BENCH_STATE"], self.id, name)

    def sh(self, command: str, *args: object, timeout: float = 60, check: bool = True) -> str:
        done = subprocess.run([SCRIPT, command, self.id, *map(str, args)], env=self.env, capture_output=True, text=True, timeout=timeout)
        if check and done.returncode != 0:
            said = f"{command} {args}: {done.stderr.strip()[-600:]}"
            raise Late(said, float(self.env["READY_WAIT"])) if re.search(r"node \d+ not ready", done.stderr) else RuntimeError(said)
        return done.stdout

    def up(self) -> None:
        self.sh("up", "mixed", self.cluster.n, *(f"{name}={value}" for name, value in self.options.items()), timeout=90)

    def down(self) -> None:
        self.sh("down", check=False)

    def bridge_entry(self) -> list[str]:
        """The words before a command that run it in the network namespace of the bridge `br0`, which is no node."""
        with open(self.file("hub")) as file:
            return ["nsenter", "-t", file.read().strip(), "-n"]

    def on_bridge(self, *command: object) -> None:
        subprocess.run([*self.bridge_entry(), *map(str, command)], check=True, timeout=30)
