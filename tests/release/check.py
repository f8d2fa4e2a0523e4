#!/usr/bin/env python3
"""Says whether the current commit can be released; `make check-release` runs it.

It runs the parts that have not passed yet, each in a clone of the commit, and ends with a table. Every run of a part is added to
release-results.txt in the working directory. A result counts for all commits that differ only in what its part does not run
(parts.py), and on machines for all whose packages install the same files. The other results are dropped.
Logs and clones are kept under $RELEASE_DIR, by default /var/tmp/motet-release.
"""

from __future__ import annotations

import argparse
import fcntl
import hashlib
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import NamedTuple

from parts import BESIDE, DOCUMENT, INSTALLING, LEFT_OUT, PARTS, depends

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/integration"))
from harness.processes import alive, children, signal_all, tree

RESULTS = Path("release-results.txt")
HEADING = "# Written by make check-release, a line for each run of a part: sources, commit, part, result, seconds; notes after tabs.\n"
LIMIT_SECONDS = 4 * 3600  # that the gate waits for one part; then it has failed
ENDING_SECONDS = 120  # for a part that is stopped, to take its machines down
WRONG = re.compile(r"^not ok - ", re.M)
# As a test says it, the runner of tests and CI's summary. The parts of the earlier releases run what suspend.py leaves out in CI.
SKIPPED = re.compile(r"^skip - |, [1-9]\d* skipped in \d+ s;|^SKIP (?!tests/integration/quorum/suspend\.py: the upgrade)", re.M)
REPEATED = re.compile(r"^LATE .* will be repeated", re.M)
RUN = re.compile(r"^(\w+) (\w+) (\S+) (passed|passed-late|failed|skipped|interrupted) (\d+)[ \t]*([^\r\n]*)", re.M)
NOTE = re.compile(r"^(?:note - |(?=skip - |SKIP ))(.*)", re.M)
# Make hands its own variables down, and these would select among the tests of a part.
NOT_INHERITED = re.compile(
    r"MAKEFLAGS|MFLAGS|MAKELEVEL|TEST|SEEDS?|FIRST|STEPS|ENGINE|RELEASE|RDMA|TASKS|TARGETS|ARCHITECTURES|(GTEST|MOTET|DEB|RPMBUILD)_.*"
)


class Run(NamedTuple):
    sources: str
    commit: str
    part: str
    result: str
    seconds: str
    notes: str = ""  # what was skipped or drawn, with tabs between the lines


class Started(NamedTuple):
    run: Run
    process: subprocess.Popen[bytes]
    log: Path
    began: float


def git(*words: object, place: Path) -> str:
    return subprocess.run(["git", *map(str, words)], cwd=place, check=True, stdout=subprocess.PIPE, text=True).stdout


def digest(part: str, files: list[str], *installed: str) -> str:
    """Of the part's command, of what it installs, and of what it depends on among these lines of git ls-tree."""
    lines = [PARTS.get(part, ""), *installed, *(line for line in files if depends(part, line.split("\t")[1]))]
    return hashlib.sha256("\n".join(lines).encode()).hexdigest()[:12]


def judge(status: int, log: str) -> str:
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


class Release:
    def __init__(self, top: Path, home: Path, parts: dict[str, str]) -> None:
        self.top, self.home, self.parts = top, home, parts
        self.commit = git("rev-parse", "--short=7", "HEAD", place=top).strip()
        self.files = git("ls-tree", "-r", "HEAD", place=top).splitlines()
        self.known: dict[tuple[str, ...], str] = {}
        # The clone serves as long as the files stay on which every part depends.
        self.work = home / digest("", self.files)
        text = RESULTS.read_text(errors="replace") if RESULTS.exists() else ""
        self.runs = [Run(*words) for words in RUN.findall(text) if words[2] in parts]
        self.started: dict[str, Started] = {}

    def needs(self, part: str) -> list[str]:
        return [name for suite in re.findall(r"\$BUILT_(\w+)", self.parts[part]) if (name := f"packages-{suite}") != part]

    def sources(self, part: str) -> str:
        """What a result of the part holds for. It is empty while nobody knows what the part would install."""
        builds = self.needs(part) if part.startswith(INSTALLING) else []
        if not all(map(self.has_passed, builds)):
            return ""
        key = (part, *(self.of(build)[-1].notes for build in builds))
        if key not in self.known:
            self.known[key] = digest(part, self.files, *key[1:])
        return self.known[key]

    def built(self, part: str) -> Path:
        return self.home / f"{part}.{self.sources(part)}"

    def is_built(self, part: str) -> bool:
        """Its result may have come from another machine, without the packages or for other ones."""
        mark = self.built(part) / "result"
        return self.has_passed(part) and mark.exists() and mark.read_text() == self.of(part)[-1].notes

    def of(self, part: str) -> list[Run]:
        return [run for run in self.runs if run.part == part and run.sources == self.sources(part)]

    def has_passed(self, part: str) -> bool:
        return any(run.result.startswith("passed") for run in self.of(part)[-1:])

    def save(self) -> None:
        self.runs = [run for run in self.runs if self.sources(run.part) in ("", run.sources)]
        new = RESULTS.with_suffix(".new")
        new.write_text(HEADING + "".join(f"{' '.join(run[:-1])}\t{run.notes}".rstrip() + "\n" for run in self.runs))
        new.replace(RESULTS)

    def clone(self, part: str) -> Path:
        place = self.work / (BESIDE if part == BESIDE else "tree")
        if not (place / ".git").exists():
            git("clone", "-q", "-n", self.top, place, place=self.top)
        (place / ".git/index.lock").unlink(missing_ok=True)  # of a run that was killed
        git("fetch", "-q", self.top, "HEAD", place=place)
        git("checkout", "-q", "-f", "--detach", self.commit, place=place)
        return place

    def start(self, part: str) -> None:
        """It stands as interrupted until it has ended, so that even a power cut leaves a trace."""
        place, log = self.clone(part), self.work / f"{part.replace('/', '-')}.{self.commit}.{len(self.of(part)) + 1}.log"
        print(f"{part}: {log}", flush=True)
        run = Run(self.sources(part), self.commit, part, "interrupted", "0")
        self.runs.append(run)
        self.save()
        environment = {name: value for name, value in os.environ.items() if not NOT_INHERITED.fullmatch(name)}
        # The clone is built as CI builds it, whichever part comes first.
        environment |= {"EARLIER": str(self.home / "earlier"), "CONFIGURE_FLAGS": "CFLAGS=-O1 CXXFLAGS=-O1"}
        environment["FRESH_SEED"] = str(1000 + int(run.sources, 16) % 1_000_000)
        environment |= {name.replace("packages-", "BUILT_"): str(self.built(name)) for name in self.parts if name.startswith("packages-")}
        with open(log, "wb") as file:
            process = subprocess.Popen(
                self.parts[part], shell=True, cwd=place, env=environment, stdin=subprocess.DEVNULL, stdout=file, stderr=file, umask=0o22
            )
        self.started[part] = Started(run, process, log, time.monotonic())

    def finish(self, part: str) -> None:
        run, process, log, began = self.started.pop(part)
        if (status := process.poll()) is None:
            stop(tree(process.pid))
        text = log.read_text(errors="replace")
        notes = "\t".join(dict.fromkeys(" ".join(note.split()) for note in NOTE.findall(text)))
        result = "failed" if status is None else judge(status, text)
        ended = run._replace(result=result, seconds=f"{time.monotonic() - began:.0f}", notes=notes)
        if result == "passed" and self.built(part).exists():
            (self.built(part) / "result").write_text(notes)
        self.runs = [ended if one is run else one for one in self.runs]
        self.save()

    def wait(self, part: str) -> None:
        end = time.monotonic() + LIMIT_SECONDS
        while part in self.started:
            time.sleep(0.05)
            for name, one in list(self.started.items()):
                if one.process.poll() is not None or (name == part and time.monotonic() > end):
                    self.finish(name)

    def run(self, wanted: list[str]) -> None:
        tried: set[str] = set()

        def attempt(part: str) -> None:
            if part not in tried:
                tried.add(part)
                self.start(part)
                if part != BESIDE:
                    self.wait(part)

        others = children(os.getpid())
        try:
            # Twice, because packages that are built again may void results that the first pass has accepted.
            for part in 2 * sorted(wanted, key=lambda name: name != BESIDE):
                for build in self.needs(part):
                    if not self.has_passed(part) and not self.is_built(build):
                        attempt(build)
                if not self.has_passed(part) and all(map(self.has_passed, self.needs(part))):
                    attempt(part)
            self.wait(BESIDE)
        finally:
            # Not by `started`: an interruption may come before Popen has returned.
            stop([pid for child in children(os.getpid()) if child not in others for pid in tree(child)])

    def table(self) -> bool:
        width = max(map(len, ["PART", *self.parts]))
        print(f"\n{'PART':{width}}  {'RESULT':11}  MINUTES  COMMIT   BEFORE")
        for part in self.parts:
            *before, last = self.of(part) or [Run("", "", part, "not run", "")]
            minutes = f"{int(last.seconds) / 60:.1f}" if last.seconds else ""
            print(f"{part:{width}}  {last.result:11}  {minutes:>7}  {last.commit:7}  {', '.join(run.result for run in before)}".rstrip())
            for note in filter(None, last.notes.split("\t")):
                print(f"    {note}")
        for goal, what in LEFT_OUT.items():
            print(f"left out of make {goal}: {what}")
        passed, total = sum(map(self.has_passed, self.parts)), len(self.parts)
        print(f"{self.commit} {'can' if passed == total else 'cannot'} be released: {passed} of {total} parts have passed")
        return passed == total


def main(arguments: list[str], top: Path = TOP, parts: dict[str, str] = PARTS) -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("only", nargs="*", metavar="PART", help="run only the parts whose names begin so; `none` prints the table")
    only = tuple(parser.parse_args(arguments).only)
    for wish in only:
        if wish != "none" and not any(part.startswith(wish) for part in parts):
            parser.error(f"there is no part {wish}; the parts are {' '.join(parts)}")
    if not (top / ".git").exists():
        sys.exit("check-release: needs a clone of the repository, since it checks a commit and builds earlier releases")
    home = Path(os.environ.get("RELEASE_DIR", "/var/tmp/motet-release")).resolve()
    home.mkdir(parents=True, exist_ok=True)
    with open(home / "lock", "w") as lock:
        try:
            if only != ("none",):
                fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            sys.exit(f"check-release: another run uses {home}; wait for its end, or see its table with PARTS=none")
        release = Release(top, home, parts)
        if any(not DOCUMENT.fullmatch(name) for name in git("diff", "--name-only", "HEAD", place=top).splitlines()):
            print(f"check-release: changes that are not committed are left out; this checks {release.commit}")
        try:
            release.run([part for part in parts if part.startswith(only or "")])
        except KeyboardInterrupt:
            print("check-release: interrupted; the same command goes on from here")
    return 0 if release.table() else 1


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.exit(main(sys.argv[1:]))
