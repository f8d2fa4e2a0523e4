#!/usr/bin/env python3
"""A reload, then the end of the workers that took part: their successors show and use the new configuration, also after the next reload."""

import os
import signal
import sys

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, Node, wait_for

QUORUM = "quorum:\n  provider: corosync_votequorum\n"


def get(node: Node, key: str) -> str:
    answer = node.run("corosync-cmapctl", "-q", "-g", key, timeout=30)
    return str(answer.stdout.strip())


def replace(node: Node, worker: str) -> bool:
    """Kills the worker; true when another one serves."""
    before = node.pids()[worker[:15]]
    os.kill(before, signal.SIGKILL)
    return bool(wait_for("a successor", lambda: node.pids().get(worker[:15], before) != before, 30))


def set_token(area: Cluster, token: int) -> None:
    with open(area.config, encoding="utf-8") as file:
        lines = [f"  token: {token}" if line.startswith("  token: ") else line for line in file.read().splitlines()]
    area.write("motet.yaml", "\n".join(lines) + "\n")


def quorate(node: Node) -> bool:
    return "Quorate:          Yes" in node.run("corosync-quorumtool", "-s").stdout


def check(checks: Checks, node: Node, token: int, when: str) -> None:
    keys = ("totem.token", "runtime.config.totem.token", "config.reload_in_progress", "config.reload_status")
    wanted = [str(token), str(token), "0", "1"]
    shown = wait_for("it", lambda: [get(node, key) for key in keys] == wanted, 30)
    checks.that(f"node {node.number}, {when}: token {token}", shown, [get(node, key) for key in keys])


def main() -> None:
    checks = Checks()
    with Cluster(2, extra=QUORUM, **UNHURRIED) as area:
        one, two = area.nodes
        for token in (11000, 12000):
            set_token(area, token)
            answer = one.run("corosync-cfgtool", "-R", timeout=30)
            checks.that("the ring takes the new file", answer.returncode == 0, (answer, one.log()[-1500:]))
            for node in area.nodes:
                check(checks, node, token, "after the reload")
            for worker in ("motet-confdb", "motet-quorum"):
                checks.that(f"{worker} is replaced", replace(two, worker), two.log()[-1500:])
            check(checks, two, token, "after the death of its workers")
            checks.that("it is quorate as before", wait_for("quorum", lambda: quorate(two), 30), two.log()[-1500:])
        answer = two.run("corosync-cfgtool", "-R", timeout=30)
        checks.that("and a successor can ask for a reload", answer.returncode == 0, (answer, two.log()[-1500:]))
    checks.end()


if __name__ == "__main__":
    main()
