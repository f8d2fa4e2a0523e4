#!/usr/bin/env python3
"""Three Motet nodes on this machine, to develop and test an application. Needs no privileges.

  playground.py [COMMAND...]

Starts the nodes, and runs COMMAND, or else your shell. When that ends, the nodes and their files go, and the exit status is its own.
NODE1, NODE2 and NODE3 are the values of MOTET_RUNTIME_DIR with which a client reaches each node. These commands are in its PATH:

  playground crash N    kills all processes of node N
  playground start N    starts node N again
  playground cut N      cuts node N off from the others
  playground mend       repairs the network

Each returns when the rings and their quorum have followed.
"""

from __future__ import annotations

import contextlib
import json
import os
import select
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

NODES = (1, 2, 3)
PORTS = range(25405, 26405, 10)
WAIT_MAX_S = 60  # for the rings to follow, and for a node to stop
HERE = Path(__file__).resolve().parent


def find_program(name: str, build: str | None = None) -> str:
    """In the build tree or the installation that this file belongs to, or else in PATH. That of an ordinary user lacks sbin."""
    prefix = HERE / "../../../.."
    folders = [build, HERE / "../..", prefix / "sbin", prefix / "bin", *os.get_exec_path(), "/usr/local/sbin", "/usr/sbin"]
    found = shutil.which(name, path=os.pathsep.join(str(folder) for folder in folders if folder))
    if found is None:
        raise RuntimeError(f"there is no program {name}; install Motet, or run `make` in its tree")
    return os.path.abspath(found)


def tree(pid: int) -> list[int]:
    """The process and all its descendants."""
    pids = [pid]
    with contextlib.suppress(OSError):
        for children in Path(f"/proc/{pid}/task").glob("*/children"):
            pids += [each for child in children.read_text().split() for each in tree(int(child))]
    return pids


def kill_tree(process: subprocess.Popen) -> int:
    """SIGKILL to the process and its descendants; returns how many they were."""
    victims = tree(process.pid) if process.poll() is None else []
    for pid in victims:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    process.wait()
    return len(victims)


class Switch:
    """Passes the nodes' datagrams on, so that one can be cut off without privileges. To the others node N is 127.0.1.N."""

    def __init__(self) -> None:
        self.cut: set[int] = set()
        self.sockets: dict[int, socket.socket] = {}
        self.port = next((port for port in PORTS if self.claim(port)), 0)
        if not self.port:
            raise RuntimeError(f"no UDP port from {PORTS[0]} to {PORTS[-1]} is free")
        threading.Thread(target=self.run, daemon=True).start()

    def claim(self, port: int) -> bool:
        """The port has to be free on the addresses of the nodes too."""
        with contextlib.suppress(OSError), contextlib.ExitStack() as opened:
            for node in NODES:
                self.sockets[node] = opened.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
                self.sockets[node].bind((f"127.0.1.{node}", port))
                self.sockets[node].setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
                with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as trial:
                    trial.bind((f"127.0.0.{node}", port))
            opened.pop_all()
            return True
        return False

    def run(self) -> None:
        targets = {each: node for node, each in self.sockets.items()}
        while True:
            for ready in select.select(targets, [], [])[0]:
                data, (address, _) = ready.recvfrom(65536)
                source = int(address.split(".")[3])
                if source in NODES and not self.cut & {source, targets[ready]}:
                    self.sockets[source].sendto(data, (f"127.0.0.{targets[ready]}", self.port))


class Playground:
    """The nodes, with their files in `folder`. None runs at first."""

    def __init__(self, folder: str, build: str | None = None) -> None:
        self.folder, self.build = Path(folder), build
        self.motet = find_program("motet", build)
        self.switch = Switch()
        self.daemons: dict[int, subprocess.Popen] = {}
        with open(os.open(self.folder / "authkey", os.O_WRONLY | os.O_CREAT, 0o400), "wb") as key:
            key.write(os.urandom(256))
        for own in NODES:
            lines = ["totem:", "  version: 2", "  cluster_name: playground", "  transport: udps", "  token: 1000", "  token_coefficient: 0"]
            lines += ["  interface:", f"    - {{linknumber: 0, mcastport: {self.switch.port}}}", "nodelist:"]
            lines += [f"  - {{nodeid: {node}, name: node{node}, ring0_addr: 127.0.{int(node != own)}.{node}}}" for node in NODES]
            lines += ["quorum:", "  provider: corosync_votequorum", ""]
            (self.folder / f"node{own}.yaml").write_text("\n".join(lines))

    def runtime_dir(self, node: int) -> str:
        return str(self.folder / f"run{node}")

    def running(self) -> list[int]:
        return sorted(node for node, daemon in self.daemons.items() if daemon.poll() is None)

    def start(self, node: int) -> None:
        if node in self.running():
            return
        state = self.folder / f"state{node}"
        state.mkdir(exist_ok=True)
        places = ["--config", str(self.folder / f"node{node}.yaml"), "--runtime-dir", self.runtime_dir(node), "--state-dir", str(state)]
        with open(self.folder / f"node{node}.log", "a") as log:
            command = [self.motet, "--foreground", "--node", str(node), *places]
            self.daemons[node] = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def has_followed(self, node: int) -> bool:
        """Whether the node's ring and quorum are those that the faults leave it."""
        ring = [node] if node in self.switch.cut else [other for other in self.running() if other not in self.switch.cut]
        quorum = self.ask(node, "quorum")
        if quorum.get("members") != ring or quorum["quorate"] != (len(ring) > 1):
            return False
        cpg = self.ask(node, "status").get("cpg") or {}
        return cpg.get("ring") == quorum["ring"] and cpg["synchronised"] and quorum["synchronised"]

    def ask(self, node: int, verb: str) -> dict:
        """Empty if the node does not answer."""
        command = [find_program("motetctl", self.build), "--runtime-dir", self.runtime_dir(node), "--json", verb]
        return json.loads(subprocess.run(command, capture_output=True, timeout=WAIT_MAX_S).stdout or "{}")

    def settle(self) -> None:
        expected, end = self.running(), time.monotonic() + WAIT_MAX_S
        while late := [node for node in expected if not self.has_followed(node)]:
            if ended := set(expected) - set(self.running()):
                raise RuntimeError(f"node {min(ended)} has ended. {self.last_lines(min(ended))}")
            if time.monotonic() > end:
                raise RuntimeError(f"node {late[0]} has not found its ring within {WAIT_MAX_S} s. {self.last_lines(late[0])}")
            time.sleep(0.1)

    def last_lines(self, node: int) -> str:
        lines = (self.folder / f"node{node}.log").read_text(errors="replace").splitlines()
        return "\n".join([f"The log of node {node} ends with:", *lines[-12:]])

    def obey(self, words: list[str]) -> None:
        node = next((node for node in NODES if words[1:] == [str(node)]), 0)
        if words == ["mend"]:
            self.switch.cut = set()
        elif node and words[0] == "cut":
            self.switch.cut = self.switch.cut | {node}
        elif node and words[0] == "crash":
            kill_tree(self.daemons[node])
        elif node and words[0] == "start":
            self.start(node)
        else:
            raise RuntimeError("the commands are crash N, start N, cut N and mend, where N is 1, 2 or 3")
        self.settle()

    def stop(self) -> bool:
        """True if all that were running have ended in order."""
        daemons = [self.daemons[node] for node in self.running()]
        for daemon in daemons:
            daemon.terminate()
        for daemon in daemons:
            with contextlib.suppress(subprocess.TimeoutExpired):
                daemon.wait(WAIT_MAX_S)
            kill_tree(daemon)
        return all(daemon.returncode == 0 for daemon in daemons)


def serve(playground: Playground, listener: socket.socket) -> None:
    """Carries out each `playground` command. The answer is a complaint, or nothing."""
    while True:
        with contextlib.suppress(OSError), listener.accept()[0] as caller:
            try:
                playground.obey(caller.recv(100).decode(errors="replace").split())
            except (RuntimeError, subprocess.TimeoutExpired) as failure:
                caller.sendall(str(failure).encode())


def tell(address: str, words: list[str]) -> None:
    with socket.socket(socket.AF_UNIX) as line:
        line.connect(address)
        line.sendall(" ".join(words).encode() + b"\n")
        if complaint := line.makefile().read():
            raise RuntimeError(complaint)


def play(playground: Playground, command: list[str]) -> int:
    for node in NODES:
        playground.start(node)
    playground.settle()
    address, tool = str(playground.folder / "commands.sock"), playground.folder / "bin/playground"
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(address)
    listener.listen()
    threading.Thread(target=serve, args=(playground, listener), daemon=True).start()
    tool.parent.mkdir()
    tool.write_text(f'#!/bin/sh\nexec {shlex.join([sys.executable, os.path.abspath(__file__), "--tell", address])} "$@"\n')
    tool.chmod(0o755)

    variables = {f"NODE{node}": playground.runtime_dir(node) for node in NODES} | {"MOTET_RUNTIME_DIR": playground.runtime_dir(1)}
    if not command:
        print("Three nodes run until this shell ends. It has these variables; paste them into any other terminal:")
        for name, value in variables.items():
            print(f"export {name}={shlex.quote(value)}")
        print(f'export PATH={shlex.quote(str(tool.parent))}:"$PATH"', flush=True)
    signal.signal(signal.SIGINT, lambda *_: None)  # Ctrl-C is meant for the command, which gets it too.
    env = {**os.environ, **variables, "PATH": os.pathsep.join([str(tool.parent), *os.get_exec_path()])}
    status = subprocess.call(command or [os.environ.get("SHELL", "sh")], env=env)
    return status if status >= 0 else 128 - status


def main(words: list[str]) -> int:
    if words[:1] == ["--tell"]:
        tell(words[1], words[2:])
        return 0
    if words and words[0].startswith("-"):
        print(__doc__, end="")
        return 0 if words[0] in ("-h", "--help") else 2
    for ending in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    with tempfile.TemporaryDirectory(prefix="motet-playground-") as folder:
        playground = Playground(folder)
        try:
            return play(playground, words)
        finally:
            playground.stop()


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (RuntimeError, OSError) as error:
        sys.exit(f"playground: {error}")
