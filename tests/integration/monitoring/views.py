#!/usr/bin/env python3
"""What an operator sees of a running ring: motetctl top on a terminal and once, motetctl status on quorum, and motetctl why with what
another node has recorded. ssh is a script here that runs the command for the other node on this machine."""

from __future__ import annotations

import os
import pty
import select
import signal
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, Late, binary, wait_for


def on_terminal(node: object, keys: list[str]) -> tuple[str, int]:
    """motetctl top with these keys pressed one after another; what it drew and its exit status."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.environ.update(node.env(), TERM="xterm")  # type: ignore[attr-defined]
        os.execv(binary("motetctl"), ["motetctl", "--runtime-dir", node.run_dir, "top", "--interval", "0.2"])  # type: ignore[attr-defined]
    drawn = b""
    end = time.monotonic() + 30
    waiting = list(keys)
    seen = 0
    while time.monotonic() < end:
        if select.select([terminal], [], [], 0.1)[0]:
            try:
                drawn += os.read(terminal, 65536)
            except OSError:
                break  # it has ended
        if drawn.count(b"q quit") > seen and waiting:  # a whole screen since the last key
            seen = drawn.count(b"q quit")
            os.write(terminal, waiting.pop(0).encode())
    else:
        os.kill(pid, signal.SIGKILL)
        raise Late(f"waited 30 s for the end of motetctl top, which drew {drawn[-300:]!r}", 30)
    status = os.waitpid(pid, 0)[1]
    os.close(terminal)
    return drawn.decode(errors="replace"), os.waitstatus_to_exitcode(status)


def main() -> None:
    checks = Checks()
    with Cluster(3, extra="quorum:\n  provider: corosync_votequorum\n") as area:
        first, second, third = area.nodes
        first.wait_log("quorate: ")
        once = first.ctl("top", "--once").stdout
        wanted = ("Node 1 node1", "QUORATE: ", "3 of 3 nodes", "cpg          ready", "EVENTS")
        checks.that("top --once shows node, quorum, ring, processes and events", all(w in once for w in wanted), once)
        checks.that("its lines fit a terminal of 80 columns", all(len(line) <= 80 for line in once.splitlines()), once)
        drawn, status = on_terminal(first, ["m", "s", "g", "e", "o", "p", "q"])
        shown = ("NODE NAME", "PROCESS", "GROUP", "EVENTS", "PAUSED", "\x1b[?1049l")
        good = status == 0 and all(w in drawn for w in shown)
        checks.that("top on a terminal follows its keys and leaves it as it was", good, (status, drawn[-800:]))
        answer = first.ctl("status").stdout
        checks.that("status says whether the node is quorate", "Quorate     yes: " in answer, answer)
        checks.that("so does its JSON", first.status()["membership"]["quorate"] is True, first.status()["membership"])

        # A node whose membership is killed leaves the ring for a moment and comes back; the others can ask it why.
        os.kill(third.pids()["motet-membership"], 9)
        wait_for("its return", lambda: "left: 3" in first.log() and first.members() == 3, 30)
        programs = os.path.dirname(binary("motetctl"))
        fake = area.write("ssh", f"#!/bin/sh\nfor command; do :; done\nexec {programs}/$command\n")
        os.chmod(fake, 0o755)
        env = dict(first.env(), PATH=f"{area.dir}:{os.environ['PATH']}", MOTET_RUNTIME_DIR=third.run_dir)
        p = first.client("motetctl", "--runtime-dir", first.run_dir, "why", "--all", "--verbose", env=env)
        out, err = p.communicate(timeout=60)
        checks.that("why tells the last change of the ring", p.returncode == 0 and "The ring changed last at" in out, (out, err))
        recorded = "engine-killed" in out and "signal 9" in " ".join(out.split())
        checks.that("and what the other node recorded: its membership was killed", recorded, (out, err))
        wait_for("the warning that the node was lost", lambda: "[node-lost]" in first.ctl("status").stdout, 30)
    checks.end()


main()
