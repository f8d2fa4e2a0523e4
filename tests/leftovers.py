"""The process that run.py forks around each test. It ends the processes that the test leaves behind.

It is a subreaper, so every orphan of the test becomes its child, also one in another session or namespace. Its exit status is the
test's. A test that would pass fails if it leaves a process. One that broke off may not have reached its own cleanup, and stays wrong
or late as it is.
"""

from __future__ import annotations

import contextlib
import ctypes
import os
import pathlib
import signal
import subprocess
import sys
import time

from harness.build import SKIPPED
from harness.processes import alive, name_of, signal_all, tree

PR_SET_CHILD_SUBREAPER = 36
GRACE_SECONDS = 10  # for processes that were told to end, on a busy machine


def descendants() -> list[int]:
    return tree(os.getpid())[1:]


def has_children() -> bool:
    """Collects those that have ended."""
    try:
        while os.waitpid(-1, os.WNOHANG)[0]:
            pass
    except ChildProcessError:
        return False
    return True


def wait_for_children(kill: bool) -> None:
    end = time.monotonic() + GRACE_SECONDS
    while has_children() and time.monotonic() < end:
        if kill:
            signal_all(descendants(), signal.SIGKILL)
        time.sleep(0.02)


def described(pid: int) -> str:
    words = ""
    with contextlib.suppress(OSError):
        words = pathlib.Path(f"/proc/{pid}/cmdline").read_text(errors="replace").replace("\0", " ")
    return f"{' '.join(words.split())[:120] or name_of(pid)} (pid {pid})"


def run_test(command: list[str], log: pathlib.Path) -> None:
    os.setsid()  # an interrupt is for run.py, which finds the test's processes below this one
    with open(log, "wb") as file:
        for descriptor in (1, 2):
            os.dup2(file.fileno(), descriptor)
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_CHILD_SUBREAPER, ctypes.c_ulong(1), 0, 0, 0) != 0:
        sys.exit(f"not ok - the test's orphans cannot be collected: prctl: {os.strerror(ctypes.get_errno())}")
    test = subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True)
    while (ended := os.wait())[0] != test.pid:
        pass
    status = test.returncode = os.waitstatus_to_exitcode(ended[1])
    if status in (0, SKIPPED):
        wait_for_children(kill=False)
        if left := [described(pid) for pid in descendants() if alive(pid)]:
            print(f"\nnot ok - the test leaves no process behind: {'; '.join(left)}", flush=True)
            status = 1
    wait_for_children(kill=True)
    sys.exit(status if status >= 0 else 128 - status)
