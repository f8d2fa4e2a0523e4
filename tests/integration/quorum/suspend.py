#!/usr/bin/env python3
"""Leases run out in time while a machine is suspended or its clock is slewed. A machine that once was suspended keeps its
quorum, also through a take-over."""
from __future__ import annotations

import os
import shutil
import signal
import struct
import subprocess
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, Node, binary, freeze, wait_for
from harness.processes import children
from harness.witness import Witness, overlaps, upsets, wait_not_quorate, wait_together

QUORUM = "quorum:\n  provider: corosync_votequorum\n"
ONCE_SUSPENDED = ["unshare", "--time", "--boottime", "86400"]
PROGRAMS = ("motet", *(f"motet-{name}" for name in ("config", "membership", "cpg", "confdb", "quorum", "sam", "admin", "mounts")))


def suspended(checks: Checks) -> None:
    """The others go on without the node, and do not answer when it wakes: it has only its own clock to go by."""
    with Cluster(3, start=False, extra=QUORUM) as cluster:
        *others, sleeper = cluster.nodes
        slept = cluster.write("slept", "\0" * 8)
        sleeper.before = ["env", f"LD_PRELOAD={binary('slept')}", f"MOTET_TEST_SLEPT={slept}"]
        for node in cluster.nodes:
            node.start()
        sleeper.before = []
        cluster.wait_members(3)
        *awake, asleep = witnesses = [Witness(cluster, n) for n in (1, 2, 3)]
        wait_together(witnesses)

        sleeper.pause()
        time.sleep(0.1)  # no clock may go back
        began = time.monotonic_ns()
        wait_together(awake)
        for node in others:
            node.pause()
        with open(slept, "r+b") as file:
            file.write(struct.pack("q", time.monotonic_ns() - began))
        sleeper.resume()
        wait_not_quorate(asleep)
        checks.that("after a suspend the node answers nobody by its old leases", not overlaps(witnesses), overlaps(witnesses))
        for node in others:
            node.resume()
        wait_together(witnesses, 60)


def slewed(checks: Checks) -> None:
    """With a T of 11 s, a twelfth is far more than the quarter of a second that the granter of a lease adds."""
    with Cluster(3, start=False, extra=QUORUM, token=4400) as cluster:
        *others, slow = cluster.nodes
        slewing = ["env", f"LD_PRELOAD={binary('slewed')}", f"MOTET_TEST_SLEWED={time.monotonic_ns()}"]
        slow.before = slewing
        for node in cluster.nodes:
            node.start()
        slow.before = []
        cluster.wait_members(3)
        witnesses = [Witness(cluster, n, ask=False) for n in (1, 2, 3)]
        wait_together(witnesses)
        mark = cluster.file("holds")
        slow.before = slewing
        holder = slow.client("motetctl", "lock", "--untraced", "--lease", 8, "job", "--", "sh", "-c", f">{mark}; exec sleep 60")
        slow.before = []
        wait_for("the holder", lambda: os.path.exists(mark), 30)

        checks.watch()
        freeze(*children(holder.pid))  # now only its timer ends the command
        frozen = time.monotonic()
        for node in others:
            node.pause()
        time.sleep(1)  # the last leases reach the quorum worker
        slow.wait_published()
        left = max(slow.leases()[node.number] for node in others)
        due = time.monotonic() + left
        status = holder.wait(30)
        lasted = time.monotonic() - frozen
        wait_not_quorate(witnesses[2])
        late = next(word.read for word in witnesses[2].words if word.read > frozen and not word.quorate) - due
        print(f"# the node knew {late:.3f} s after the end of its leases, and the command lasted {lasted:.2f} s")
        checks.in_time("a slewed clock lengthens no lease", late < 0.25, late)
        checks.in_time("nor the lease of a lock, with its half second", status == 75 and lasted < 8.5, (status, lasted))
        checks.that("Health does not warn of a correction", "clock-slewed" not in troubles(slow), troubles(slow))
        for node in others:
            node.resume()


def install(folder: str) -> None:
    """As a package does: running programs keep their old files."""
    for name in PROGRAMS:
        shutil.copy(binary(name), os.path.join(folder, "new"))
        os.rename(os.path.join(folder, "new"), os.path.join(folder, name))


def troubles(node: Node) -> list[str]:
    """But for the warning that every plain pair has, and those that a sleep and an upgrade leave."""
    names = node.report("health")["health"]["trouble_names"]
    return [name for name in names if name not in ("no-tie-breaker", "node-paused", "token-late", "restart-needed")]


def replaced(checks: Checks) -> None:
    """The supervisor and the workers are replaced, and the membership process stays."""
    with Cluster(2, start=False, extra=QUORUM) as cluster:
        one, two = cluster.nodes
        folder = cluster.file("programs")
        os.mkdir(folder)
        install(folder)
        two.before, two.program = ONCE_SUSPENDED, os.path.join(folder, "motet")
        for node in cluster.nodes:
            node.start()
        two.before = []
        cluster.wait_members(2)
        witnesses = [Witness(cluster, n) for n in (1, 2)]
        wait_together(witnesses)

        checks.watch()
        began, worker = time.monotonic(), two.pids()["motet-quorum"]
        install(folder)
        os.kill(two.daemon(), signal.SIGUSR2)
        two.wait_log("motet-membership still runs the program from before", 30)
        checks.that("the quorum worker is a new one", two.pids()["motet-quorum"] != worker)
        time.sleep(3)  # longer than a lease
        checks.steady("quorum is kept", not upsets(witnesses, began), upsets(witnesses, began))
        wait_for("good health", lambda: not troubles(two), 20, lambda: troubles(two))
        children = two.status()["supervisor"]["children"]
        crashed = [child for child in children if child["last_exit"] not in ("", "replaced after an upgrade")]
        checks.that("the node is well, and no process has ended but for the upgrade", children and not crashed, children)

        # A worker that takes the leases for longer than they are would wait for a day.
        freeze(two.pids()["motet-membership"])
        one.pause()
        wait_not_quorate(witnesses[1], 8)
        events = two.report("events")["events"]
        hung = [event for event in events if (event.get("process"), event["kind"]) == ("membership", "hung")]
        checks.in_time("leases run out before membership is replaced", not hung, hung)


def main() -> None:
    checks = Checks()
    suspended(checks)
    slewed(checks)
    if subprocess.run([*ONCE_SUSPENDED, "true"], capture_output=True, check=False).returncode != 0:
        print("skip - the take-over: no time namespace can be made here")
    else:
        replaced(checks)
    checks.end()


if __name__ == "__main__":
    main()
