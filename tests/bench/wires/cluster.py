"""A ring of corosync or Motet nodes with default settings on the machines of network.py, and its clients."""
import os
import signal
import struct
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from network import address, on

sys.path.append(str(Path(__file__).resolve().parents[2] / "integration"))
from harness.build import COROSYNC, LIBRARIES, binary, corosync_libraries

BUILT = "built"  # what a node runs: this, "corosync", or the prefix of an installed Motet

TRANSPORTS = {
    "corosync": ["transport: knet", "crypto_cipher: aes256", "crypto_hash: sha256"],
    "knet": ["transport: knet", "crypto_cipher: aes256", "crypto_hash: sha256"],
    "udps": ["transport: udps"],
}


def wait_for(condition: Callable[[], bool], seconds: float, pause: float = 0.2) -> bool:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(pause)
    return True


def family(pid: int) -> Iterator[int]:
    yield pid
    for children in Path(f"/proc/{pid}/task").glob("*/children"):
        for child in children.read_text().split():
            yield from family(int(child))


class Client:
    """See client.c."""

    def __init__(self, command: list[str], record: Path) -> None:
        self.record = record
        with record.open("w") as out:
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, bufsize=0)

    def send(self, size: int, at: int, until: int = 0) -> None:
        assert self.process.stdin
        self.process.stdin.write(struct.pack("qqq", at, until, size))

    def seen(self, what: str) -> list[tuple[int, int]]:
        """Time and value of each such event."""
        lines = (line.split() for line in self.record.read_text().split("\n")[:-1])
        return [(int(at), int(value)) for kind, at, value in lines if kind == what]


class Nodes:
    pids: dict[int, int]

    def signal(self, n: int, which: signal.Signals) -> None:
        for pid in list(family(self.pids[n])):
            os.kill(pid, which)


class Cluster(Nodes):
    """`programs`: what the last node runs, and what the others do."""

    def __init__(self, engine: str, programs: list[str], tools: Path, work: Path, nodes: int, links: int, totem: list[str]) -> None:
        self.engine, self.tools, self.work = engine, tools, work
        self.nodes = range(1, nodes + 1)
        self.runs = {n: "corosync" if engine == "corosync" else programs[n != nodes] for n in self.nodes}
        self._write_configuration(links, totem)
        self.pids = {n: self._start(n) for n in self.nodes}

    def _write_configuration(self, links: int, totem: list[str]) -> None:
        key = Path("/run/authkey")
        key.write_bytes(os.urandom(256))
        key.chmod(0o400)
        lines = ["totem {", "version: 2", "cluster_name: wires", f"keyfile: {key}", *TRANSPORTS[self.engine], *totem, "}"]
        lines += ["nodelist {"]
        for n in self.nodes:
            lines += ["node {", f"nodeid: {n}", f"name: n{n}", *(f"ring{i}_addr: {address(n, i)}" for i in range(links)), "}"]
        lines += ["}", "quorum {", "provider: corosync_votequorum", "}"]
        lines += ["logging {", "to_stderr: yes", "to_syslog: no", "timestamp: hires", "}"]
        if "corosync" in self.runs.values():  # several real-time nodes on one machine starve clients and network
            lines += ["system {", "sched_rr: no", "move_to_root_cgroup: no", "}"]
        (self.work / "corosync.conf").write_text("\n".join(lines) + "\n")

    def _start(self, n: int) -> int:
        home = Path(f"/run/node{n}")
        home.mkdir()
        file = self.work / "corosync.conf"
        if self.runs[n] == "corosync":  # its lock file and its state have fixed places
            script = f"cp -p /run/authkey {home}; mount --bind {home} /var/lib/corosync; mount --bind {home} /run"
            script += f"; exec {COROSYNC} -f -c {file}"
            command = ["unshare", "--mount", "sh", "-ec", script]
        else:
            motet = binary("motet") if self.runs[n] == BUILT else f"{self.runs[n]}/sbin/motet"
            command = [motet, "--foreground", "--config", str(file), "--node", str(n),
                       "--runtime-dir", f"/run/motet{n}", "--state-dir", str(home)]
        with (self.work / f"log{n}").open("w") as log:
            return subprocess.Popen(on(n) + command, stdin=subprocess.DEVNULL, stdout=log, stderr=log).pid

    def as_client(self, n: int, *command: str) -> list[str]:
        libraries = {BUILT: LIBRARIES, "corosync": corosync_libraries()}.get(self.runs[n], f"{self.runs[n]}/lib")
        return [*on(n), "env", f"MOTET_RUNTIME_DIR=/run/motet{n}", f"LD_LIBRARY_PATH={libraries}", *command]

    def join(self, group: str) -> dict[int, Client]:
        """One member on each node, when they all see each other."""
        clients = {n: Client(self.as_client(n, f"{self.tools}/client", group), self.work / f"{group}{n}") for n in self.nodes}
        if not wait_for(lambda: all([x for _, x in c.seen("members")][-1:] == [len(clients)] for c in clients.values()), 40):
            raise SystemExit("no ring of all nodes; node 1 says: " + (self.work / "log1").read_text().splitlines()[-1])
        return clients

    def save_statistics(self) -> None:
        for n in self.nodes:
            with (self.work / f"stats{n}").open("w") as out:
                subprocess.run(self.as_client(n, "timeout", "2", binary("corosync-cmapctl"), "-m", "stats"), stdout=out, stderr=out)
