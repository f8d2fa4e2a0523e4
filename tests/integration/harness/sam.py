"""Applications under libsam. They are tied to the test by a pipe, because supervision would bring back whatever is only killed."""

from __future__ import annotations

import contextlib
import json
import os
import signal
import subprocess
import time
from collections.abc import Sequence
from typing import Any

from .build import binary
from .node import Node
from .processes import signal_all

INTERVAL_MS = 400
PATIENCE = 60  # seconds for which the tests of sam wait


def start_tied(words: list[str], env: dict[str, str]) -> tuple[subprocess.Popen[bytes], int]:
    """The process, and the descriptor that keeps the application alive: closed by whoever wants, or by the end of the test."""
    reading, writing = os.pipe()
    process = subprocess.Popen(
        words,
        env=dict(env, SAM_APP_LIFELINE=str(reading)),
        pass_fds=(reading,),
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    os.close(reading)
    return process, writing


class App:
    """sam_app in its scenario `obeys`, and what its trace says."""

    def __init__(
        self, node: Node, directory: str, name: str, scenario: str = "obeys", interval_ms: int = INTERVAL_MS, before: Sequence[str] = ()
    ) -> None:
        self.node, self.trace = node, os.path.join(directory, name)
        words = [*before, binary("sam_app"), scenario, self.trace, str(interval_ms)]
        self.lifeline: int | None
        self.process, self.lifeline = start_tied(words, node.env())

    def lines(self) -> list[str]:
        try:
            with open(self.trace) as f:
                return f.read().splitlines()
        except OSError:
            return []

    def instances(self) -> list[tuple[int, int, int, str]]:
        """[(instance, pid, supervisor then, data found)]"""
        found = []
        for line in self.lines():
            words = line.split()
            if len(words) >= 7 and words[1] == "pid":
                found.append((int(words[0]), int(words[2]), int(words[4]), words[6]))
        return found

    def started(self) -> int:
        return sum(line.endswith(" started") for line in self.lines())

    def do(self, word: str) -> None:
        with open(self.trace + ".new", "w") as f:
            f.write(word)
        os.rename(self.trace + ".new", self.trace + ".do")

    def leaked(self) -> list[int]:
        return [int(line.split()[2]) for line in self.lines() if " leaked " in line]

    def shown(self) -> dict[str, Any]:
        """What the node knows of it, by the pid of the current instance."""
        p = self.node.ctl("sam", "show", str(self.instances()[-1][1]), "--json")
        return json.loads(p.stdout)["application"] if p.returncode == 0 else {}

    def watched(self, other_than: int = 0) -> bool:
        """Supervised, known to the node, and with a standby."""
        shown = self.shown()
        return shown.get("supervision") == "watched" and shown.get("standby", 0) != 0 and shown.get("supervisor") != other_than

    def processes(self) -> list[int]:
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                with open(f"/proc/{pid}/cmdline") as f:
                    if self.trace in f.read().split("\0"):
                        found.append(int(pid))
        return found

    def kill(self) -> None:
        """All of it. Whoever is not hit yet may be making a successor, so one pass is not enough."""
        if self.lifeline is not None:
            os.close(self.lifeline)
            self.lifeline = None
        for _ in range(200):
            pids = self.processes()
            if not pids:
                return
            signal_all(pids, signal.SIGKILL)
            time.sleep(0.05)


def kill_worker(node: Node) -> None:
    pid = node.pids().get("motet-sam")
    if pid:
        os.kill(pid, signal.SIGKILL)
