"""How a test tells wrong from late (docs/internals/testing.md).

Wrong is a line `not ok - `, and every failure that is not marked otherwise. Late is a line `late - ` and the exit status LATE; tests/run.py
repeats such a test once. This file is the only one that writes either mark of lateness.
"""

from __future__ import annotations

import os
import random
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from types import TracebackType

LATE = 75  # EX_TEMPFAIL


class Late(Exception):
    """A wait ran out."""


WAITS = (Late, subprocess.TimeoutExpired, TimeoutError)

# What the fixtures have set up so far, until its nodes are taken down.
logs: list[Callable[[], str]] = []  # the log of each node
invariants: list[tuple[str, Callable[[], list[str]]]] = []  # what holds however slow the machine is: a name, and what speaks against it

_marks: set[str] = set()
_fixtures: list[tuple[int, int]] = []  # how much of both lists belongs to the fixtures around each open one


def _mark(word: str, text: str) -> None:
    _marks.add(word)
    print(f"{word} - {text}", flush=True)


def _status() -> int:
    return 1 if "not ok" in _marks else LATE if "late" in _marks else 0


def _uncaught(kind: type[BaseException], error: BaseException, where: TracebackType | None) -> None:
    traceback.print_exception(kind, error, where)
    if isinstance(error, WAITS):
        _mark("late", str(error))
        sys.exit(_status())


sys.excepthook = _uncaught


def seed() -> int:
    """For a test that draws at random. The runner gives a repeat the seed of the first run."""
    return int(os.environ.get("MOTET_TEST_SEED") or random.randrange(1 << 30))


def wait_for(what: str, condition: Callable[[], object], seconds: float, evidence: Callable[[], object] = str) -> bool:
    """True as soon as the condition holds; raises Late if it does not in time."""
    end = time.monotonic() + seconds
    while True:
        over = time.monotonic() >= end  # read first: a test that was itself kept waiting looks once more
        if condition():
            return True
        if over:
            raise Late(f"waited {seconds} s for {what} {evidence()}".rstrip())
        time.sleep(0.1)


def wrong(name: str, evidence: object) -> None:
    """A failed check, for helpers that have no Checks at hand."""
    _mark("not ok", f"{name}: {evidence}")


def at_setup(node_logs: list[Callable[[], str]]) -> None:
    """A fixture begins. The invariants that are added from now on end with it."""
    _fixtures.append((len(logs), len(invariants)))
    logs.extend(node_logs)


def before_teardown(error: BaseException | None) -> None:
    """Fixtures call this while their files still exist. A late test may not have reached its own checks, and a crash or a broken order may
    be why it waited in vain: these must not be repeated away."""
    if isinstance(error, WAITS) or "late" in _marks:
        for name, look in invariants:
            if faults := look():
                wrong(name, faults[:5])
    if error is not None:
        for number, log in enumerate(logs, 1):
            print(f"--- node {number}", *log().splitlines()[-25:], sep="\n", flush=True)
    outer_logs, outer_invariants = _fixtures.pop() if _fixtures else (0, 0)
    del logs[outer_logs:], invariants[outer_invariants:]


class Checks:
    """Collects named checks; prints one line each."""

    def __init__(self) -> None:
        self.bad = 0  # wrong or late

    def _note(self, word: str, name: str, condition: object, evidence: object) -> bool:
        if condition:
            print(f"ok - {name}", flush=True)
        else:
            self.bad += 1
            _mark(word, f"{name}: {evidence}")
        return bool(condition)

    def that(self, name: str, condition: object, evidence: object = "") -> bool:
        """Holds on any machine: wrong if it does not."""
        return self._note("not ok", name, condition, evidence)

    def in_time(self, name: str, condition: object, evidence: object = "") -> bool:
        """Only says that something was quick enough: late if it does not hold."""
        return self._note("late", name, condition, evidence)

    def steady(self, name: str, condition: object, evidence: object = "") -> bool:
        """Holds unless a ring loses a member, which it rightly does when the machine does not run that node for as long as a token may
        take. Late if a node's log says that this happened, else wrong. Not for order, loss, two quorate parts or crashes."""
        if not condition and (stalls := [line for log in logs for line in log().splitlines() if "was not scheduled" in line]):
            return self._note("late", name, condition, (stalls[-1], evidence))
        return self.that(name, condition, evidence)

    def end(self) -> None:
        sys.exit(_status())
