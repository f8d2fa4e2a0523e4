"""Cases of one test side by side."""

from __future__ import annotations

import concurrent.futures
import subprocess
import sys
from collections.abc import Sequence

from . import verdict
from .build import SKIPPED

CASE_SECONDS = 800


def side_by_side(cases: Sequence[Sequence[str]], jobs: int) -> tuple[int, list[str]]:
    """Runs this script once with each list of arguments; returns the worst exit status and all that was printed.
    Processes rather than threads: verdict.py keeps one stack of fixtures, and one case's stalls must not excuse another."""

    def run(arguments: Sequence[str]) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, sys.argv[0], *arguments]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=CASE_SECONDS)
        print(done.stdout, end="", flush=True)
        return done

    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        ended = list(pool.map(run, cases))
    statuses = {done.returncode for done in ended} - {0, SKIPPED}
    status = 1 if statuses - {verdict.LATE} else verdict.LATE if statuses else 0
    return status, [line for done in ended for line in done.stdout.splitlines()]
