"""What the steps of `make check-machines` share: commands on machines, questions to them, and the lines of the result."""
from __future__ import annotations

import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

HERE = Path(__file__).resolve().parent


def skip(why: str) -> None:
    """Ends the test as skipped."""
    print(f"skip - check-machines: {why}")
    sys.exit(77)


def tool(*words: str | Path, timeout: float = 300, check: bool = True, text: str | None = None) -> subprocess.CompletedProcess[str]:
    """tests/machines/machines with these words."""
    done = subprocess.run([HERE / "machines", *words], text=True, input=text, capture_output=True, timeout=timeout, check=False)
    if check and done.returncode != 0:
        raise RuntimeError(f"{' '.join(map(str, words))}: status {done.returncode}: {(done.stderr + done.stdout).strip()[-1500:]}")
    return done


def run(node: str, command: str, timeout: float = 300, check: bool = True, text: str | None = None) -> str:
    """A shell command on a machine, as root; what it prints."""
    return tool("run", node, "bash", "-c", command, timeout=timeout, check=check, text=text or "").stdout.strip()


def succeeds(node: str, command: str) -> bool:
    """Whether a command on a machine ends with 0, within 20 seconds."""
    return tool("run", node, "timeout", "20", "bash", "-c", command, check=False, text="").returncode == 0


class Checks:
    """Prints a line for each check and counts what failed."""

    def __init__(self) -> None:
        self.bad = 0
        self.lock = threading.Lock()
        self.start = time.monotonic()

    def that(self, name: str, good: bool, evidence: object = "") -> bool:
        """One check."""
        with self.lock:
            line = f"{'ok' if good else 'not ok'} - {name}{'' if good else ': ' + str(evidence)[-3000:]}"
            print(f"{line} # {time.monotonic() - self.start:.0f} s", flush=True)
            self.bad += not good
        return good

    def soon(self, name: str, look: Callable[[], bool], seconds: float, evidence: Callable[[], object] = str) -> bool:
        """One check of something that takes a while."""
        end = time.monotonic() + seconds
        while not (good := look()) and time.monotonic() < end:
            time.sleep(0.5)
        return self.that(name, good, "" if good else evidence())


def members(node: str) -> int:
    """How many nodes the ring has, by whatever engine the machine runs."""
    said = run(node, "corosync-quorumtool -s", check=False)
    return int(next((line.split()[-1] for line in said.splitlines() if line.startswith("Nodes:")), "0"))


def ring_of(node: str, size: int) -> Callable[[], bool]:
    """The question whether the ring has as many nodes."""
    return lambda: members(node) == size


def quorate(node: str) -> bool:
    """Whether this node may act."""
    return "Quorate:          Yes" in run(node, "corosync-quorumtool -s", check=False)


def place_of_work(node: str) -> str:
    """Where the resource runs."""
    said = run(node, "crm_resource --resource work --locate 2>/dev/null", check=False)
    return said.split("running on: ")[1].split()[0] if "running on: " in said else ""


def online(asked: str, node: str) -> bool:
    """Whether Pacemaker on one machine has another one online."""
    return succeeds(asked, f"crm_mon -1 | grep -i 'online:' | grep -qw {node}")


def works_again(asked: str, node: str) -> bool:
    """Ends a node's standby. It is another machine's Pacemaker that is told: one that has just been started may not answer yet."""
    return succeeds(asked, f"crm_standby -N {node} -D") and online(asked, node)


def evidence(node: str) -> Callable[[], str]:
    """What a machine has to say when a check fails."""
    return lambda: run(
        node,
        "systemctl --no-pager status corosync motet pacemaker | tail -n 30; journalctl -b --no-pager -n 40; crm_mon -1 2>&1 | head -30",
        check=False,
    )


def numbers(nodes: tuple[str, ...]) -> dict[str, int]:
    """The last part of the address of each of these machines."""
    listed = [line.split() for line in tool("list").stdout.splitlines()]
    return {name: int(address.split(".")[-1]) for name, address, *_ in listed if name in nodes}


def root_of(node: str) -> Path:
    """A machine's disk."""
    return Path(os.environ.get("MACHINES_DIR", "/var/tmp")) / os.environ["MACHINES"] / node / "root"


def install(node: str, packages: Path, *more: str) -> str:
    """What the manual says: one command."""
    run(node, "rm -rf packages")
    tool("copy", *packages.glob("*.deb"), f"{node}:/root/packages")
    return apt(node, f"install ./packages/*.deb {' '.join(more)}")


def apt(node: str, words: str) -> str:
    """apt-get, asking nothing; what it says."""
    return run(node, f"apt-get -qq update; DEBIAN_FRONTEND=noninteractive apt-get -q -y {words} 2>&1", timeout=600)


def back_to_corosync(node: str) -> str:
    """The two apt commands of the guide."""
    page = (HERE.parents[1] / "docs/tasks/back-to-corosync.md").read_text()
    remove, exchange = re.findall(r"# apt ((?:remove|install) .*)", page)
    return apt(node, remove) + apt(node, exchange)


def engine_pid(node: str) -> str:
    """Of the supervisor; 0 if none runs."""
    return run(node, "systemctl show -p MainPID --value motet")
