"""The example cluster goes from the last release to these packages, on to packages with other inner formats, and back. It has fence
devices that work, a resource, clients on every node, and a third party's service that was built against the last release.

An installation changes nothing that runs. Until the restart, a node replaces its workers by the programs that it has started with.
"""

import functools
import json
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

import tasks
from cluster_tools import does, ring_id
from example_cluster import NODES, ExampleCluster, make_image, until
from fencing import write
from lab import HERE, Checks, engine_pid, evidence, members, online, run, succeeds, tool
from load import Load

FIRST = NODES[0]
WORKERS = ("cpg", "confdb", "quorum", "sam", "admin")
SERVICE = "counter"
SERVICES = f"services:\n  - name: {SERVICE}\n    program: /usr/libexec/counter/counter\n    id: 41\n    x-nodes: {len(NODES)}\n"
COMPILE = """set -e; mkdir -p /usr/libexec/counter; examples=/usr/share/doc/motet/examples/counter
cc -O1 -o ordercheck ordercheck.c $(pkg-config --cflags --libs libcpg)
cc -O1 -o service_load service_load.c $(pkg-config --cflags --libs libcfg libcmap libcpg libquorum libvotequorum)
c++ -std=c++20 -o /usr/libexec/counter/counter $examples/counter.cpp $(pkg-config --cflags --libs motet-service)
c++ -std=c++20 -o counter-client $examples/counter-client.cpp $(pkg-config --cflags --libs motet-service-client)
"""
OLD_PROGRAMS = " ".join(f"/usr/libexec/motet/motet-{name}" for name in (*WORKERS, "config", "membership"))
DUE = "a restart is due"


def command_with(words: str) -> str:
    """Of docs/guide/upgrading.md."""
    return next(step.command for step in tasks.tasks()[tasks.UPGRADE] if words in step.command)


def with_other_formats(packages: Path, mark: str, out: Path) -> str:
    """Repacks them with a higher version and another mark of the same length, which it returns."""
    other = mark.replace("inner", "other")  # not its end, which the linker shares with shorter texts
    version = subprocess.check_output(["dpkg-deb", "--field", *packages.glob("motet_*.deb"), "Version"], text=True).strip()
    (out / "witness").mkdir()
    for package in packages.glob("*.deb"):
        with tempfile.TemporaryDirectory() as folder:
            root = Path(folder, "root")
            subprocess.run(["dpkg-deb", "--raw-extract", package, root], check=True, timeout=120)
            for file in root.rglob("*"):
                if file.is_file() and not file.is_symlink() and (content := file.read_bytes()).startswith(b"\x7fELF"):
                    file.write_bytes(content.replace(mark.encode(), other.encode()))
            control = root / "DEBIAN/control"
            control.write_text(control.read_text().replace(version, f"{version}.1"))
            (root / "DEBIAN/md5sums").unlink(missing_ok=True)
            subprocess.run(["dpkg-deb", "-Znone", "--build", root, out / package.name], check=True, stdout=subprocess.DEVNULL, timeout=120)
    return other


def ready(node: str) -> dict[str, int]:
    """The process ids of the supervisor's children that are ready. There are none while nobody answers."""
    said = run(node, "motetctl --json status", check=False)
    children = json.loads(said).get("supervisor", {}).get("children", []) if said.startswith("{") else []
    return {child["name"]: child["pid"] for child in children if child["state"] == "ready"}


def program(node: str, pid: int | str) -> str:
    return run(node, f"sha256sum </proc/{pid}/exe")


def running(node: str, option: str) -> str:
    """What the supervisor's own program prints, whatever is installed."""
    return run(node, f"/proc/{engine_pid(node)}/exe {option}")


def pacemaker() -> list[str]:
    """Its daemons on each node, and the last start of the resource."""
    daemons = [run(node, "pgrep -P $(systemctl show -p MainPID --value pacemaker)") for node in NODES]
    return [*daemons, run(FIRST, "cibadmin -Q -o status | grep address_last_0 | grep -oE ' (call-id|last-rc-change)=[^ ]*'")]


class Upgrade:
    def __init__(self, checks: Checks, cluster: ExampleCluster) -> None:
        self.checks, self.cluster, self.load = checks, cluster, Load(checks, NODES)
        self.token, self.count = 4000, 0

    def set_up(self) -> None:
        self.cluster.start()
        tool("copy", *(HERE.parent / f"integration/clients/{name}.c" for name in ("ordercheck", "service_load")), f"{FIRST}:/root")
        run(FIRST, COMPILE)
        for node in NODES[1:]:
            tool("copy", *(f"{FIRST}:/root/{name}" for name in ("ordercheck", "service_load", "counter-client")), f"{node}:/root")
            tool("copy", f"{FIRST}:/usr/libexec/counter", f"{node}:/usr/libexec")
        does(self.checks, FIRST, "motetctl cluster stop")
        text = run(FIRST, f"sed '/^totem:/a\\  token: {self.token}' {tasks.FILE}")
        for node in NODES:
            run(node, f"useradd --system motet-{SERVICE}")
            write(node, tasks.FILE, f"{text}\n{SERVICES}")
        does(self.checks, FIRST, "motetctl cluster start")
        self.works("the last release")

    def works(self, name: str) -> None:
        """All nodes are members with all their workers, the service counts, and the resource has come to rest."""
        for node in NODES:

            def is_whole() -> bool:
                return members(node) == len(NODES) and online(FIRST, node) and {*WORKERS, SERVICE} <= set(ready(node))

            if not self.checks.soon(f"{name}: {node} is a member, and its workers are ready", is_whole, 120, evidence(node)):
                raise RuntimeError("the steps after it are left out")
        until(FIRST, f"crm_resource --wait && crm_resource --resource address --locate | grep {NODES[-1]}")
        self.counts(name, FIRST)

    def counts(self, name: str, node: str) -> None:
        """The service has forgotten nothing, and adds."""
        run(node, "./counter-client add sum 1")
        self.count += 1

        def sums() -> list[str]:
            return [run(each, "./counter-client read sum 2>&1", check=False) for each in NODES]

        self.checks.soon(f"{name}: the service counts to {self.count} on all nodes", lambda: set(sums()) == {str(self.count)}, 30, sums)

    def install(self, node: str, packages: Path, options: str = "") -> str:
        self.cluster.packages = packages
        self.cluster.bring_packages(node)
        return run(node, f"DEBIAN_FRONTEND=noninteractive {command_with('apt install')} {options} 2>&1", timeout=600)

    def kill(self, name: str, node: str, worker: str) -> None:
        pid = ready(node)[worker]
        before = program(node, pid)
        run(node, f"kill -KILL {pid}")
        if self.checks.soon(f"{name}: {node} replaces {worker}", lambda: ready(node).get(worker, pid) != pid, 30, evidence(node)):
            self.checks.that(f"{name}: the new {worker} is the same program", program(node, ready(node)[worker]) == before)

    def reload(self, name: str, node: str) -> None:
        self.token += 100
        for each in NODES:
            run(each, f"sed -i 's/^  token: .*/  token: {self.token}/' {tasks.FILE}")
        does(self.checks, node, "systemctl reload corosync")
        asked = f"corosync-cmapctl -g totem.token | grep -w {self.token}"
        self.checks.soon(f"{name}: the reload is in force", lambda: all(succeeds(each, asked) for each in NODES), 30, evidence(node))

    def unnoticed(self, name: str, installation: Callable[[str, str], None], nodes: tuple[str, ...] = NODES) -> None:
        """On one node after the other: the installation, the death of each worker, and a reload."""
        before = pacemaker()
        with self.load.undisturbed(name):
            for node in nodes:
                with self.load.on_every_service(name, node):
                    installation(name, node)
                    ring = ring_id(node)
                    for worker in WORKERS:
                        self.kill(name, node, worker)
                    self.checks.that(f"{name}: the ring is the same", ring_id(node) == ring != "", (ring, ring_id(node)))
                    self.reload(name, node)
                    # The example saves no state, so its successor gets that from the others, in a new ring.
                    self.kill(name, node, SERVICE)
                    self.counts(name, node)
        self.checks.that(f"{name}: Pacemaker and its resource are not disturbed", pacemaker() == before, (before, pacemaker()))
        self.nobody_is_fenced(name)

    def changes_nothing(self, packages: Path, name: str, node: str) -> None:
        before = engine_pid(node), ready(node), ring_id(node)
        said = self.install(node, packages)
        self.checks.that(f"{name}: apt says on {node} that {DUE}", DUE in said, said)
        needed = "motetctl --json health | grep restart-needed"
        self.checks.soon(f"{name}: so does Health", lambda: succeeds(node, needed), 90, lambda: run(node, "motetctl status", check=False))
        after = engine_pid(node), ready(node), ring_id(node)
        self.checks.that(f"{name}: {node} has the same processes and the same ring", after == before, (before, after, said))

    def takes_over(self, packages: Path, name: str, node: str) -> None:
        pid, before = engine_pid(node), ready(node)
        said = self.install(node, packages, "--reinstall")
        self.checks.that(f"{name}: {node} has the new supervisor", succeeds(node, f"test /proc/{pid}/exe -ef /usr/sbin/motet"), said)
        self.wait_for_workers(name, node)
        kept = {worker for worker, now in ready(node).items() if now == before.get(worker)}
        self.checks.that(f"{name}: and new workers beside its membership", "membership" in kept and not kept & set(WORKERS), (kept, said))

    def is_taken_back(self, packages: Path, last: Path, name: str, node: str) -> None:
        pid = engine_pid(node)
        self.changes_nothing(packages, name, node)
        said = self.install(node, last, "--allow-downgrades")
        self.checks.that(f"{name}: {node} is not restarted", engine_pid(node) == pid and "left running" not in said, said)
        self.wait_for_workers(name, node)

    def wait_for_workers(self, name: str, node: str) -> None:
        """A take-over replaces one after the other, and apt does not wait for all."""

        def at_rest() -> bool:
            before = ready(node)
            time.sleep(3)
            return ready(node) == before and {*WORKERS, SERVICE} <= set(before)

        self.checks.soon(f"{name}: the workers of {node} are ready", at_rest, 60, evidence(node))

    def restart(self, name: str) -> None:
        with self.load.through_restarts(name):
            does(self.checks, FIRST, command_with("cluster restart"))
            self.works(name)
        for node in NODES:
            same = program(node, engine_pid(node)) == run(node, "sha256sum </usr/sbin/motet")
            self.checks.that(f"{name}: {node} runs what is installed", same)
            left = run(node, f"ls {OLD_PROGRAMS} 2>/dev/null", check=False)
            self.checks.that(f"{name}: no program of the last release is left there", left == "", left)
        status = run(FIRST, "motetctl cluster status", check=False)
        self.checks.that(f"{name}: no node needs a restart", NODES[-1] in status and "restart-needed" not in status, status)
        self.nobody_is_fenced(name)

    def go_back(self, name: str, last: Path, version: str) -> None:
        with self.load.through_restarts(name):
            for node in NODES:
                said = self.install(node, last, "--allow-downgrades")
                self.checks.that(f"{name}: apt restarts {node}", "is restarted" in said and running(node, "--version") == version, said)
                self.works(name)
        self.nobody_is_fenced(name)

    def nobody_is_fenced(self, name: str) -> None:
        time.sleep(tasks.FENCING_SECONDS)
        self.checks.that(f"{name}: no node is fenced", not self.cluster.fenced, self.cluster.fenced)

    def run(self, packages: Path, last: Path, other: Path) -> None:
        self.set_up()
        version = running(FIRST, "--version")
        self.unnoticed("back before the restart", functools.partial(self.is_taken_back, packages, last), NODES[-1:])
        self.unnoticed("over the last release", functools.partial(self.changes_nothing, packages))
        self.checks.that("the last release still runs", all(running(node, "--version") == version for node in NODES))
        self.restart("the restart into these packages")

        mark = running(FIRST, "--inner-formats")
        other_mark = with_other_formats(packages, mark, other)
        self.unnoticed("other inner formats", functools.partial(self.changes_nothing, other))
        self.checks.that("the first formats still run", all(running(node, "--inner-formats") == mark for node in NODES))
        self.restart("the restart into other formats")
        self.checks.that("the other formats run", all(running(node, "--inner-formats") == other_mark for node in NODES))

        self.unnoticed("the same inner formats", functools.partial(self.takes_over, other), NODES[-1:])
        self.go_back("the way back", last, version)


def check(checks: Checks, root: Path, packages: Path, last: Path) -> None:
    # The cluster needs the first addresses of the lab, so they are kept free while the image gets its own.
    tool("up", *NODES, "--from", root)
    cluster = ExampleCluster(root, make_image("image", root, last), packages)
    tool("down", *NODES)
    try:
        with tempfile.TemporaryDirectory() as other:
            Upgrade(checks, cluster).run(packages, last, Path(other))
    finally:
        cluster.ended.set()
