"""The runner's own measurement of stalls: spans in which the machine did not run a process that only sleeps and looks at the clock.

What a node logs cannot show that, since a node that hangs by its own fault also says that it was not scheduled.
"""

from __future__ import annotations

import contextlib
import multiprocessing
import os
import tempfile
import time
from collections.abc import Iterator

VARIABLE = "MOTET_TEST_STALLS"  # names the file, which has a line for each stall: its beginning and its end, by time.monotonic()
PERIOD = 0.05
SHORTEST = 0.4  # seconds; the shortest limits in the tests, such as a heartbeat of sam, bear less than that


def _measure(path: str, runner: int) -> None:
    os.setsid()  # the kernel shares the processors among sessions first, so no test's own load counts as a stall
    last = time.monotonic()
    with open(path, "a", buffering=1) as file:
        while os.getppid() == runner:
            time.sleep(PERIOD)
            before, last = last, time.monotonic()
            if last - before >= PERIOD + SHORTEST:
                file.write(f"{before} {last}\n")


@contextlib.contextmanager
def measuring() -> Iterator[None]:
    """For the runner. Meanwhile measured() works there, and in the processes that it starts."""
    with tempfile.NamedTemporaryFile(prefix="motet-stalls-") as file:
        os.environ[VARIABLE] = file.name
        meter = multiprocessing.get_context("fork").Process(target=_measure, args=(file.name, os.getpid()))
        meter.start()
        try:
            yield
        finally:
            meter.kill()
            meter.join()


def measured(since: float, until: float) -> list[float]:
    """The seconds of each stall that reaches into this span of time.monotonic(). Where nobody measures there are none."""
    if not (path := os.environ.get(VARIABLE)):
        return []
    time.sleep(4 * PERIOD)  # the meter wakes from a stall no sooner than the caller
    with open(path) as file:
        spans = [tuple(map(float, line.split())) for line in file if line.endswith("\n")]
    return [round(ended - began, 2) for began, ended in spans if since <= ended and began <= until]
