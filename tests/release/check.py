#!/usr/bin/env python3
"""Says whether the last commit can be released; `make check-release` runs it.

It runs all parts of parts.py in a fresh clone of the commit, and ends with a table. The clone and the logs are kept under $RELEASE_DIR,
by default /var/tmp/motet-release.
"""

from __future__ import annotations

import argparse
import fcntl
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

from parts import STAGES, Part, Stages

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/integration"))
from harness.processes import alive, children, signal_all, tree

OWN_FILES = """
    tests/release/check.py tests/release/parts.py tests/releases.py tests/machines/builds.py tests/machines/lab.py
    tests/integration/harness/processes.py
""".split()
LIMIT_SECONDS = 3 * 3600  # that the gate waits for one part; then it has failed
ENDING_SECONDS = 120  # for a part that is stopped, to take its machines down
WRONG = re.compile(r"^not ok - ", re.M)
SKIPPED = re.compile(r"^skip - |^SKIP\b|, [1-9]\d* skipped in \d+ s;", re.M)  # as a test says it, make, and the runner of tests
REPEATED = re.compile(r"^LATE .* will be repeated", re.M)
NOTE = re.compile(r"^(?:note - |(?=skip - |SKIP\b))(.*)", re.M)
# Make hands its own variables down, and these would select among the tests of a part.
NOT_INHERITED = re.compile(
    r"MAKEFLAGS|MFLAGS|MAKELEVEL|TEST|SEEDS?|FIRST|COUNT|STEPS|ENGINE|RELEASE|RDMA|SUITE|TASKS|TARGETS|ARCHITECTURES|(GTEST|MOTET|DEB)_.*"
)


class Result(NamedTuple):
    word: str
    seconds: float = 0
    notes: tuple[str, ...] = ()  # what was skipped or drawn

    @property
    def passed(self) -> bool:
        return self.word in ("passed", "passed-late")


class Started(NamedTuple):
    process: subprocess.Popen[bytes]
    log: Path
    began: float


def git(*words: object, place: Path) -> str:
    return subprocess.run(["git", *map(str, words)], cwd=place, check=True, stdout=subprocess.PIPE, text=True).stdout.strip()


def judge(status: int | None, log: str) -> str:
    if WRONG.search(log) or status not in (0, 77):
        return "failed"
    if status == 77 or SKIPPED.search(log):
        return "skipped"
    return "passed-late" if REPEATED.search(log) else "passed"


def stop(pids: list[int]) -> None:
    signal_all(pids, signal.SIGTERM)
    end = time.monotonic() + ENDING_SECONDS
    while (pids := list(filter(alive, pids))) and time.monotonic() < end:
        time.sleep(0.1)
    signal_all(pids, signal.SIGKILL)


def parts_of(stages: Stages) -> dict[str, Part]:
    return {part.name: part for stage in stages for lane in stage for part in lane}


def with_needs(names: list[str], parts: dict[str, Part]) -> set[str]:
    return set(names).union(*(with_needs(list(parts[name].needs), parts) for name in names))


class Gate:
    def __init__(self, top: Path, home: Path) -> None:
        self.top, self.home, self.place = top, home, home / "tree"
        self.commit = git("rev-parse", "--short=7", "HEAD", place=top)
        self.environment = {name: value for name, value in os.environ.items() if not NOT_INHERITED.fullmatch(name)}
        self.environment["FRESH_SEED"] = str(1000 + int(git("rev-parse", "HEAD^{tree}", place=top), 16) % 1_000_000)
        self.began = time.monotonic()
        self.logs = home / "logs" / f"{time.strftime('%Y%m%d-%H%M%S')}-{self.commit}"
        self.started: dict[str, Started] = {}
        self.tried: set[str] = set()  # also a part whose start was interrupted
        self.results: dict[str, Result] = {}

    def clone(self, fresh: bool) -> None:
        """A repeat of single parts goes on with what is built."""
        git("init", "-q", self.place, place=self.home)
        git("fetch", "-q", self.top, "HEAD", place=self.place)
        git("checkout", "-q", "-f", "--detach", self.commit, place=self.place)
        if fresh:
            git("clean", "-qxdff", place=self.place)
        self.logs.mkdir(parents=True, exist_ok=True)

    def say(self, text: str) -> None:
        print(f"{(time.monotonic() - self.began) / 60:5.1f} min  {text}", flush=True)

    def start(self, part: Part) -> None:
        log = self.logs / f"{part.name}.log"
        self.say(f"{part.name}: {log}")
        self.tried.add(part.name)
        with open(log, "wb") as file:
            streams = {"stdin": subprocess.DEVNULL, "stdout": file, "stderr": file}
            process = subprocess.Popen(part.command, shell=True, cwd=self.place, env=self.environment, umask=0o22, **streams)
        self.started[part.name] = Started(process, log, time.monotonic())

    def has_ended(self, part: Part) -> bool:
        """Takes the part as far as it can go now."""
        if part.name not in self.started:
            if all(name in self.results for name in part.needs):
                if all(self.results[name].passed for name in part.needs):
                    self.start(part)
                else:
                    self.results[part.name] = Result("not run")
            return part.name in self.results
        process, log, began = self.started[part.name]
        if (status := process.poll()) is None:
            if time.monotonic() < began + LIMIT_SECONDS:
                return False
            stop(tree(process.pid))
        text = log.read_text(errors="replace")
        notes = tuple(dict.fromkeys(" ".join(note.split()) for note in NOTE.findall(text)))
        self.results[part.name] = Result(judge(status, text), time.monotonic() - began, notes)
        self.say(f"{part.name}: {self.results[part.name].word}")
        return True

    def run(self, stages: Stages, wanted: set[str]) -> None:
        others = children(os.getpid())
        try:
            for stage in stages:
                lanes = [[part for part in lane if part.name in wanted] for lane in stage]
                while any(lanes):
                    for lane in lanes:
                        if lane and self.has_ended(lane[0]):
                            lane.pop(0)
                    time.sleep(0.1)
        finally:
            # Not by `started`: an interruption may come before Popen has returned.
            stop([pid for child in children(os.getpid()) if child not in others for pid in tree(child)])

    def table(self, names: list[str]) -> int:
        """Returns how many have passed."""
        width = max(map(len, ["total", *names]))
        print(f"\n{'PART':{width}}  {'RESULT':11}  MINUTES")
        for name in names:
            result = self.results.get(name, Result("interrupted" if name in self.tried else "not run"))
            minutes = f"{result.seconds / 60:.1f}" if result.seconds else ""
            print(f"{name:{width}}  {result.word:11}  {minutes:>7}".rstrip())
            for note in result.notes:
                print(f"    {note}")
        print(f"{'total':{width}}  {'':11}  {(time.monotonic() - self.began) / 60:7.1f}  (some parts run side by side)")
        return sum(result.passed for result in self.results.values())


def main(arguments: list[str], top: Path = TOP, stages: Stages = STAGES) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("only", nargs="*", metavar="PART", help="repeat only the parts whose names begin so, after those that they need")
    only, parts = tuple(parser.parse_args(arguments).only), parts_of(stages)
    for wish in only:
        if not any(name.startswith(wish) for name in parts):
            parser.error(f"there is no part {wish}; the parts are {' '.join(parts)}")
    if not (top / ".git").exists():
        sys.exit("check-release: needs a clone of the repository, since it checks a commit and builds the last release")
    # The gate itself runs from the working tree.
    if not only and (own := git("diff", "--name-only", "HEAD", "--", *OWN_FILES, place=top)):
        sys.exit(f"check-release: {own.split()[0]} decides what is checked, and differs from the commit; commit it or undo the change")
    wanted = with_needs([name for name in parts if name.startswith(only or "")], parts)
    home = Path(os.environ.get("RELEASE_DIR", "/var/tmp/motet-release")).resolve()
    home.mkdir(parents=True, exist_ok=True)
    with open(home / "lock", "w") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"check-release: another run uses {home}; wait for its end")
        gate = Gate(top, home)
        if git("diff", "--name-only", "HEAD", place=top):
            print(f"check-release: changes that are not committed are left out; this checks {gate.commit}")
        try:
            gate.clone(fresh=not only)
            gate.run(stages, wanted)
        except KeyboardInterrupt:
            print("check-release: interrupted")
    passed = gate.table([name for name in parts if name in wanted])
    if only:
        print(f"{passed} of {len(wanted)} chosen parts have passed; only a whole run decides on a release")
    else:
        print(f"{gate.commit} {'can' if passed == len(wanted) else 'cannot'} be released: {passed} of {len(wanted)} parts have passed")
    return int(passed != len(wanted))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(main(sys.argv[1:]))
