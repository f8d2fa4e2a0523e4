"""How a test tells wrong from late (docs/internals/testing.md).

Wrong is a line `not ok - `, and every failure that is not marked otherwise. Late is a line `late - ` and the exit status LATE; tests/run.py
repeats such a test once. This file is the only one that writes either mark of lateness.

A wait that runs out, a limit on time and a lost member are late only if the runner has measured a stall meanwhile (stalls.py).
"""

from __future__ import annotations

import datetime
import os
import random
import re
import subprocess
import sys
import threading
import time
import traceback
from collections.abc import Callable
from types import TracebackType

from . import stalls

LATE = 75  # EX_TEMPFAIL
STALLED_SHARE = 1 / 3  # of a wait that runs out; with less, what was awaited has had time enough
# Motet's line and Corosync's: when it was written, and how many milliseconds the stall had lasted.
STALL = re.compile(r"^(\w{3} [ \d]\d \d\d:\d\d:\d\d\.\d{3}) .*was not scheduled .*?for ([\d.]+) ms.*", re.M)


class Late(Exception):
    """A wait of so many seconds ran out just now."""

    def __init__(self, text: str, seconds: float) -> None:
        super().__init__(text)
        self.timeout, self.ended = seconds, time.monotonic()


WAITS = (Late, subprocess.TimeoutExpired, TimeoutError)

# What the fixtures have set up so far, until its nodes are taken down.
logs: list[Callable[[], str]] = []  # the log of each node
invariants: list[tuple[str, Callable[[], list[str]]]] = []  # what holds however slow the machine is: a name, and what speaks against it

_marks: set[str] = set()
_fixtures: list[tuple[int, int]] = []  # how much of both lists belongs to the fixtures around each open one
_watched_since = time.monotonic()
_resumed: list[float] = []
_judged: list[BaseException] = []


def _mark(word: str, text: str) -> None:
    _marks.add(word)
    print(f"{word} - {text}\n", end="", flush=True)  # one write, as threads may mark at the same time


def _status() -> int:
    return 1 if "not ok" in _marks else LATE if "late" in _marks else 0


def _logged_at(stamp: str) -> float:
    """A log has no year, and a test may run over New Year."""
    now = time.time()
    at = datetime.datetime.strptime(f"{time.localtime(now).tm_year} {stamp}", "%Y %b %d %H:%M:%S.%f")
    return (at if at.timestamp() < now + 86400 else at.replace(year=at.year - 1)).timestamp()


def logged_stalls(seconds: float) -> list[str]:
    """The nodes' lines about stalls in the last so many seconds, but for those that the test brought about itself."""
    found, since = [], time.time() - seconds
    for log in logs:
        for line in STALL.finditer(log()):
            ended = _logged_at(line[1])
            began = ended - float(line[2]) / 1000
            if since <= ended and not any(began <= at <= ended + 0.001 for at in _resumed):
                found.append(line[0])
    return found


def resuming() -> None:
    """To be called just before a node that the test has stopped is continued: the stall that it will log excuses nothing."""
    _resumed.append(time.time())


def _too_slow(name: str, evidence: object, since: float, until: float, share: float = 0) -> None:
    """A failed check that stalls would explain if they have taken more than this share of a span of time.monotonic()."""
    if (lost := sum(stalls.measured(since, until))) > (until - since) * share:
        _mark("late", f"{name}: the machine stalled for {lost:.1f} s: {evidence}")
    else:
        wrong(name, evidence)


def _wait_ran_out(error: BaseException) -> None:
    """Once for each wait, and as early as possible: only our own waits say when they have ended."""
    if error in _judged:
        return
    _judged.append(error)
    ended = getattr(error, "ended", time.monotonic())
    # A socket does not say for how long it has waited.
    _too_slow("no wait runs out", error, ended - error.timeout if hasattr(error, "timeout") else _watched_since, ended, STALLED_SHARE)


def _uncaught(kind: type[BaseException], error: BaseException, where: TracebackType | None) -> None:
    traceback.print_exception(kind, error, where)
    if isinstance(error, WAITS):
        _wait_ran_out(error)
        sys.exit(_status())


def _uncaught_in_thread(raised: threading.ExceptHookArgs) -> None:
    """The test goes on, and its checks may hold only because the thread has stopped gathering evidence."""
    traceback.print_exception(raised.exc_type, raised.exc_value, raised.exc_traceback)
    if isinstance(raised.exc_value, WAITS):
        _wait_ran_out(raised.exc_value)
    else:
        wrong("a thread of the test runs to its end", repr(raised.exc_value))


sys.excepthook = _uncaught
threading.excepthook = _uncaught_in_thread


def seed(usual: int | None = None) -> int:
    """For a test that draws at random: SEED or FIRST, else its usual one, else a new one, which the runner keeps for a repeat."""
    if given := os.environ.get("SEED") or os.environ.get("FIRST"):
        return int(given)
    if usual is not None:
        return usual
    drawn = int(os.environ.get("MOTET_TEST_SEED") or random.randrange(1 << 30))
    print(f"# drawn with SEED={drawn}", flush=True)
    return drawn


def wait_for(what: str, condition: Callable[[], object], seconds: float, evidence: Callable[[], object] = str) -> bool:
    """True as soon as the condition holds; raises Late if it does not in time."""
    end = time.monotonic() + seconds
    while True:
        over = time.monotonic() >= end  # read first: a test that was itself kept waiting looks once more
        if condition():
            return True
        if over:
            raise Late(f"waited {seconds} s for {what} {evidence()}".rstrip(), seconds)
        time.sleep(0.1)


def wrong(name: str, evidence: object) -> None:
    """A failed check, for helpers that have no Checks at hand."""
    _mark("not ok", f"{name}: {evidence}")


def at_setup(node_logs: list[Callable[[], str]]) -> None:
    """A fixture begins. The invariants that are added from now on end with it."""
    _fixtures.append((len(logs), len(invariants)))
    logs.extend(node_logs)
    watch()


def watch() -> None:
    """What Checks.in_time() and steady() ask about next begins now, so earlier stalls do not excuse it. A new fixture does this itself."""
    global _watched_since
    _watched_since = time.monotonic()


def before_teardown(error: BaseException | None) -> None:
    """Fixtures call this while their files still exist. A test that has waited in vain has not reached its own checks, and a broken order
    may be the cause: that must not be repeated away."""
    if isinstance(error, WAITS):
        _wait_ran_out(error)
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

    def _holds(self, name: str, condition: object) -> bool:
        if condition:
            print(f"ok - {name}", flush=True)
        else:
            self.bad += 1
        return bool(condition)

    def that(self, name: str, condition: object, evidence: object = "") -> bool:
        """Holds on any machine: wrong if it does not."""
        if not self._holds(name, condition):
            wrong(name, evidence)
        return bool(condition)

    def in_time(self, name: str, condition: object, evidence: object = "") -> bool:
        """Only says that something was quick enough: late if the machine has stalled since watch(), else wrong."""
        if not self._holds(name, condition):
            _too_slow(name, evidence, _watched_since, time.monotonic())
        return bool(condition)

    watch = staticmethod(watch)

    def steady(self, name: str, condition: object, evidence: object = "") -> bool:
        """Holds unless a ring loses a member, which it rightly does when the machine does not run that node for as long as a token may
        take. So it is like in_time(), and wrong also unless a node has noticed the stall. Not for order, loss or two quorate parts."""
        if not condition and (found := logged_stalls(time.monotonic() - _watched_since)):
            return self.in_time(name, condition, (found[-1], evidence))
        return self.that(name, condition, evidence)

    def end(self) -> None:
        sys.exit(_status())
