"""Motet nodes on 127.0.0.x, as children of the test and each with directories of its own. This needs no privileges."""

from __future__ import annotations

import contextlib
import os
import signal
import socket
import subprocess
from collections.abc import Sequence
from typing import TYPE_CHECKING

from . import verdict
from .build import BUILD, LIBRARIES, binary
from .node import Node
from .processes import signal_all, tree

if TYPE_CHECKING:
    from .cluster import Cluster

CRASH_SIGNALS = (signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGABRT, signal.SIGSYS)


def free_port(addresses: Sequence[str]) -> int:
    """A UDP port that is free on all the addresses, with the one below it; tests that run at the same time look in different places."""
    for n in range(1200):
        port = 20005 + (os.getpid() + n) * 10 % 12000
        with contextlib.ExitStack() as held:
            try:
                for address in addresses:
                    for p in (port, port - 1):
                        held.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM)).bind((address, p))
                return port
            except OSError:
                continue
    raise RuntimeError(f"no free UDP port between 20000 and 32000 on {addresses}")


def config_text(addresses: Sequence[str], port: int, transport: str = "udps", token: int = 1000, extra: str = "") -> str:
    """A motet.yaml. An encrypted transport finds its key in the file `authkey` beside it."""
    lines = [] if transport in ("udps", "knet") else ["allow_unencrypted: yes"]
    lines += ["totem:", "  version: 2", "  cluster_name: loopback", f"  transport: {transport}", f"  token: {token}"]
    lines += ["  crypto_cipher: aes256", "  crypto_hash: sha256"] if transport == "knet" else []
    lines += ["  interface:", "    - linknumber: 0", f"      mcastport: {port}", "nodelist:"]
    for i, address in enumerate(addresses, 1):
        lines += [f"  - nodeid: {i}", f"    name: node{i}", f"    ring0_addr: {address}"]
    return "\n".join(lines) + "\n" + extra


class LoopbackNode(Node):
    """`before`: words before the commands of the daemon and its clients, such as setpriv. `options`: more arguments of motet."""

    def __init__(self, cluster: Cluster, number: int, config: str, before: Sequence[str], options: Sequence[str]) -> None:
        super().__init__(cluster, number)
        self.config, self.before, self.options = config, list(before), list(options)
        self.run_dir, self.state_dir = cluster.file(f"run{number}"), cluster.file(f"state{number}")
        self.log_path = cluster.file(f"node{number}.log")
        self.program = ""  # in the place of the built one
        self.process: subprocess.Popen[bytes] | None = None

    def command(self, *more: str) -> list[str]:
        places = ["--config", self.config, "--runtime-dir", self.run_dir, "--state-dir", self.state_dir]
        return [*self.before, self.program or binary("motet"), *places, "--node", str(self.number), *self.options, *more]

    def start(self) -> LoopbackNode:
        os.makedirs(self.state_dir, exist_ok=True)
        with open(self.log_path, "a") as log:
            command = self.command("--foreground")
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        return self

    def stop(self, seconds: float = 30) -> int:
        assert self.process is not None
        self.process.send_signal(signal.SIGTERM)
        return self.process.wait(timeout=seconds)

    def kill(self) -> None:
        if self.process is not None and self.process.poll() is None:
            signal_all(tree(self.process.pid), signal.SIGKILL)
            self.process.wait()

    def daemon(self) -> int:
        assert self.process is not None
        return self.process.pid  # what stands before the command has become the supervisor

    def running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def control_socket(self) -> str:
        return f"{self.run_dir}/control.sock"

    def entry(self) -> list[str]:
        return self.before

    def env(self) -> dict[str, str]:
        return dict(os.environ, MOTET_RUNTIME_DIR=self.run_dir, LD_LIBRARY_PATH=f"{LIBRARIES}:{BUILD}/libs/worker/.libs")


class Loopback:
    """The network of a Cluster on loopback. All nodes read one file, to which `extra` is added."""

    def __init__(
        self,
        cluster: Cluster,
        transport: str,
        start: bool = True,
        token: int = 1000,
        extra: str = "",
        before: Sequence[str] = (),
        options: Sequence[str] = (),
        ctl_options: Sequence[str] = (),
    ) -> None:
        self.cluster, self.starts = cluster, start
        self.addresses = [f"127.0.0.{n}" for n in range(1, cluster.n + 1)]
        self.port = free_port(self.addresses)
        self.key = cluster.file("authkey")
        with open(os.open(self.key, os.O_WRONLY | os.O_CREAT, 0o400), "wb") as file:
            file.write(os.urandom(256))
        config = cluster.write("motet.yaml", config_text(self.addresses, self.port, transport, token, extra))
        self.nodes = [LoopbackNode(cluster, n, config, before, options) for n in range(1, cluster.n + 1)]
        for node in self.nodes:
            node.ctl_options = list(ctl_options)

    def up(self) -> None:
        verdict.invariants.append(("no supervisor crashes", self._crashed))
        if self.starts:
            for node in self.nodes:
                node.start()
            for node in self.nodes:
                node.wait_members(len(self.nodes), 30)

    def down(self) -> None:
        for node in self.nodes:
            node.kill()

    def give_to(self, uid: int, gid: int) -> None:
        """For nodes that `before` makes run as another user."""
        for node in self.nodes:
            os.makedirs(node.state_dir, exist_ok=True)
        for path in (self.cluster.dir, self.key, *(node.state_dir for node in self.nodes)):
            os.chown(path, uid, gid)

    def _crashed(self) -> list[str]:
        ended = {node.number: -(node.process.poll() or 0) for node in self.nodes if node.process}
        return [f"node {number}: signal {cause}" for number, cause in ended.items() if cause in CRASH_SIGNALS]
