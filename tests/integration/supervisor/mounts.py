#!/usr/bin/env python3
"""Motet holds nothing that is not its own: an umount is a real one after a start, after the replacement of each process, and after an
upgrade in place. The test is process 1 of namespaces of its own, and its mounts are private, so no copy of them ends by propagation.
"""

import contextlib
import glob
import os
import shutil
import signal
import subprocess
import sys

sys.path[0] += "/.."
from harness import BUILD, Checks, Cluster, binary, has_knet, need_namespaces, skip, wait_for
from harness.children import all_ready, replace
from harness.confinement import children
from harness.processes import tree

DEVICES = {"/dev/null", "/dev/kmsg", "/dev/urandom", "/dev/random"}
AS_UNIT = ["unshare", "-m", "--propagation", "slave", "sh", "-c", 'SYSTEMD_EXEC_PID=$$ exec "$@"', "-"]


def must(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True, timeout=30).stdout.strip()


class Disk:
    """A mounted ext4."""

    def __init__(self, cluster, name):
        self.point, self.image = cluster.file(name), cluster.file(name.replace("/", "-") + ".img")
        os.makedirs(self.point)
        must("mkfs.ext4", "-q", self.image, "8M")
        must("mount", "-o", "loop", self.image, self.point)

    def in_use(self):
        """As another host would see it."""
        return "needs_recovery" in must("dumpe2fs", "-h", self.image)

    def unmounts(self):
        return subprocess.run(["umount", self.point], timeout=30).returncode == 0 and not self.in_use()


def foreign_files(node):
    """What the node's processes have open or as their directory, beyond its own files and the kernel's."""
    own = (f"{BUILD}/motet-", f"{BUILD}/.libs/motet-", node.run_dir, node.state_dir, node.log_path, node.cluster.file("authkey"))
    own += ("/memfd:", "/proc/", "/sys/")
    found = []
    for pid in (node.daemon(), *children(node).values()):
        for link in (f"/proc/{pid}/cwd", f"/proc/{pid}/root", *glob.glob(f"/proc/{pid}/fd/*")):
            with contextlib.suppress(FileNotFoundError):
                path = os.readlink(link)
                if path.startswith("/") and path != "/" and path not in DEVICES and not path.startswith(own):
                    found.append((link, path))
    return found


def take_over(node):
    since = len(node.log())
    node.process.send_signal(signal.SIGUSR2)
    node.wait_log("has taken over", 20, since)


def held(node):
    return node.report("status")["supervisor"].get("held_mounts", "")


def start_and_replacements(checks, transport):
    extra = f"services:\n  - {{name: counter, program: {binary('etc/examples/counter/counter')}, id: 41}}\n"
    with Cluster(1, transport, start=False, extra=extra) as cluster:
        node, disk = cluster.node(1), Disk(cluster, "at start")
        node.before = ["sh", "-c", 'cd "$0" && exec "$@" 7>inherited', disk.point]
        node.start().before = []
        wait_for("all processes", lambda: all_ready(node), 30)
        checks.that(f"{transport}: no foreign file is held after a start", not foreign_files(node), foreign_files(node))
        checks.that(f"{transport}: an umount is real after a start in that file system", disk.unmounts())
        for name in (*children(node), "supervisor"):
            disk = Disk(cluster, name)
            take_over(node) if name == "supervisor" else replace(node, name)
            checks.that(f"{transport}: an umount is real after {name} was replaced", disk.unmounts())
        checks.that(f"{transport}: no foreign file is held then", not foreign_files(node), foreign_files(node))


def under_a_unit(checks):
    with Cluster(1, start=False) as cluster:
        node, disk, state = cluster.node(1), Disk(cluster, "shared"), Disk(cluster, "state1")
        node.before = AS_UNIT
        node.start().before = []
        wait_for("all processes", lambda: all_ready(node), 30)
        wait_for("the copy to go", lambda: disk.point not in must("cat", f"/proc/{node.daemon()}/mounts"), 20)
        checks.that("the unit's namespace keeps no mount that the host does not propagate", disk.unmounts())
        checks.that("but that of its state", state.point in must("cat", f"/proc/{node.daemon()}/mounts"))
        node.stop()
        state.unmounts()


def like_a_unit(cluster):
    """A process in a unit's namespace, which motet-mounts has not yet looked at."""
    process = subprocess.Popen([*AS_UNIT, "sleep", "120"])
    cluster.clients.append(process)
    wait_for("its namespace", lambda: must("cat", f"/proc/{process.pid}/comm") == "sleep", 20)
    return process.pid


def unmounted_before(checks):
    """The unit's namespace is made some time before the supervisor looks at it."""
    with Cluster(1, start=False) as cluster:
        node, go = cluster.node(1), cluster.file("go")
        mounted, outer, gone = (Disk(cluster, name) for name in ("still mounted", "outer", "outer/gone"))
        waiting = f'for i in $(seq 300); do test -e {go} && exec "$@"; sleep 0.1; done'
        node.before = [*AS_UNIT, "sh", "-c", waiting, "-"]
        pid = node.start().process.pid
        node.before = []
        wait_for("its namespace", lambda: os.readlink(f"/proc/{pid}/ns/mnt") != os.readlink("/proc/self/ns/mnt"), 20)
        checks.that("the copy defeats an umount", not gone.unmounts())
        cluster.write("go", "")

        wait_for("a word of the mounts", lambda: all_ready(node) and held(node), 30)
        checks.that("an umount of the others is real", mounted.unmounts())
        checks.that("Motet does not write to what the host has unmounted", gone.in_use())
        health = node.ctl("status").stdout
        checks.that("Health names that and the remedy", gone.point in health and f"nsenter -t {pid} -m umount" in health, health)
        must("nsenter", "-t", str(pid), "-m", "umount", gone.point)
        wait_for("the end of the warning", lambda: not held(node), 20)
        checks.that("the remedy frees it, and the mount around it", not gone.in_use() and outer.unmounts())


def umount_meanwhile(checks):
    """strace stops motet-mounts behind its first detach, when it has already chosen the second."""
    with Cluster(1, start=False) as cluster:
        first, second, trace = Disk(cluster, "first"), Disk(cluster, "second"), cluster.write("trace", "")
        stopping = ["strace", "-o", trace, "-P", first.point, "-e", "inject=umount2:signal=STOP"]
        tracer = subprocess.Popen([*stopping, binary("motet-mounts"), str(like_a_unit(cluster)), BUILD], stderr=subprocess.PIPE, text=True)
        wait_for("the first detach", lambda: "stopped by SIGSTOP" in must("cat", trace), 20)
        must("umount", second.point)
        for pid in tree(tracer.pid):
            os.kill(pid, signal.SIGCONT)
        said = tracer.communicate(timeout=30)[1]
        checks.that("what the host unmounts meanwhile is not written to, and is named", second.in_use() and second.point in said, said)
        checks.that("the copy before it is gone", first.unmounts())


def main():
    if os.getpid() != 1:
        need_namespaces()
        if not shutil.which("mkfs.ext4") or not os.path.exists("/dev/loop-control"):
            skip("needs e2fsprogs and loop devices")
        os.execvp("unshare", ["unshare", "-m", "-p", "-f", "--kill-child", "--mount-proc", sys.executable, *sys.argv])
    os.environ["LD_LIBRARY_PATH"] = os.path.join(BUILD, "libs/worker/.libs")
    checks = Checks()
    if not has_knet():
        print("skip - the cases over knet: built without libknet")
    for transport in ("udps", "knet") if has_knet() else ("udps",):
        start_and_replacements(checks, transport)
    under_a_unit(checks)
    unmounted_before(checks)
    if shutil.which("strace"):
        umount_meanwhile(checks)
    else:
        print("skip - an umount while copies are detached: needs strace")
    checks.end()


if __name__ == "__main__":
    main()
