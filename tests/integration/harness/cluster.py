"""The fixture of all tests that run nodes."""

from __future__ import annotations

import collections
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from . import verdict
from .build import corosync_must_encrypt, need_corosync, need_knet, need_namespaces
from .loopback import Loopback
from .namespaces import Namespaces
from .node import LONG_NAMES, Node
from .processes import is_stopped, name_of, signal_all, tree
from .traffic import DELIVERED, holes, order_faults, read_log

HUNG = re.compile(r"(motet-\w+) has (?:not moved|been silent) for .*")
# Options of a Cluster on loopback for the tests of make check: no busy machine makes a time-out of a node run out.
UNHURRIED: dict[str, Any] = {"token": 10000, "options": ("--hang-ms", "600000"), "ctl_options": ("--timeout", "25")}

_frozen: list[tuple[int, str]] = []  # each process that the test has frozen, and its name


def freeze(*pids: int) -> None:
    """SIGSTOP to processes of a node. If the supervisor replaces one of them as hung, that is no failure."""
    _frozen.extend((pid, LONG_NAMES.get(name_of(pid), name_of(pid))) for pid in pids)
    signal_all(pids, signal.SIGSTOP)


def crashes(log: str) -> list[str]:
    """The lines of a node's log in which one of Motet's processes ends by itself. Tests send KILL; the supervisor aborts what hangs."""
    found, hung = [], set()
    for line in log.splitlines():
        if said := HUNG.search(line):
            hung.add(said[1])
        elif ended := re.search(r"(motet-(?:membership|cpg|confdb|quorum|sam|metrics)) \(pid \d+\) ended after \d+ ms: (.*)", line):
            ordered = ("exit code 0", "killed by signal 9 ") + (("killed by signal 6 ",) if ended[1] in hung else ())
            hung.discard(ended[1])
            if not ended[2].startswith(ordered):
                found.append(line)
    return found


class Record:
    """What the nodes of a cluster and its ordercheck clients have written down.

    A node replaces a process that crashes or hangs, and its clients may not notice. So every test is judged by that too, but for
    what it has frozen, and unless it sets `crashes_expected`."""

    def __init__(self, logs: list[Callable[[], str]]) -> None:
        self.logs, self.crashes_expected = logs, False
        self.frozen_before = len(_frozen)
        self.deliveries: list[str] = []
        verdict.at_setup(logs)
        verdict.invariants.append(("all deliver in one order and miss nothing", self.delivery_faults))

    def close(self, error: BaseException | None) -> None:
        if crashed := self.crashes():
            verdict.wrong("no process crashes", crashed[:5])
        if hung := self.hangs():  # no stall excuses that: the supervisor does not count the time in which it was not run itself
            verdict.wrong("no process hangs", hung[:5])
        verdict.before_teardown(error)

    def client(self, program: str, args: Sequence[object]) -> None:
        if os.path.basename(program) == "ordercheck":
            self.deliveries.append(str(args[args.index("--log") + 1]))

    def crashes(self) -> list[str]:
        return [] if self.crashes_expected else [line for log in self.logs for line in crashes(log())]

    def hangs(self) -> list[str]:
        lines = [line for log in self.logs for line in HUNG.finditer(log())]
        too_many = collections.Counter(line[1] for line in lines) - collections.Counter(name for _, name in _frozen[self.frozen_before :])
        return [line[0] for line in lines if line[1] in too_many]

    def delivery_faults(self) -> list[str]:
        logs = {os.path.basename(path): read_log(path) for path in self.deliveries if os.path.isfile(path)}
        faults = order_faults(logs)
        for name, records in logs.items():
            senders = {r[1:3] for r in records if r[0] == DELIVERED}
            faults += [f"{name} misses {missing[:3]} of {sender}" for sender in senders if (missing := holes(records, *sender))]
        return faults


class Cluster:
    """Nodes that form one ring when the `with` block begins, and end with it, as do their clients and files.

    `nodes` is a count of Motet nodes, which run on loopback unless `namespaces` is set. Or it has one letter for each node, and they run in
    namespaces: m for Motet, c for Corosync, o for the release of Motet that is built in MOTET_OTHER_BUILD. The transport is udps, or knet
    with a Corosync node; in namespaces, "both" is knet with udps beside it. `options` are those of Loopback or Namespaces. The test is
    skipped if the machine lacks what this takes."""

    def __init__(self, nodes: int | str = 1, transport: str | None = None, namespaces: bool = False, **options: Any) -> None:
        self.kinds = nodes if isinstance(nodes, str) else "m" * nodes
        self.n = len(self.kinds)
        self.transport = transport or ("knet" if "c" in self.kinds else "udps")
        namespaces = namespaces or isinstance(nodes, str)
        if namespaces:
            need_namespaces()
        if "c" in self.kinds:
            need_corosync()
        if "c" in self.kinds and corosync_must_encrypt() and (self.transport in ("udpu", "udp") or options.get("crypto") == "none"):
            print(f"# this Corosync has only encrypted knet, which takes the place of {self.transport} in clear text", flush=True)
            self.transport, options["crypto"] = "both" if self.transport == "both" else "knet", "aes256/sha256"
        if self.transport in ("knet", "both") and "m" in self.kinds:
            need_knet()
        self.dir = tempfile.mkdtemp(prefix="motet-test-")
        os.chmod(self.dir, 0o755)  # some clients run as other users
        self.clients: list[subprocess.Popen[Any]] = []
        self.network = (Namespaces if namespaces else Loopback)(self, self.transport, **options)
        self.nodes = self.network.nodes
        self.record = Record([node.log for node in self.nodes])

    def __enter__(self) -> Cluster:
        try:
            self.network.up()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, _kind: object = None, error: BaseException | None = None, _where: object = None) -> None:
        try:
            try:
                if error is None:
                    self.wait_responding()
            finally:
                self.record.close(error or sys.exc_info()[1])
        finally:
            for client in self.clients:
                client.kill()
            self.network.down()
            shutil.rmtree(self.dir, ignore_errors=True)

    def node(self, number: int) -> Node:
        return self.nodes[number - 1]

    def wait_members(self, count: int, on: Iterable[int] | None = None, seconds: float = 30) -> bool:
        """Until these nodes, by default all, see a ring of that size."""
        numbers = list(on or range(1, self.n + 1))
        return verdict.wait_for(f"a ring of {count} on {numbers}", lambda: all(self.node(n).members() == count for n in numbers), seconds)

    def wait_responding(self) -> None:
        """Until every process of the running Motet nodes has shown from now on that it does not hang. One without work, or one that has
        only just stopped, would not have been replaced yet. Nodes that the test holds still are left out."""
        since, held = time.monotonic(), {pid for pid, _ in _frozen if is_stopped(pid)}

        def silent() -> dict[int, list[str]]:
            nodes = [node for node, kind in zip(self.nodes, self.kinds) if kind == "m" and node.running() and not node.is_paused()]
            return {node.number: names for node in nodes if held.isdisjoint(tree(node.daemon())) and (names := node.silent_since(since))}

        verdict.wait_for("a sign of life of every process", lambda: not silent(), 30, silent)

    def wait_leases(self, seconds: float = 0) -> None:
        """Until each Motet node holds a lease from each, which will last for so much longer. Needs a quorum provider."""
        motets = [node for node, kind in zip(self.nodes, self.kinds) if kind == "m"]

        def held() -> bool:
            return all(leases.get(other.number, 0) > seconds for node in motets for leases in [node.leases()] for other in motets)

        verdict.wait_for(f"leases of more than {seconds} s", held, 30, lambda: [node.leases() for node in motets])

    def run(self, number: int, *command: object, timeout: float = 30) -> subprocess.CompletedProcess[str]:
        """Runs a command of the machine on a node; Node.run is for the built programs."""
        node = self.node(number)
        return subprocess.run([*node.entry(), *map(str, command)], env=node.env(), capture_output=True, errors="replace", timeout=timeout)

    def must(self, number: int, *command: object) -> str:
        """What a command prints that has to succeed."""
        done = self.run(number, *command)
        if done.returncode != 0:
            raise RuntimeError(f"node {number}: {command} ended with status {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout

    def sh(self, command: str, *args: object, **options: Any) -> str:
        """A command of tests/bench/cluster.sh, such as isolate or heal; in namespaces only."""
        return self.network.sh(command, *args, **options)

    @property
    def config(self) -> str:
        """The configuration file of node 1, which on loopback is that of all."""
        return self.nodes[0].config

    def file(self, name: str) -> str:
        return os.path.join(self.dir, name)

    def write(self, name: str, text: str) -> str:
        with open(self.file(name), "w") as file:
            file.write(text)
        return self.file(name)

    def log(self, number: int) -> str:
        return self.node(number).log()

    def log_tails(self, lines: int = 8) -> str:
        tails = ("\n".join(node.log().splitlines()[-lines:]) for node in self.nodes)
        return "".join(f"\n--- node {n} ({self.kinds[n - 1]})\n{tail}" for n, tail in enumerate(tails, 1))
