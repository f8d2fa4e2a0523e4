#!/usr/bin/env python3
"""motet under a service manager, played by a socket of our own: what it says there, and that nothing that heals by itself keeps
a node out of its cluster: a log file, a metrics port, names that come later."""
from __future__ import annotations

import contextlib
import os
import socket
import stat
import sys
import urllib.request

sys.path[0] += "/.."
from harness import BUILD, Checks, Cluster, Node, binary, wait_for
from harness.loopback import free_port


class Manager:
    """Listens where NOTIFY_SOCKET points to, while nodes are started."""

    def __init__(self, directory: str) -> None:
        self.path = os.path.join(directory, "notify")
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self.socket.bind(self.path)
        self.lines: list[str] = []

    def read(self) -> list[str]:
        with contextlib.suppress(BlockingIOError):
            for _ in range(10000):
                self.lines += self.socket.recv(65536).decode().splitlines()
        return self.lines

    def start(self, node: Node) -> None:
        os.environ["NOTIFY_SOCKET"] = self.path
        try:
            node.start()
        finally:
            del os.environ["NOTIFY_SOCKET"]


def life(checks: Checks) -> None:
    with Cluster(1, start=False) as area:
        node, manager = area.nodes[0], Manager(area.dir)
        manager.start(node)
        checks.that("readiness is said", wait_for("READY=1", lambda: "READY=1" in manager.read(), 30), node.log()[-800:])
        checks.that(
            "and that all services are ready",
            wait_for("the status", lambda: "STATUS=all services are ready" in manager.read(), 5),
            manager.lines,
        )
        checks.that("once", manager.lines.count("READY=1") == 1, manager.lines)
        for name in ("motet", "motet-membership", "motet-cpg"):
            pid = node.pids()[name]
            with open(f"/proc/{pid}/oom_score_adj") as f:
                score = int(f.read())
            allowed = {0} if os.geteuid() != 0 else {0, -500 if name == "motet-cpg" else -1000}
            checks.that(f"{name}: when memory runs out others go first", score in allowed, score)
        checks.that("an orderly stop", node.stop() == 0, node.log()[-500:])
        checks.that("is said", "STOPPING=1" in manager.read(), manager.lines)


def what_comes_later(checks: Checks) -> None:
    with Cluster(1, start=False) as area:
        port, folder = free_port(["127.0.0.1"]), os.path.join(area.dir, "logs")
        taken = socket.socket()
        taken.bind(("127.0.0.1", port))
        taken.listen()
        with open(area.config, "a") as f:
            f.write(f"logging:\n  to_logfile: yes\n  logfile: {folder}/motet.log\nmetrics:\n  listen: 127.0.0.1:{port}\n")
        node = area.nodes[0].start()
        checks.that(
            "a log file without a directory and a taken port keep no node out of its ring",
            node.wait_members(1, 30),
            node.log()[-1500:],
        )
        node.wait_log(" warning motet-admin: logging.logfile")
        node.wait_log("Choose another port")
        checks.that("the log file is one warning", node.log().count(" warning motet-admin: logging.logfile") == 1, node.log())
        checks.that(
            "the port is one error that says what to do",
            node.log().count("Choose another port, or stop the program that listens there") == 1,
            node.log(),
        )
        os.mkdir(folder)
        checks.that(
            "the log file is opened when it can be",
            node.wait_log(f"{folder}/motet.log is open now", 15),
            node.log()[-500:],
        )
        checks.that("and is written", wait_for("a line", lambda: os.path.getsize(f"{folder}/motet.log") > 0, 5), "")
        checks.that(
            "only for its owner and group to read", stat.S_IMODE(os.stat(f"{folder}/motet.log").st_mode) == 0o640, ""
        )
        taken.close()
        checks.that(
            "metrics are served when the port is free",
            wait_for("motet-metrics", lambda: fetched(port), 40),
            node.log()[-500:],
        )


def fetched(port: int) -> bool:
    with contextlib.suppress(OSError):
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=5) as answer:
            return b"# EOF" in answer.read()
    return False


def names(checks: Checks) -> None:
    """A reader that finds no addresses at first, in the place of the real one."""
    with Cluster(1, start=False) as area:
        libexec = os.path.join(area.dir, "libexec")
        os.mkdir(libexec)
        for name in os.listdir(BUILD):
            if (
                name.startswith("motet-")
                and os.path.isfile(os.path.join(BUILD, name))
                and os.access(os.path.join(BUILD, name), os.X_OK)
            ):
                os.symlink(binary(name), os.path.join(libexec, name))
        reader = os.path.join(libexec, "motet-config")
        os.unlink(reader)
        with open(reader, "w") as f:
            f.write(
                f"""#!/bin/sh
[ -e {area.dir}/resolves ] && exec {binary("motet-config")} "$@"
echo "{area.config}:12:17: nodelist.node.0.ring0_addr: n1 has no address" >&2
exit 4
"""
            )
        os.chmod(reader, 0o755)
        node, manager = area.nodes[0], Manager(area.dir)
        os.environ["MOTET_LIBEXECDIR"] = libexec
        try:
            manager.start(node)
        finally:
            del os.environ["MOTET_LIBEXECDIR"]
        checks.that(
            "names that do not resolve yet are waited for",
            node.wait_log("waiting until this configuration can be used", 10),
            node.log(),
        )
        extended = wait_for(
            "more time", lambda: sum(line.startswith("EXTEND_TIMEOUT_USEC=") for line in manager.read()) >= 2, 15
        )
        checks.that(
            "the manager is asked for time",
            extended and any("n1 has no address" in line for line in manager.lines),
            manager.lines,
        )
        node.wait_log("n1 has no address")
        checks.that("with one line", node.log().count("n1 has no address") == 1, node.log())
        with open(os.path.join(area.dir, "resolves"), "w"):
            pass
        checks.that("and then it starts", node.wait_members(1, 30), node.log()[-800:])


def main() -> None:
    checks = Checks()
    life(checks)
    what_comes_later(checks)
    names(checks)
    checks.end()


if __name__ == "__main__":
    main()
