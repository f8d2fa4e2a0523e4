#!/usr/bin/env python3
"""Runs tests side by side and prints a line for each: run.py [--source DIR] [--jobs N] [--only NAMES] [--repeat] TEST... or --list FILE

Most tests wait for clusters, so more of them run at once than there are processors. A script may say in a comment how it is run:
    # Runs first: WHY     it takes long, so the others run beside it
    # Runs alone: WHY     nothing else runs meanwhile
What a test prints goes to TEST.log, its result to TEST.trs. Exit status 77 means skipped.

A failure is final, as is a process that a test leaves behind (leftovers.py). The one exception needs --repeat, with which the runner
measures when the machine stalls. A test is then late if it prints `late - `, no `not ok - `, and ends with status 75, and a stall was
measured while it ran. It is repeated once, alone, with the same seed.
"""

from __future__ import annotations

import argparse
import contextlib
import multiprocessing
import os
import pathlib
import random
import re
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "integration"))
from harness import stalls
from harness.build import SKIPPED
from harness.processes import signal_all, tree
from harness.verdict import LATE
from leftovers import run_test

# Of one test; then it is stopped with all that it started. The run with sanitizers sets that variable, and is far slower.
LIMIT_SECONDS = 1800 if "MOTET_SIM_SEEDS" in os.environ else 900
LONG_LIMIT_SECONDS = 4 * 3600  # of one that stands in a list
WRONG_LINE = re.compile(r"^(not ok - |\[  FAILED  \])", re.M)
LATE_LINE = re.compile(r"^late - ", re.M)


class Test:
    """One test, and its process while it runs."""

    def __init__(self, name: str, source: pathlib.Path) -> None:
        self.name = name
        built = pathlib.Path(name)
        self.path = built if built.exists() else source / name
        head = "" if built.exists() and built.suffix == "" else self._head()
        self.command = [os.path.join(".", self.path)]
        self.again = f"make check TEST={os.path.splitext(os.path.basename(name))[0]}"
        self.limit = LIMIT_SECONDS
        self.alone = re.search(r"^# Runs alone: \S", head, re.M) is not None
        self.first = re.search(r"^# Runs first: \S", head, re.M) is not None
        self.process: multiprocessing.process.BaseProcess | None = None
        self.started = 0.0
        self.seconds = self.processor_seconds = 0.0
        self.result = ""
        self.repeated = False  # because it was late

    def _head(self) -> str:
        with contextlib.suppress(OSError):
            return self.path.read_text(errors="replace")[:4000]
        return ""

    def output(self, ending: str) -> pathlib.Path:
        """A file beside the test in the build tree, under the name that automake gives it."""
        stem = self.name[: -len(".sh")] if self.name.endswith(".sh") else self.name
        return pathlib.Path(stem + ending)

    def start(self) -> None:
        self.output(".log").parent.mkdir(parents=True, exist_ok=True)
        self.process = multiprocessing.get_context("fork").Process(target=run_test, args=(self.command, self.output(".log")))
        self.process.start()
        self.started = time.monotonic()

    def ended(self) -> bool:
        """Looks whether it has ended, and stops it when it takes too long."""
        assert self.process is not None
        self.seconds = time.monotonic() - self.started
        before = os.times()
        status = self.process.exitcode  # collects the process, and with it the processor time of all below it
        self.processor_seconds = sum(os.times()[2:4]) - sum(before[2:4])
        if status is None and self.seconds > self.limit:
            self.stop()
            with open(self.output(".log"), "a") as log:
                log.write(f"\nnot ok - {self.name} was stopped after {self.limit} s\n")
            status = 1
        if status is None:
            return False
        self.result = self._judge(status)
        self.output(".trs").write_text(f":test-result: {self.result}\n:repeated: {'yes' if self.repeated else 'no'}\n")
        return True

    def _judge(self, status: int) -> str:
        """The worse of what the test printed and how it ended."""
        log = self.output(".log").read_text(errors="replace")
        if WRONG_LINE.search(log):
            return "FAIL"
        if LATE_LINE.search(log):
            excused = status == LATE and not self.repeated and stalls.measured(self.started, self.started + self.seconds)
            return "LATE" if excused else "FAIL"
        return {0: "PASS", SKIPPED: "SKIP"}.get(status, "FAIL")

    def faults(self) -> list[str]:
        """The lines that say what failed, or without any the last ones."""
        lines = self.output(".log").read_text(errors="replace").splitlines()
        return [line for line in lines if WRONG_LINE.match(line) or LATE_LINE.match(line)] or lines[-20:]

    def stop(self) -> None:
        if self.process is None or self.process.exitcode is not None:
            return
        signal_all(tree(self.process.pid), signal.SIGKILL)
        self.process.join()


def listed(file: pathlib.Path, source: pathlib.Path) -> list[Test]:
    """The tests of a list: a name and a shell command on each line."""
    tests = []
    for line in file.read_text().splitlines():
        if line and not line.startswith("#"):
            name, command = line.split(maxsplit=1)
            test = Test(f"tests/long/{name}", source)
            test.command = ["sh", "-c", f"T={source}/tests; {command}"]
            test.again, test.limit = f"make check-long TEST={name}", LONG_LIMIT_SECONDS
            tests.append(test)
    return tests


def selected(names: list[str], only: list[str]) -> list[str]:
    """Those that a user means by `only`: a whole name, its last part, or that without its ending."""
    if not only:
        return names
    chosen = []
    for wish in only:
        wish = wish.removeprefix("./")
        hits = [n for n in names if wish in (n, os.path.basename(n), os.path.splitext(os.path.basename(n))[0])]
        hits = hits or [n for n in names if wish in n]
        if not hits:
            sys.exit(f"there is no test {wish}; all tests: {' '.join(sorted(os.path.splitext(os.path.basename(n))[0] for n in names))}")
        chosen += [h for h in hits if h not in chosen]
    return chosen


def used_by(path: pathlib.Path, text: str, source: pathlib.Path) -> list[pathlib.Path]:
    """The modules of the harness that a Python file imports, or the scripts beside a shell script that it names. Some may not exist."""
    if path.suffix == ".sh":
        return [path.parent / script for script in re.findall(r"\w+\.(?:sh|py)", text)]
    modules = []
    for module, names in re.findall(r"^\s*from (?:harness\b\.?|\.)(\w*) import (\([^)]*|.*)", text, re.M):
        modules += ["__init__", *([module] if module else re.findall(r"\w+", names))]
    return [source / "tests/integration/harness" / f"{module}.py" for module in modules]


def needs(names: list[str], source: pathlib.Path, programs: list[str]) -> list[str]:
    """What has to be built for these tests: themselves, or for a script everything that is installed and the test programs that it,
    or a file that it uses, names in quotes or at the end of a path."""
    targets: list[str] = []
    for name in names:
        if name in programs:
            targets.append(name)
            continue
        targets.append("all")
        texts: dict[pathlib.Path, str] = {}
        waiting = [source / name]
        while waiting:
            path = waiting.pop()
            if path not in texts and path.is_file():
                texts[path] = path.read_text(errors="replace")
                waiting += used_by(path, texts[path], source)
        named = set(re.findall(r"""["'/](\w+)(?=["'\s])""", "\n".join(texts.values())))
        targets += [p for p in programs if os.path.basename(p) in named]
    return sorted(set(targets))


def run(tests: list[Test], jobs: int) -> None:
    waiting = sorted(tests, key=lambda t: (t.alone, not t.first))
    running: list[Test] = []
    width = max(len(t.name) for t in tests)
    done = 0
    try:
        while waiting or running:
            while waiting and len(running) < jobs and not any(t.alone for t in running) and not (waiting[0].alone and running):
                test = waiting.pop(0)
                test.start()
                running.append(test)
            time.sleep(0.05)
            for test in [t for t in running if t.ended()]:
                running.remove(test)
                if test.result == "LATE":
                    print(f"LATE  {test.name} will be repeated alone", flush=True)
                    print("\n".join(f"      {line[:300]}" for line in test.faults()[:5]), flush=True)
                    test.output(".log").replace(test.output(".late.log"))
                    test.repeated = test.alone = True
                    waiting.append(test)
                    continue
                done += 1
                times = f"{test.seconds:6.1f} s, processor {test.processor_seconds:5.1f} s"
                print(f"{test.result}  {test.name:<{width}} {times}  ({done}/{len(tests)})", flush=True)
    finally:
        for test in running:
            test.stop()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--source", type=pathlib.Path, default=pathlib.Path("."), help="the source tree")
    parser.add_argument("--jobs", type=int, default=0, help="tests at once; by default two for each processor")
    parser.add_argument("--only", default="", help="names of tests, with blanks between them")
    parser.add_argument("--repeat", action="store_true", help="repeat a test that was late while the machine stalled")
    parser.add_argument("--needs", metavar="PROGRAMS", help="print what has to be built for the tests, and run none")
    parser.add_argument("--list", type=pathlib.Path, metavar="FILE", help="tests with a name and a command on each line")
    parser.add_argument("tests", nargs="*")
    options = parser.parse_args()
    long = {test.name: test for test in listed(options.list, options.source)} if options.list else {}
    names = selected(options.tests + list(long), options.only.split())
    if options.needs is not None:
        print(" ".join(needs(names, options.source, options.needs.split())))
        return 0
    tests = [long.get(name) or Test(name, options.source) for name in names]
    for test in tests:
        test.output(".trs").unlink(missing_ok=True)
    os.environ.pop(stalls.VARIABLE, None)
    chosen = "".join(f" {name}={os.environ[name]}" for name in ("SEED", "SEEDS", "FIRST", "COUNT") if os.environ.get(name))
    if os.environ.get("SEED"):  # Shell commands then need to know only the other two.
        os.environ.update(FIRST=os.environ["SEED"], SEEDS=os.environ.get("SEEDS") or "1")
    os.environ["MOTET_TEST_SEED"] = os.environ.get("MOTET_TEST_SEED") or str(random.randrange(1 << 30))
    os.environ["srcdir"] = str(options.source.resolve())  # as automake's own runner does, for tests that read files of the source tree
    begun = time.monotonic()
    with stalls.measuring() if options.repeat else contextlib.nullcontext():
        run(tests, options.jobs or 2 * len(os.sched_getaffinity(0)))
        if found := stalls.measured(begun, time.monotonic()):
            print(f"stalls of the machine: {len(found)}, the longest {max(found)} s")
    failed = [t for t in tests if t.result == "FAIL"]
    skipped = sum(t.result == "SKIP" for t in tests)
    seconds = time.monotonic() - begun
    passed, late = len(tests) - len(failed) - skipped, sum(t.repeated for t in tests)
    print(f"{passed} test programs passed, {len(failed)} failed, {skipped} skipped in {seconds:.0f} s; {late} late and repeated")
    for test in failed:
        print(f"\n--- {test.name} failed; all that it printed is in {test.output('.log')}")
        print("\n".join(test.faults()[:20]))
        # Other tests have fixed seeds, which a SEED would replace.
        drawn = re.search(r"^# drawn with( SEED=\d+)$", test.output(".log").read_text(errors="replace"), re.M)
        print(f"again: {test.again}{chosen}{drawn[1] if drawn else ''}")
    return 1 if failed else 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    sys.exit(main())
