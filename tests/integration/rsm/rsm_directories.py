#!/usr/bin/env python3
"""A replica's directory under a real process: it restarts in the memory in which it ran, however long its log is, and a disk that it
has filled gets its room back."""

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, tree, wait_for
from harness.processes import name_of
from harness.rsm import Replica

STATE_MIB, COMMAND_KIB = 48, 64


def peak_mib(replica: Replica) -> float:
    pid = next(pid for pid in tree(replica.process.pid) if name_of(pid) == "rsmload")
    return int(re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def long_log(cluster: Cluster) -> None:
    """The log on disk grows to the size of the state, which is far beyond log_bytes."""
    directory = Path(cluster.file("long"))
    options = ["--nodes", 1, "--directory", directory, "--log-bytes", 1 << 20, "--timeout-ms", 400]
    first = Replica(cluster.node(1), *options, "--state", STATE_MIB, "--clients", 1, "--size", COMMAND_KIB << 10, "--pause-us", 2000)

    def size(name: str) -> int:
        return (directory / name).stat().st_size >> 20 if (directory / name).exists() else 0

    wait_for("a long log", lambda: size("snapshot") >= STATE_MIB and size("log") >= STATE_MIB * 2 // 3, 90, first.told)
    first.signal(signal.SIGUSR1)
    reports = len(first.reports())
    wait_for("its last write", lambda: len(first.reports()) > reports + 1, 30)
    writes, ran_in, log = first.last()[1], peak_mib(first), (directory / "log").stat()
    first.kill()
    second = Replica(cluster.node(1), *options)
    wait_for("the restart", lambda: second.last() == ("primary", writes), 60, lambda: (second.last(), writes, second.told()))
    checks.that("a restart needs no more memory than the run", peak_mib(second) <= ran_in + 2, (peak_mib(second), ran_in, log.st_size))
    second.kill()


def full_disk(cluster: Cluster) -> None:
    """It has room for one snapshot and the log, and not for a second snapshot."""
    disk = Path(cluster.file("small"))
    disk.mkdir()
    if os.geteuid() != 0 or subprocess.run(["mount", "-t", "tmpfs", "-o", "size=27m", "tmpfs", disk], check=False).returncode != 0:
        print("skip - a full disk: needs the right to mount")
        return
    try:
        options = ["--nodes", 1, "--directory", disk / "state", "--log-bytes", 1 << 20, "--timeout-ms", 400]
        first = Replica(cluster.node(1), *options, "--state", 8, "--clients", 1, "--size", COMMAND_KIB << 10)
        status, said = first.process.wait(90), Path(first.path).read_text().splitlines()[-1]
        checks.that("the replica stops and names the file", status == 1 and "snapshot.new: No space" in said, said)
        left = sorted(os.listdir(disk / "state"))
        checks.that("and leaves nothing unfinished", left == ["end", "lock", "log", "snapshot"] and os.statvfs(disk).f_bavail > 0, left)
        subprocess.run(["mount", "-o", "remount,size=64m", disk], check=True)
        second = Replica(cluster.node(1), *options)
        wait_for("its restart", lambda: second.last()[0] == "primary" and second.last()[1] > 200, 60, second.told)
        second.kill()
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


checks = Checks()
with Cluster(1) as nodes:
    long_log(nodes)
    full_disk(nodes)
checks.end()
