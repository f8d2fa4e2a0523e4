#!/usr/bin/env python3
"""A node stays in memory, so it goes through a change of the ring while the disk of its programs hangs.

Where it may lock nothing it says so once, and its workers wait for the disk without being killed."""

import contextlib
import ctypes
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import BUILD, UNHURRIED, Checks, Cluster, check_traffic, load, need_namespaces, wait_for
from harness.processes import mappings, waits_for_disk
from harness.witness import Witness, wait_together

QUORUM = "quorum:\n  provider: corosync_votequorum\n"
WORKERS = ("motet-cpg", "motet-confdb", "motet-quorum", "motet-sam")
NO_LOCKS = ["prlimit", "--memlock=65536", "setpriv", "--bounding-set=-ipc_lock,-sys_resource", "--inh-caps=-all"]
PROCESS_MADVISE, MADV_PAGEOUT = 440, 21
GROUPS = Path("/sys/fs/cgroup")
checks = Checks()


def run(*command):
    subprocess.run(command, check=True, timeout=60, stdout=subprocess.DEVNULL)


def install(folder):
    """As a package does: running programs keep their old files."""
    for program in (*Path(BUILD).glob("motet"), *Path(BUILD).glob("motet-*")):
        if program.is_file() and os.access(program, os.X_OK):
            unwrapped = program.parent / ".libs" / program.name
            shutil.copy(unwrapped if unwrapped.exists() else program, folder / "new")
            (folder / "new").rename(folder / program.name)
    return str(folder / "motet")


def check_locked(when, node):
    """Under a limit that root cannot lift, code and data are all that can be locked."""
    unlimited = subprocess.run(["prlimit", "--memlock=unlimited", "true"], capture_output=True, check=False).returncode == 0
    incomplete = set()
    for name in ("motet", *WORKERS):
        found = mappings(node.pids()[name])
        code = [one for one in found if "x" in one.rights and one.name.startswith("/")]
        loose = [one for one in code if not one.locked]
        incomplete |= {one.name for one in code if one.resident < one.size}
        checks.that(f"{when}: all code of {name} is locked", code and not loose, loose)
        growing = [one for one in found if one.name.startswith(("[heap]", "[stack]", "/memfd:motet-ring"))]
        odd = [one for one in growing if one.locked != unlimited]
        checks.that(f"{when}: its heap, stack and rings are {'locked' if unlimited else 'free of the limit'}", growing and not odd, odd)
    # A kernel that compacts memory unmaps some locked pages of a file. A process that has not read its code lacks pages of many files.
    checks.that(f"{when}: that code is present", len(incomplete) <= 1, incomplete)
    said = [text for text in node.status()["supervisor"]["unenforced"] if "memory" in text]
    checks.that(f"{when}: the status names a limit once, if there is one", len(said) == (0 if unlimited else 1), said)


def taken_over():
    with Cluster(1, start=False, **UNHURRIED) as cluster:
        node, folder = cluster.node(1), Path(cluster.file("programs"))
        folder.mkdir()
        node.program = install(folder)
        node.start().wait_members(1)
        check_locked("after the start", node)
        install(folder)
        os.kill(node.daemon(), signal.SIGUSR2)
        node.wait_log("motet-membership still runs the program from before", 60)
        check_locked("after a take-over", node)


class Disk:
    """A file system that the processes of one control group can be kept from reading."""

    def __init__(self, cluster, undo):
        self.folder, image = Path(cluster.file("disk")), cluster.file("image")
        self.folder.mkdir()
        run("mkfs.ext4", "-q", image, "2G")
        run("mount", "-o", "loop,noatime", image, self.folder)
        undo.callback(run, "umount", "--lazy", self.folder)
        self.group = (GROUPS / "blkio" if (GROUPS / "blkio").exists() else GROUPS) / f"motet-test-{os.getpid()}"
        self.group.mkdir()
        undo.callback(self.group.rmdir)
        undo.callback(wait_for, "an empty control group", lambda: not (self.group / "cgroup.procs").read_text(), 30)

    def evict(self, pids):
        """As a lack of memory would. What is locked stays."""
        for pid in pids:
            process = os.pidfd_open(pid)
            for one in mappings(pid):
                if one.name.startswith(str(self.folder)):
                    span = (ctypes.c_size_t * 2)(one.begin, one.size)
                    ctypes.CDLL(None).syscall(PROCESS_MADVISE, process, span, ctypes.c_size_t(1), MADV_PAGEOUT, 0)
            os.close(process)

    def forget(self, names):
        """The pages that no process has mapped."""
        for name in names:
            with open(self.folder / name, "rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def hang(self, hangs):
        device = f"{os.major(self.folder.stat().st_dev)}:{os.minor(self.folder.stat().st_dev)}"
        if (self.group / "io.max").exists():
            (self.group / "io.max").write_text(f"{device} rbps={2 if hangs else 'max'}")
        else:
            (self.group / "blkio.throttle.read_bps_device").write_text(f"{device} {2 if hangs else 0}")


@contextlib.contextmanager
def on_own_disk(before=()):
    """Three nodes, of which the first has its programs on a Disk."""
    with Cluster(3, start=False, extra=QUORUM, **UNHURRIED) as cluster, contextlib.ExitStack() as undo:
        node, disk = cluster.node(1), Disk(cluster, undo)
        node.program = install(disk.folder)
        disk.forget(("motet", *WORKERS))
        node.before = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(disk.group), *before]
        undo.callback(node.kill)
        undo.callback(disk.hang, False)
        for one in cluster.nodes:
            one.start()
        node.before = []
        cluster.wait_members(3)
        yield cluster, node, disk


def hung_disk():
    with on_own_disk() as (cluster, node, disk):
        witnesses = [Witness(cluster, n) for n in (1, 2, 3)]
        wait_together(witnesses)
        members, pids = load(cluster, "locked", seconds=300, rate=20, on=(1, 2)), node.pids()
        disk.hang(True)
        disk.evict(pids[name] for name in ("motet", *WORKERS))
        disk.forget(("motet", *WORKERS))
        cluster.node(3).stop()
        wait_together(witnesses[:2])
        node.wait_members(2)  # A new client needs the supervisor.
        check_traffic(checks, "while the disk hangs", [member.finish(stop=True) for member in members])
        checks.that("no process was replaced", node.pids() == pids, (pids, node.pids()))


def nothing_locked():
    with on_own_disk(NO_LOCKS) as (cluster, node, disk):
        node.wait_log("starts as node")
        lines = [line for line in node.log().splitlines() if "memory" in line and "lock" in line]
        checks.that("one line of the log names the limit", len(lines) == 1 and "limited to 64 KiB" in lines[0], lines)
        lines = [line for line in node.ctl("status").stdout.splitlines() if "memory" in line and "lock" in line]
        checks.that("and one of the status, which is no warning", len(lines) == 1 and "not enforced" in lines[0], lines)
        members, worker = load(cluster, "unlocked", seconds=300, rate=20, on=(1, 2)), node.pids()["motet-cpg"]
        disk.hang(True)
        disk.evict([worker])
        wait_for("the worker to wait for a page", lambda: waits_for_disk(worker), 30)
        time.sleep(7)  # A worker that sleeps over its work is replaced after three to five seconds.
        checks.that("a worker that waits for a page is left alone", waits_for_disk(worker) and not node.events(kind="hung"), node.log())
        disk.hang(False)
        check_traffic(checks, "after the wait", [member.finish(stop=True) for member in members])


need_namespaces()
taken_over()
if not os.path.exists("/dev/loop-control") or not (os.access(GROUPS / "blkio", os.W_OK) or any(GROUPS.glob("*/io.max"))):
    print("skip - a disk that hangs: needs loop devices, and control groups that throttle them")
else:
    hung_disk()
    nothing_locked()
checks.end()
