#!/usr/bin/env python3
"""A log that takes nothing (standard error that nobody reads, a log file whose device hangs) holds up no node: workers are
replaced, clients come in, the node stops in order. What waited is written when the log takes it again; what was too much is counted."""

from __future__ import annotations

import contextlib
import os
import pty
import signal
import subprocess
import sys
import threading
import time
import tty

sys.path[0] += "/.."
from harness import BUILD, Checks, Cluster, Node, binary, wait_for

LINES_MAX = 4000  # signals that make the supervisor say something


def fill(path: str) -> None:
    """Puts into a pipe or terminal whatever it takes, so that the next one who writes waits. A terminal passes things on for a while."""
    fd = os.open(path, os.O_WRONLY | os.O_NONBLOCK | os.O_NOCTTY)
    full = 0
    for _ in range(200):
        full += 1
        with contextlib.suppress(BlockingIOError):
            for _ in range(1 << 16):
                os.write(fd, b"-" * (64 if full == 1 else 1))
                full = 0
        if full == 5:
            break
        time.sleep(0.02)
    os.close(fd)


def drained(fd: int) -> bool:
    """Takes what a terminal was given, until it is silent."""
    for _ in range(200):
        time.sleep(0.05)
        try:
            os.read(fd, 1 << 20)
        except BlockingIOError:
            return True
    return False


class Reader(threading.Thread):
    """Reads everything from now on."""

    def __init__(self, fd: int) -> None:
        super().__init__(daemon=True)
        self.fd, self.data = fd, b""
        self.start()

    def run(self) -> None:
        with contextlib.suppress(OSError):
            while part := os.read(self.fd, 65536):
                self.data += part

    def text(self) -> str:
        return self.data.decode(errors="replace")


def goes_on(checks: Checks, node: Node, place: str) -> None:
    before = node.pids()["motet-cpg"]
    os.kill(before, signal.SIGKILL)
    checks.that(
        f"{place} hangs: a dead worker is replaced",
        wait_for("a new cpg", lambda: node.pids().get("motet-cpg") not in (None, before), 15),
        node.pids(),
    )
    checks.that(f"{place} hangs: clients are served", node.wait_members(1, 20), "")
    checks.that(f"{place} hangs: Health says so", wait_for("the warning", lambda: "takes nothing" in node.ctl("status").stdout, 30))


def up(node: Node) -> bool:
    """Serves clients, and every process is ready: a start still waits for its log."""

    def ready() -> bool:
        children = node.status().get("supervisor", {}).get("children", [])
        return bool(children) and all(child["state"] == "ready" for child in children)

    return node.wait_members(1, 30) and wait_for("all processes", ready, 30)


def start(node: Node, errors: int) -> None:
    os.makedirs(node.state_dir, exist_ok=True)
    node.process = subprocess.Popen(
        node.command("--foreground"), stdin=subprocess.DEVNULL, stdout=errors, stderr=errors, start_new_session=True
    )


def standard_error(checks: Checks) -> None:
    with Cluster(1, start=False) as area:
        node = area.nodes[0]
        reading, writing = os.pipe()
        start(node, writing)
        checks.that("the node is up", up(node), "")
        fill(f"/proc/self/fd/{writing}")
        # More than is kept. Each signal is a dozen lines; two that come close together are one.
        for _ in range(LINES_MAX):
            node.process.send_signal(signal.SIGUSR1)
            time.sleep(0.001)
        goes_on(checks, node, "standard error")
        log = Reader(reading)
        checks.that(
            "what was lost is counted in one line",
            wait_for("it", lambda: " lines were lost: standard error" in log.text(), 20)
            and log.text().count(" lines were lost: ") == 1,
            log.text()[-500:],
        )
        checks.that("the newest lines are there", wait_for("it", lambda: log.text().count("motet-cpg is ready") == 2, 20))
        checks.that("the node stops in order", node.stop() == 0, log.text()[-500:])
        os.close(writing)
        checks.that("the last line is there", wait_for("it", lambda: "has stopped" in log.text(), 5), log.text()[-300:])


def log_file(checks: Checks) -> None:
    """A terminal that nobody reads is a device that hangs."""
    ours, theirs = pty.openpty()
    tty.setraw(theirs)
    with Cluster(1, start=False) as area:
        with open(area.config, "a") as f:
            f.write(f"logging:\n  to_logfile: yes\n  logfile: {os.ttyname(theirs)}\n")
        node = area.nodes[0].start()
        checks.that("the node with a log file is up", up(node), node.log()[-500:])
        fill(os.ttyname(theirs))
        goes_on(checks, node, "the log file")
        wait_for("the second worker in the log", lambda: node.log().count("motet-cpg is ready") >= 2, 10)
        checks.that("other places still have every line", node.log().count("motet-cpg is ready") == 2, node.log()[-800:])
        node.run("corosync-cfgtool", "-L")
        checks.that(
            "opening the files anew waits for nothing",
            wait_for("it", lambda: "log files reopened" in node.log(), 10),
            node.log()[-500:],
        )
        answer = subprocess.run(
            [binary("corosync-blackbox")], env=node.env(), text=True, capture_output=True, timeout=30, check=False
        )
        checks.that("the flight recorder does not wait for it", "motet-cpg is ready" in answer.stdout, answer)
        since = len(node.log())
        node.process.send_signal(signal.SIGUSR2)
        checks.that(
            "nor does a supervisor that takes over",
            wait_for("it", lambda: "has taken over" in node.log()[since:], 15),
            node.log()[since:],
        )
        checks.that("the node stops in order while the file hangs", node.stop() == 0, node.log()[-500:])
        node.start()
        os.set_blocking(ours, False)
        checks.that("the file takes lines again", drained(ours), "")
        checks.that("and the node starts", up(node), node.log()[-500:])
        fill(os.ttyname(theirs))
        os.kill(node.pids()["motet-cpg"], signal.SIGKILL)
        os.kill(node.daemon(), signal.SIGSEGV)
        checks.that(
            "a crash ends it all the same",
            wait_for("its end", lambda: node.process.poll() is not None, 20) and node.process.returncode == -signal.SIGSEGV,
            node.process.poll(),
        )
    os.close(ours)
    os.close(theirs)


def main() -> None:
    checks = Checks()
    os.environ.setdefault("MOTET_BUILD", BUILD)
    log_file(checks)
    standard_error(checks)
    checks.end()


if __name__ == "__main__":
    main()
