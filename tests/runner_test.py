#!/usr/bin/env python3
"""tests/run.py and tests/summary.py on scripts that fail on purpose: wrong is never repeated, late once, and CI knows its skips."""

from __future__ import annotations

import os
import pathlib
import subprocess
import sys
import tempfile
import textwrap
from dataclasses import dataclass

TESTS = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(TESTS / "integration"))
from harness import Checks, alive
from harness.traffic import DELIVERED, JOIN, JOINED, LEFT, NODEDOWN, PROCDOWN, missed

# Every script notes its seed, so it knows whether this is its first run. Record is what real fixtures have, here without a node.
# The harness gets a clock that only sleeping moves, and on which a long wait runs over New Year.
PROLOGUE = """
import os, struct, subprocess, sys, threading, time
from harness import verdict
from harness.cluster import Record
first = not os.path.exists("seeds")
with open("seeds", "a") as file:
    print(verdict.seed(), file=file)
checks, log = verdict.Checks(), []
record = Record([lambda: "\\n".join(log)])
def delivered(*numbers):
    with open("deliveries", "wb") as file:
        file.write(b"".join(struct.pack("4I", 1, 1, 100, n) for n in numbers))
    record.client("ordercheck", ("--log", "deliveries"))
def wait():
    verdict.wait_for("something", lambda: not first, 0)
class Clock:
    now, localtime = time.mktime((2030, 12, 31, 23, 59, 45, 0, 0, -1)), time.localtime
    time = monotonic = classmethod(lambda cls: cls.now)
    @classmethod
    def sleep(cls, seconds):
        cls.now += seconds
verdict.time = Clock
verdict.watch()
def stall(line="warning motet-membership: this process was not scheduled for 900 ms, of the 1000 ms that a token may take", then=str):
    Clock.sleep(1)
    then()
    log.append(time.strftime("%b %e %H:%M:%S.000 ", time.localtime(Clock.now)) + line)
    Clock.sleep(1)
def long_wait(seconds=30, meanwhile=lambda: None):
    steps = [meanwhile]
    verdict.wait_for("something", lambda: steps and steps.pop()() or not first, seconds)
def in_thread(action):
    thread = threading.Thread(target=action)
    thread.start()
    thread.join()
def orphan(seconds):
    subprocess.run(["sh", "-c", f"setsid sleep {seconds} & echo $! >>orphans"], check=True)
try:
"""
EPILOGUE = """
finally:
    verdict.before_teardown(sys.exc_info()[1])
checks.end()
"""
STALL = "stall(); "
OF_COROSYNC = "warning [MAIN  ] Corosync main process was not scheduled (@1924991986000) for 900.1234 ms (threshold is 800.0000 ms)."
ENDED = "log.append('motet-cpg (pid 7) ended after 5 ms: killed by signal {} (...)'); "
HUNG = "log.append('motet-cpg has been silent for 2000 ms. It is replaced'); "

# Each of these would pass in a second run.
WRONG = {
    "a broken order": "checks.that('all delivered in one order', not first)",
    "a failed check with status 0": "first and print('not ok - all delivered in one order')",
    "a failed unit test": "first and (print('[  FAILED  ] Ring.Orders'), sys.exit(1))",
    "an exception": "assert not first",
    "an exception in a thread": "in_thread(lambda: first and 1 / 0)",
    "an exit in a thread": "in_thread(lambda: first and sys.exit('a program is missing'))",
    "a long wait in a thread": "in_thread(long_wait)",
    "a wait in vain in a thread after a loss": "delivered(0, 2); in_thread(wait)",
    "a crash": "first and os.kill(os.getpid(), 9)",
    "the status of lateness without its line": "first and sys.exit(verdict.LATE)",
    "a failed check before a wait": "checks.that('nothing is lost', not first); wait()",
    "an exception after a late check": "checks.in_time('quick', not first); assert not first",
    "a failed check while the machine stood still": STALL + "checks.that('nothing is lost', not first)",
    "a lost member on a machine that ran": "checks.steady('the ring is the same', not first)",
    "a lost member after an earlier stall": STALL + "checks.watch(); checks.steady('the ring is the same', not first)",
    "a lost member after a stall under an earlier fixture": STALL + "Record([]); checks.steady('the ring is the same', not first)",
    "a lost member and a pause that the test made": "stall(then=verdict.resuming); checks.steady('the ring is the same', not first)",
    "a long wait that ran out": "long_wait()",
    "a long wait after a stall": STALL + "long_wait()",
    "a long wait before a stall": "try: long_wait()\nfinally: stall()",
    "a long wait outside of any fixture": "verdict.before_teardown = lambda error: None; long_wait()",
    "a program that hung": "Clock.sleep(30)\nif first: raise subprocess.TimeoutExpired('program', 30)",
    "a program that hung after a stall": STALL + "Clock.sleep(30)\nif first: raise subprocess.TimeoutExpired('program', 30)",
    "a wait in vain after a process crashed": ENDED.format(11) + "wait()",
    "a wait in vain after a process aborted": ENDED.format(6) + "wait()",
    "a wait in vain after a broken order": "delivered(1, 0); wait()",
    "a wait in vain after a loss": "delivered(0, 2); wait()",
    "a lost member and a crash while the machine stood still": STALL + ENDED.format(11) + "checks.steady('the same ring', not first)",
}
LATE = {
    "a wait that ran out": "delivered(0, 1); wait()",
    "a wait that ran out in a thread": "in_thread(wait)",
    "a long wait in a thread with a stall in it": "in_thread(lambda: long_wait(30, stall))",
    "a wait of just under 30 s": "long_wait(29)",
    "a long wait with a stall in it": "long_wait(30, stall)",
    "a long wait with a stall of Corosync in it": f"long_wait(30, lambda: stall('{OF_COROSYNC}'))",
    "a program that hung during a stall": STALL + "Clock.sleep(20)\nif first: raise subprocess.TimeoutExpired('program', 30)",
    "a wait that is used as a check": "checks.that('it comes', verdict.wait_for('it', lambda: not first, 0))",
    "a program that took too long": "first and subprocess.run(['sleep', '10'], timeout=0.01)",
    "a check of time": "checks.in_time('quick', not first)",
    "a lost member while the machine stood still": STALL + "checks.steady('the ring is the same', not first)",
    "a wait in vain after a kill and a hang": ENDED.format(9) + HUNG + ENDED.format(6) + "wait()",
}


@dataclass
class Run:
    """What became of one script, beside another that passes."""

    runner: subprocess.CompletedProcess[str]
    summary: subprocess.CompletedProcess[str]
    seeds: list[str]  # one for each time that it ran
    alone: bool  # the other had ended when it was last started
    orphans: list[int]  # the pids of those that it made


def run(body: str, skips: str = "") -> Run:
    with tempfile.TemporaryDirectory(prefix="motet-test-") as directory:
        place = pathlib.Path(directory)
        (place / "tests").mkdir()
        (place / "skips").write_text(skips)
        scripts = {
            "tests/one.py": f"#!{sys.executable}{PROLOGUE}{textwrap.indent(body, '    ')}{EPILOGUE}",
            "tests/other.sh": "#!/bin/sh\nsleep 0.2\necho 'ok - fine' | tee ended\n",
        }
        for name, text in scripts.items():
            (place / name).write_text(text)
            (place / name).chmod(0o755)
        env = dict(os.environ, PYTHONPATH=str(TESTS / "integration"), MOTET_TEST_SEED="")

        def call(program: str, *words: str) -> subprocess.CompletedProcess[str]:
            command = [sys.executable, str(TESTS / program), *words]
            return subprocess.run(command, cwd=place, env=env, capture_output=True, text=True, timeout=60, check=False)

        runner, summary = call("run.py", "--jobs", "2", *scripts), call("summary.py", "--skips", "skips")
        alone = (place / "seeds").stat().st_mtime_ns >= (place / "ended").stat().st_mtime_ns
        orphans = (place / "orphans").read_text().split() if (place / "orphans").exists() else []
        return Run(runner, summary, (place / "seeds").read_text().split(), alone, list(map(int, orphans)))


def told(done: Run, status: int, late: int) -> bool:
    """Whether runner and summary both end so, and count so many late tests."""
    *_, counted, last = done.summary.stdout.splitlines()
    return (
        done.runner.returncode == done.summary.returncode == status
        and f"; {late} late and repeated\n" in done.runner.stdout
        and counted == f"{late} late and repeated"
        and last.endswith(f" passed, {status} failed")
    )


def missed_messages(checks: Checks) -> None:
    receiver, sender = (1, 10), (2, 20)
    sent = [(DELIVERED, *sender, number) for number in range(3)]
    for name, got, own, wanted in (
        ("nothing", sent, sent, []),
        ("a hole", sent[::2], sent, [(0, 2)]),
        ("everything", [], sent, [(-1, 3)]),
        ("nothing that was sent before it joined", [], [*sent, (JOINED, *receiver, JOIN)], []),
        ("the last message of a process that has left", [*sent[:2], (LEFT, *sender, PROCDOWN)], sent, [(1, 3)]),
        ("nothing of a node that was cut off", [*sent[:2], (LEFT, *sender, NODEDOWN)], sent, []),
    ):
        found = missed(got, receiver, own, sender)
        checks.that(f"a member is seen to miss {name}", found == wanted, found)


def main() -> None:
    checks = Checks()
    for name, body in WRONG.items():
        done = run(body)
        checks.that(f"{name} fails the run and is not repeated", told(done, 1, 0) and len(done.seeds) == 1, done)
    for name, body in LATE.items():
        done = run(body)
        repeated = done.seeds == done.seeds[:1] * 2 and done.alone
        checks.that(f"{name} is repeated alone with its seed, and counted", told(done, 0, 1) and repeated, done)
    done = run("verdict.wait_for('what never comes', lambda: False, 0)")
    checks.that("late twice fails the run", told(done, 1, 1) and len(done.seeds) == 2, done)

    done = run("orphan(120)")
    named = f"leaves no process behind: sleep 120 (pid {done.orphans[0]})" in done.runner.stdout
    checks.that("a process that is left behind fails the run, and is named", told(done, 1, 0) and named, done)
    checks.that("and is ended", not alive(done.orphans[0]), done)
    done = run("orphan(0.3)")
    checks.that("one that is about to end does not", told(done, 0, 0), done)
    done = run("first and orphan(120); wait()")
    checks.that("one of a late test is ended, and the test repeated", told(done, 0, 1) and not alive(done.orphans[0]), done)

    skip = "print('skip - promtool: not installed')"
    for name, body, listed, status in (
        ("a listed skip passes", skip, "one.py | promtool: | a reason", 0),
        ("a skip that is listed for another test fails", skip, "two.py | promtool: | a reason", 1),
        ("a skip of another text fails", skip, "one.py | qdevice: | a reason", 1),
        ("a skip that is listed without a reason fails", skip, "one.py | promtool: |", 1),
        ("a skipped unit test fails", "print('[  SKIPPED ] Guard.Six (0 ms)')", "", 1),
        ("a skip by status alone fails", "sys.exit(77)", "", 1),
    ):
        done = run(body, listed)
        checks.that(f"in CI {name}", done.runner.returncode == 0 and done.summary.returncode == status, done)
    missed_messages(checks)
    checks.end()


if __name__ == "__main__":
    main()
