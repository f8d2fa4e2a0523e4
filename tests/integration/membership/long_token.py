#!/usr/bin/env python3
"""No limit of the supervisor or of the service manager ends a membership before token + consensus, also after a reload."""
from __future__ import annotations

import os
import signal
import socket
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, freeze, verdict, wait_for
from harness.witness import Witness, upsets, wait_together

TOKEN_MS = 5000
PATIENCE_US = TOKEN_MS * 2200
WATCHDOG_US = 3_000_000
PAUSE = 7  # seconds: longer than the limit before the reload, and well below token + consensus after it


def main() -> None:
    checks = Checks()
    with Cluster(2, start=False, options=("--hang-ms", "1000"), extra="quorum:\n  provider: corosync_votequorum\n") as cluster:
        one, two = cluster.nodes
        manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        manager.bind(cluster.file("notify"))
        manager.settimeout(20)
        one.start()
        two.before = ["env", f"NOTIFY_SOCKET={cluster.file('notify')}", f"WATCHDOG_USEC={WATCHDOG_US}"]
        two.start()
        cluster.wait_members(2)

        with open(cluster.config) as file:
            text = file.read()
        cluster.write("motet.yaml", text.replace("token: 1000", f"token: {TOKEN_MS}"))
        os.kill(one.daemon(), signal.SIGHUP)

        def is_extended() -> bool:
            asked = [line.partition("=")[2] for line in manager.recv(65536).decode().splitlines() if line.startswith("WATCHDOG_USEC=")]
            return any(int(us) >= PATIENCE_US + WATCHDOG_US // 3 for us in asked)

        checks.that("the service manager is asked to wait for as long", wait_for("a longer WATCHDOG_USEC", is_extended, 20))
        witnesses = [Witness(cluster, n) for n in (1, 2)]
        wait_together(witnesses)
        cluster.wait_leases(PAUSE + 1)

        membership, began = two.pids()["motet-membership"], time.monotonic()
        freeze(membership)
        time.sleep(PAUSE)
        stayed = not two.events(process="membership", kind="hung")
        if stayed:
            verdict.resuming()
            os.kill(membership, signal.SIGCONT)
        if checks.in_time("the pause was not much longer than planned", time.monotonic() - began < PAUSE + 2):
            checks.that("a membership process that pauses for less than that is not replaced", stayed, cluster.log_tails())
            wait_together(witnesses)
            checks.that("nobody loses a member or quorum", not upsets(witnesses, began), upsets(witnesses, began))
    checks.end()


if __name__ == "__main__":
    main()
