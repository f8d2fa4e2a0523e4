"""What a test can do with a node, whether it runs on loopback or in namespaces."""

from __future__ import annotations

import abc
import json
import re
import signal
import socket
import subprocess
import time
from typing import TYPE_CHECKING, Any

from .build import binary
from .processes import is_stopped, name_of, parent_of, signal_all, tree
from .verdict import resuming, wait_for

if TYPE_CHECKING:
    from .cluster import Cluster

LONG_NAMES = {"motet-membershi": "motet-membership"}  # the kernel keeps 15 letters
SECTION = re.compile(rb"^section (\S+) \d+ (-?\d+)$", re.M)
SHORT_LIVED = ("motet-config", "motet-disk", "motet-mounts")


class Node(abc.ABC):
    """One node of a Cluster; its number is its node id."""

    config: str  # the path of its configuration file
    log_path: str
    run_dir: str  # as its clients see it

    def __init__(self, cluster: Cluster, number: int) -> None:
        self.cluster, self.number = cluster, number
        self.ctl_options: list[str] = []
        self._paused: list[int] = []
        self._clients: list[subprocess.Popen[str]] = []

    @abc.abstractmethod
    def start(self) -> Node:
        """Does not wait for the node to serve."""

    @abc.abstractmethod
    def stop(self) -> int | None:
        """An orderly stop; the exit status, where the test is the node's parent."""

    @abc.abstractmethod
    def kill(self) -> None:
        """SIGKILL to all its processes at once."""

    @abc.abstractmethod
    def daemon(self) -> int:
        """The pid of the supervisor, or of corosync."""

    @abc.abstractmethod
    def running(self) -> bool:
        """False before its first start and after any end."""

    @abc.abstractmethod
    def control_socket(self) -> str:
        """Its path, as the test sees it."""

    @abc.abstractmethod
    def entry(self) -> list[str]:
        """The words before a command that run it on this node."""

    @abc.abstractmethod
    def env(self) -> dict[str, str]:
        """The environment for such a command."""

    def pause(self, clients: bool = False) -> None:
        """SIGSTOP to all its processes, until resume(). With `clients` to those too, as if the whole machine stood still."""
        self._paused = tree(self.daemon())
        parent = parent_of(self._paused[0])
        if clients:
            self._paused += [pid for client in self._clients if client.poll() is None for pid in reversed(tree(client.pid))]
        # nsenter stops itself when it finds its child stopped. If we stopped it first, it might do that after resume().
        signal_all([pid for pid in self._paused if name_of(pid) != "nsenter"], signal.SIGSTOP)
        if name_of(parent) == "nsenter":  # it does not continue with what it has started
            self._paused.append(parent)

    def resume(self) -> None:
        resuming()
        signal_all(self._paused, signal.SIGCONT)

    def is_paused(self) -> bool:
        return any(map(is_stopped, self._paused))

    def silent_since(self, since: float) -> list[str]:
        """The processes that have not published their status since that time.monotonic(). motetctl shows the age of only some."""
        asked = time.monotonic()
        try:
            with socket.socket(socket.AF_UNIX) as control:
                control.settimeout(5)
                control.connect(self.control_socket())
                control.sendall(b"status\n")
                sections = SECTION.findall(b"".join(iter(lambda: control.recv(1 << 16), b"")))
        except (FileNotFoundError, ConnectionRefusedError):  # it is starting or ending
            return []
        except OSError:
            sections = []
        # A process that is not there, or has yet to publish, has the age -1.
        return [name.decode() for name, age in sections if int(age) > (asked - since) * 1000] if sections else ["admin"]

    def pids(self) -> dict[str, int]:
        """{program: pid} of the supervisor and its lasting children. One that has just been forked still has its parent's name,
        and then, before Linux 6.14, a number."""
        names = ((name_of(pid), pid) for pid in tree(self.daemon()))
        found: dict[str, int] = {}
        for name, pid in names:
            if name and name not in SHORT_LIVED and not name.isdigit():
                found.setdefault(LONG_NAMES.get(name, name), pid)
        return found

    def client(self, program: str, *args: object, **options: Any) -> subprocess.Popen[str]:
        """Starts a built program, or any with an absolute path, as a client; it ends with the cluster. `options` are those of Popen."""
        self.cluster.record.client(program, args)
        options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True, "env": self.env(), **options}
        process = subprocess.Popen([*self.entry(), binary(program), *map(str, args)], **options)
        self.cluster.clients.append(process)
        self._clients.append(process)
        return process

    def run(self, program: str, *args: object, timeout: float = 60) -> subprocess.CompletedProcess[str]:
        """The same, and waits for its end."""
        try:
            return self.cluster.run(self.number, binary(program), *args, timeout=timeout)
        except subprocess.TimeoutExpired as late:
            print(*((text or b"").decode(errors="replace") for text in (late.stdout, late.stderr)), sep="\n", flush=True)
            raise

    def ctl(self, *args: object, timeout: float = 30) -> subprocess.CompletedProcess[str]:
        return self.run("motetctl", "--runtime-dir", self.run_dir, *self.ctl_options, *args, timeout=timeout)

    def report(self, command: str) -> dict[str, Any]:
        """What `motetctl --json COMMAND` prints, whatever its exit status; empty if it prints nothing."""
        text = self.ctl("--json", command, timeout=30).stdout
        return json.loads(text) if text.startswith("{") else {}

    def status(self) -> dict[str, Any]:
        """Empty unless motetctl succeeds."""
        done = self.ctl("--json", "status")
        return json.loads(done.stdout) if done.returncode == 0 else {}

    def wait_published(self) -> None:
        """Membership publishes its status at intervals. Until what status() and links() tell of it is newer than this call."""
        begun = time.monotonic()

        def is_new() -> bool:
            waited_ms = (time.monotonic() - begun) * 1000
            return bool((self.status().get("membership") or {}).get("age_ms", waited_ms) < waited_ms)

        wait_for(f"node {self.number} to publish its status", is_new, 30)

    def counters(self) -> dict[str, int]:
        return (self.status().get("membership") or {}).get("counters") or {}

    def wait_standing(self) -> None:
        """Until the token has come by a few times from now on."""
        self.wait_published()
        before = self.counters()["tokens_received"]
        wait_for(f"the token at node {self.number}", lambda: self.counters().get("tokens_received", 0) > before + 2, 30)

    def ring(self) -> object:
        """The ring's id; of a node that does not answer, something that equals nothing."""
        return self.report("members").get("ring") or object()

    def links(self) -> dict[tuple[int, int], dict[str, Any]]:
        """{(peer, link): what `motetctl links` says of it}"""
        return {(entry["node"], entry["link"]): entry for entry in self.report("links").get("links", [])}

    def leases(self) -> dict[int, float]:
        """{node: seconds for which the quorum worker's lease from it will still last}"""
        report = self.report("quorum")
        return {lease["node"]: (lease["ends_in_ms"] - report["age_ms"]) / 1000 for lease in report.get("leases", [])}

    def events(self, **wanted: object) -> list[dict[str, Any]]:
        """Those of `motetctl events` whose fields have these values."""
        done = self.ctl("--json", "events")
        found = json.loads(done.stdout)["events"] if done.returncode == 0 else []
        return [event for event in found if all(event.get(field) == value for field, value in wanted.items())]

    def members(self) -> int:
        """The size of the ring as a client sees it; 0 while none is served."""
        text = self.run("tests/bench/cpgload", "ready", "-E", 1, "-W", 10, timeout=30).stdout
        return int(text.split('"view":')[1].split("}")[0]) if '"view":' in text else 0

    def wait_members(self, count: int, seconds: float = 30) -> bool:
        return wait_for(f"a ring of {count} at node {self.number}", lambda: self.members() == count, seconds)

    def log(self) -> str:
        """A line arrives through other processes, later than the effect that it reports: a test that expects one waits for it."""
        try:
            with open(self.log_path, errors="replace") as file:
                return file.read()
        except OSError:
            return ""

    def wait_log(self, text: str, seconds: float = 30, since: int = 0) -> bool:
        """`since`: a length that the log had before."""
        return wait_for(f"'{text}' in the log of node {self.number}", lambda: text in self.log()[since:], seconds)
