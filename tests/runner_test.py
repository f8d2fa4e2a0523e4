#!/usr/bin/env python3
"""tests/run.py and tests/summary.py on scripts that fail on purpose: only a stall that the runner has measured leads to a
repeat, and CI knows its skips."""

from __future__ import annotations

import concurrent.futures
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
# The harness is shown only the stalls that stall() makes up, so a real one changes nothing here. Its calendar is at New Year.
PROLOGUE = """
import os, signal, struct, subprocess, sys, threading, time
from harness import processes, stalls, verdict
from harness.cluster import Record, freeze
first = not os.path.exists("seeds")
with open("seeds", "a") as file:
    print(verdict.seed(), file=file)
class Clock:
    ahead, localtime, sleep = 0, time.localtime, time.sleep
    offset = time.mktime((2030, 12, 31, 23, 59, 58, 0, 0, -1)) - time.monotonic()
    monotonic = classmethod(lambda cls: time.monotonic() + cls.ahead)
    time = classmethod(lambda cls: cls.monotonic() + cls.offset)
verdict.time = Clock
real, os.environ[stalls.VARIABLE] = os.environ.get(stalls.VARIABLE, ""), "stalls"
open("stalls", "w").close()
checks, log = verdict.Checks(), []
record = Record([lambda: "\\n".join(log)])
def delivered(*numbers):
    with open("deliveries", "wb") as file:
        file.write(b"".join(struct.pack("4I", 1, 1, 100, n) for n in numbers))
    record.client("ordercheck", ("--log", "deliveries"))
def stall(seconds=2):
    Clock.ahead += seconds + 0.5
    for path, now in (("stalls", Clock.monotonic()), (real, time.monotonic())):
        with open(path or os.devnull, "a") as file:
            print(now - seconds, now, file=file)
    Clock.ahead += 1
def noticed(line="warning motet-membership: this process was not scheduled for 900 ms, of the 1000 ms that a token may take", then=str):
    Clock.ahead += 1
    then()
    now = Clock.time()
    log.append(time.strftime("%b %e %H:%M:%S", time.localtime(now)) + f".{int(now % 1 * 1000):03} {line}")
    Clock.ahead += 2
def wait(meanwhile=str):
    began = Clock.monotonic()
    meanwhile()
    if first:
        raise verdict.Late("waited for something", Clock.monotonic() - began)
def stop_the_meter():
    os.environ[stalls.VARIABLE], verdict.time = real, time
    meter = processes.children(processes.parent_of(os.getppid()))[0]
    os.kill(meter, signal.SIGSTOP)
    time.sleep(1)
    os.kill(meter, signal.SIGCONT)
    verdict.wait_for("the meter", lambda: stalls.measured(0, time.monotonic()), 30)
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
    record.close(sys.exc_info()[1])
checks.end()
"""
STALL = "stall(); noticed(); "
OF_COROSYNC = "warning [MAIN  ] Corosync main process was not scheduled (@1924991986000) for 900.1234 ms (threshold is 800.0000 ms)."
ENDED = "first and log.append('motet-cpg (pid 7) ended after 5 ms: killed by signal {} (...)'); "
HUNG = "first and log.append('motet-cpg has been silent for 2000 ms. It is replaced'); " + ENDED.format(6)
LOST = "checks.steady('the ring is the same', not first)"
PROGRAM_HUNG = "\nif first: raise subprocess.TimeoutExpired('program', 30)"

# Each of these would pass in a second run.
WRONG = {
    "a broken order": "checks.that('all delivered in one order', not first)",
    "a failed check with status 0": "first and print('not ok - all delivered in one order')",
    "a failed unit test": "first and (print('[  FAILED  ] Ring.Orders'), sys.exit(1))",
    "an exception": "assert not first",
    "an exception in a thread": "in_thread(lambda: first and 1 / 0)",
    "an exit in a thread": "in_thread(lambda: first and sys.exit('a program is missing'))",
    "a crash": "first and os.kill(os.getpid(), 9)",
    "the status of lateness without its line": "stall(); first and sys.exit(verdict.LATE)",
    "a wait that ran out": "verdict.wait_for('something', lambda: not first, 0)",
    "a wait that ran out in a thread": "in_thread(wait)",
    "a wait that is used as a check": "checks.that('it comes', verdict.wait_for('it', lambda: not first, 0))",
    "a wait after a stall": "stall(); wait()",
    "a wait before a stall": "try: wait()\nfinally: stall()",
    "a wait with a stall that only a node has logged": "wait(noticed)",
    "a wait outside of any fixture": "record.close = str; wait()",
    "a program that took too long": "first and subprocess.run(['sleep', '10'], timeout=0.01)",
    "a program that hung after a stall": "stall(); Clock.ahead += 30" + PROGRAM_HUNG,
    "a check of time": "checks.in_time('quick', not first)",
    "a check of time after an earlier stall": "stall(); checks.watch(); checks.in_time('quick', not first)",
    "a process of a node that crashed and was replaced": ENDED.format(11),
    "a process of a node that hung and was replaced": HUNG,
    "a process that hung while the machine stalled": "stall(); " + HUNG,
    "a long wait with a short stall in it": "wait(lambda: (stall(), setattr(Clock, 'ahead', Clock.ahead + 30)))",
    "a failed check before a stall": "checks.that('nothing is lost', not first); wait(stall)",
    "a failed check while the machine stood still": STALL + "checks.that('nothing is lost', not first)",
    "an exception after a late check": "stall(); checks.in_time('quick', not first); assert not first",
    "a lost member on a machine that ran": LOST,
    "a lost member and a stall that only a node has logged": "noticed(); " + LOST,
    "a lost member and a stall that no node has noticed": "stall(); " + LOST,
    "a lost member after an earlier stall": STALL + "checks.watch(); " + LOST,
    "a lost member after a stall under an earlier fixture": STALL + "Record([]); " + LOST,
    "a lost member and a pause that the test made": "stall(); noticed(then=verdict.resuming); " + LOST,
    "a lost member and a crash while the machine stood still": STALL + ENDED.format(11) + LOST,
    "a stall and a process that crashed": ENDED.format(11) + "wait(stall)",
    "a stall and a process that aborted": ENDED.format(6) + "wait(stall)",
    "a stall and a broken order": "delivered(1, 0); wait(stall)",
    "a stall and a loss": "delivered(0, 2); wait(stall)",
    "a stall in a thread and a loss": "delivered(0, 2); in_thread(lambda: wait(stall))",
}
LATE = {
    "a wait with a stall in it": "delivered(0, 1); wait(stall)",
    "a check of time after a stall that the runner has really measured": "stop_the_meter(); checks.in_time('quick', not first)",
    "a wait in a thread with a stall in it": "in_thread(lambda: wait(stall))",
    "a program that hung during a stall": "stall(15); Clock.ahead += 10" + PROGRAM_HUNG,
    "a check of time after a stall": "stall(); checks.in_time('quick', not first)",
    "a lost member while the machine stood still": STALL + LOST,
    "a lost member while Corosync stood still": f"stall(); noticed('{OF_COROSYNC}'); " + LOST,
    "a stall and a process that the test has killed": ENDED.format(9) + "wait(stall)",
}


@dataclass
class Run:
    """What became of one script, beside another that passes."""

    runner: subprocess.CompletedProcess[str]
    summary: subprocess.CompletedProcess[str]
    seeds: list[str]  # one for each time that it ran
    alone: bool  # the other had ended when it was last started
    orphans: list[int]  # the pids of those that it made


def run(body: str, skips: str = "", options: tuple[str, ...] = ("--repeat",)) -> Run:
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
        env = dict(os.environ, PYTHONPATH=str(TESTS / "integration"), MOTET_TEST_SEED="", SEED="", SEEDS="", FIRST="")

        def call(program: str, *words: str) -> subprocess.CompletedProcess[str]:
            command = [sys.executable, str(TESTS / program), *words]
            return subprocess.run(command, cwd=place, env=env, capture_output=True, text=True, timeout=60, check=False)

        runner, summary = call("run.py", "--jobs", "2", *options, *scripts), call("summary.py", "--skips", "skips")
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
    with concurrent.futures.ThreadPoolExecutor(3) as pool:
        wrong, late = (dict(zip(cases, pool.map(run, cases.values()))) for cases in (WRONG, LATE))
    for name, done in wrong.items():
        checks.that(f"{name} fails the run and is not repeated", told(done, 1, 0) and len(done.seeds) == 1, done)
    for name, done in late.items():
        repeated = done.seeds == done.seeds[:1] * 2 and done.alone
        checks.that(f"{name} is repeated alone with its seed, and counted", told(done, 0, 1) and repeated, done)
    done = run("stall(); checks.in_time('quick', False)")
    checks.that("late twice fails the run", told(done, 1, 1) and len(done.seeds) == 2, done)
    done = run("wait(stall)", options=())
    checks.that("nothing is repeated without --repeat", told(done, 1, 0) and len(done.seeds) == 1, done)
    done = run("real = ''; wait(stall)")
    checks.that("nor on a test's word alone", told(done, 1, 0) or "\nstalls of the machine: " in done.runner.stdout, done)
    # Popen can return before the kernel has renamed the process, so this waits until the program has answered.
    frozen = "os.symlink('/bin/cat', 'motet-cpg'); cpg = subprocess.Popen(['./motet-cpg'], stdin=subprocess.PIPE, stdout=subprocess.PIPE); "
    frozen += "os.write(cpg.stdin.fileno(), b'x'); cpg.stdout.read(1); freeze(cpg.pid); cpg.kill(); cpg.wait(); "
    done = run(frozen + HUNG)
    checks.that("a hang that the test has caused is no failure", told(done, 0, 0), done)
    done = run(frozen + HUNG + HUNG)
    checks.that("a second one is", told(done, 1, 0), done)

    done = run("orphan(120)")
    named = f"leaves no process behind: sleep 120 (pid {done.orphans[0]})" in done.runner.stdout
    checks.that("a process that is left behind fails the run, and is named", told(done, 1, 0) and named, done)
    checks.that("and is ended", not alive(done.orphans[0]), done)
    done = run("orphan(0.3)")
    checks.that("one that is about to end does not", told(done, 0, 0), done)
    done = run("first and orphan(120); wait(stall)")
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
