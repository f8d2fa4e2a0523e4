#!/usr/bin/env python3
"""The section logging: places, priorities and formats, for everything and for single subsystems; the flight recorder; and
that nobody but the file chooses a file."""
from __future__ import annotations

import contextlib
import os
import re
import signal
import socket
import subprocess
import sys

sys.path[0] += "/.."
from harness import BUILD, Checks, Cluster, Node, binary, wait_for

# In a mount namespace of its own with a /dev of its own: the system log there is our socket.
OWN_DEV = """
set -e
mkdir -p "$0/dev"; mount -t tmpfs tmpfs "$0/dev"; cd "$0/dev"
for f in null zero random urandom; do touch $f; mount --bind /dev/$f $f; done
mkdir shm; touch log; mount --bind "$0/syslog" log; ln -s /proc/self/fd fd
mount --rbind "$0/dev" /dev; cd /
exec "$@"
"""

STAMPED = r"^\w{3} \d\d \d\d:\d\d:\d\d\.\d{3} "


def read(path: str) -> str:
    with contextlib.suppress(OSError):
        with open(path, errors="replace") as f:
            return f.read()
    return ""


def files(checks: Checks) -> None:
    with Cluster(1, start=False) as area:
        common, own = os.path.join(area.dir, "common.log"), os.path.join(area.dir, "cpg.log")
        with open(area.config, "a") as f:
            f.write(
                f"""logging:
  to_stderr: no
  to_logfile: yes
  logfile: {common}
  fileline: on
  function_name: on
  logger_subsys:
    - subsys: CPG
      logfile: {own}
      debug: on
    - subsys: QUORUM
      to_logfile: no
      to_stderr: yes
"""
            )
        node = area.nodes[0].start()
        checks.that("the node is up", node.wait_members(1, 30), node.log() + read(common)[-1000:])
        wait_for("both files", lambda: "motet-cpg is ready" in read(common) and "debug motet-cpg: " in read(own), 20)
        line = re.search(STAMPED + r"notice motet: (\S+):(\d+) (\w+)\(\) motet-cpg is ready", read(common), re.MULTILINE)
        checks.that(
            "a line has time, level, process, and file, line and function where they are wanted", line, read(common)[-800:]
        )
        checks.that(
            "a subsystem's lines go to its own file",
            "debug motet-cpg: " in read(own) and "motet-cpg: " not in read(common),
            (read(own)[-300:], read(common)[-500:]),
        )
        checks.that(
            "to standard error goes only who says so",
            " is ready" not in node.log() and " motet-membership: " not in node.log(),
            node.log(),
        )
        os.rename(common, common + ".1")
        node.run("corosync-cfgtool", "-L")
        checks.that(
            "after a rotation the file is made anew",
            wait_for("it", lambda: "log files reopened" in read(common), 10),
            read(common + ".1")[-300:],
        )
        refused(checks, area, node, common)
        recorder(checks, node)


def refused(checks: Checks, area: Cluster, node: Node, common: str) -> None:
    """A client may change levels, not where the supervisor writes."""
    stolen = os.path.join(area.dir, "stolen")
    for key, value in (
        ("logging.logfile", stolen),
        ("logging.logger_subsys.CPG.logfile", stolen),
        ("resources.watchdog_device", stolen),
    ):
        node.run("corosync-cmapctl", "-s", key, "str", value)
    node.run("corosync-cmapctl", "-s", "logging.debug", "str", "on")
    checks.that(
        "what comes with it from others counts",
        wait_for("the change", lambda: "changed by a client: logging.debug" in read(common), 10),
        read(common)[-500:],
    )
    checks.that("no client chooses a file", not os.path.exists(stolen), "")


def recorder(checks: Checks, node: Node) -> None:
    answer = subprocess.run(
        [binary("corosync-blackbox")], env=node.env(), text=True, capture_output=True, timeout=20, check=False
    )
    checks.that(
        "corosync-blackbox prints what has happened",
        answer.returncode == 0 and "motet-cpg is ready" in answer.stdout and "motet-membership(" in answer.stdout,
        answer,
    )
    link = os.path.join(node.state_dir, "fdata")
    checks.that(
        "from a file that fdata points to",
        os.path.islink(link) and os.path.getsize(link) > 100000,
        os.listdir(node.state_dir),
    )
    checks.that(
        "and leaves nothing in shared memory",
        not [n for n in os.listdir("/dev/shm") if n.startswith(f"qb-motet-{node.daemon()}-")],
        os.listdir("/dev/shm"),
    )
    os.unlink(os.path.realpath(link))
    os.kill(node.daemon(), signal.SIGSEGV)
    node.process.wait(timeout=20)
    checks.that("a crash writes it by itself", os.path.exists(link) and os.path.getsize(link) > 100000, os.listdir(node.state_dir))
    checks.that("and is a crash", node.process.returncode == -signal.SIGSEGV, node.process.returncode)


def system_log(checks: Checks) -> None:
    """Where standard error is the journal, every line goes there once, with its priority."""
    if (
        os.geteuid() != 0
        or subprocess.run(["unshare", "-m", "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0
    ):
        print("skip - the system log: needs root for a mount namespace")
        return
    with Cluster(1, start=False) as area:
        server = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        server.bind(os.path.join(area.dir, "syslog"))
        server.settimeout(0.2)
        with open(area.config, "a") as f:
            f.write(
                "logging:\n  to_stderr: yes\n  to_syslog: yes\n  logger_subsys:\n    - subsys: CPG\n      syslog_facility: local3\n"
            )
        node = area.nodes[0]
        node.before = ["unshare", "-m", "--propagation", "private", "sh", "-c", OWN_DEV, area.dir]
        with open(node.log_path, "w") as log:
            where = os.fstat(log.fileno())
        os.environ["JOURNAL_STREAM"] = f"{where.st_dev}:{where.st_ino}"
        try:
            node.start()
        finally:
            del os.environ["JOURNAL_STREAM"]
        lines: list[str] = []

        def heard(text: str) -> bool:
            with contextlib.suppress(TimeoutError):
                for _ in range(1000):
                    lines.append(server.recv(65536).decode(errors="replace"))
            return any(text in line for line in lines)

        checks.that(
            "the lines are there",
            wait_for("readiness", lambda: heard("motet-cpg is ready"), 30),
            (lines[-5:], node.log()[-500:]),
        )
        checks.that(
            "with their priorities",
            any(re.match(r"<29>.*notice motet: motet-cpg is ready", line) for line in lines),
            lines[-5:],
        )
        checks.that(
            "each once",
            sum("motet-cpg is ready" in line for line in lines) == 1 and "motet-cpg is ready" not in node.log(),
            node.log()[-500:],
        )
        os.kill(node.pids()["motet-cpg"], signal.SIGUSR2)  # ends it: its successor speaks
        checks.that(
            "a subsystem has a facility of its own",
            wait_for("a line of cpg", lambda: heard(" motet-cpg: "), 10)
            and all(line.startswith("<15") for line in lines if " motet-cpg: " in line),
            [line for line in lines if "motet-cpg:" in line][:3],
        )


def main() -> None:
    checks = Checks()
    os.environ.setdefault("MOTET_BUILD", BUILD)
    files(checks)
    system_log(checks)
    checks.end()


if __name__ == "__main__":
    main()
