#!/usr/bin/env python3
"""make check-release on a small repository with parts that pass, fail, skip and are interrupted on purpose. Every suite is in the gate,
or the manual says when it is due."""

import contextlib
import fcntl
import io
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import check
import parts
from harness import Checks
from parts import Part
from releases import RELEASES

checks = Checks()


def commit(name, text):
    (top / name).write_text(text)
    check.git("add", "-A", place=top)
    check.git("-c", "user.name=t", "-c", "user.email=t@motet.invalid", "-c", "commit.gpgsign=no", "commit", "-q", "-m", name, place=top)


def part(name, command="true", *needs):
    return Part(name, f"echo {name} >>{directory}/ran; {command}", needs)


def gate(stages, *only):
    """The exit status, the table's rows without times, the parts that have run, and whether the commit can be released."""
    ran = Path(directory, "ran")
    ran.write_text("")
    with contextlib.redirect_stdout(io.StringIO()) as out:
        status = check.main(list(only), top, stages)
    rows = re.search(r"MINUTES\n(.*)^total +\d+\.\d ", out.getvalue(), re.M | re.S)[1].splitlines()
    rows = [" ".join(re.sub(r"\d+\.\d$", "", row).split()) for row in rows]
    return status, rows, ran.read_text().split(), "can be released" in out.getvalue()


def in_turn(*lane):
    return [[list(lane)]]


def expect(name, found, *wanted):
    checks.that(name, found == wanted, found)


def verdicts():
    a, b = part("a", "grep -q one source"), part("b")
    (top / "source").write_text("not committed")
    expect("a whole run checks the commit", gate(in_turn(a, b)), 0, ["a passed", "b passed"], ["a", "b"], True)
    (top / "source").write_text("one")
    changes = check.git("status", "--porcelain", "--ignored", place=top)
    checks.that("and writes nothing to the sources", not changes, changes)
    expect("chosen parts do not release it", gate(in_turn(a, b), "b"), 0, ["b passed"], ["b"], False)
    expect("a failure does not stop the others", gate(in_turn(part("a", "false"), b)), 1, ["a failed", "b passed"], ["a", "b"], False)
    interrupts = part("a", f"kill -INT {os.getpid()}; exec sleep 60")
    expect("an interruption does", gate(in_turn(interrupts, b)), 1, ["a interrupted", "b not run"], ["a"], False)
    for command, result in (
        ("exit 77", "skipped"),
        ("echo 'skip - it: no root'", "skipped"),
        ("echo '3 test programs passed, 0 failed, 1 skipped in 9 s; 0 late and repeated'", "skipped"),
        ("echo 'SKIP: tests/rdma/check_rdma'", "skipped"),
        ("echo 'not ok - it: wrong'", "failed"),
    ):
        named = re.findall(r"'((?:skip -|SKIP).*)'", command)
        expect(f"{command}: {result}", gate(in_turn(part("a", command))), 1, [f"a {result}", *named], ["a"], False)
    with open(Path(os.environ["RELEASE_DIR"], "lock")) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        try:
            said = gate(in_turn(b))
        except SystemExit as refusal:
            said = refusal.code
        checks.that("a second run is refused", "another run" in said, said)


def seeds():
    draws = in_turn(part("a", "echo note - seed $FRESH_SEED"))
    first = gate(draws)[1][-1]
    checks.that("a second try has the same seed", re.fullmatch(r"seed \d+", first) and gate(draws)[1][-1] == first, first)
    commit("source", "two")
    checks.that("other sources get another one", gate(draws)[1][-1] != first, first)


def own_files():
    (top / "tests/release").mkdir(parents=True)
    commit("tests/release/parts.py", "all parts")
    (top / "tests/release/parts.py").write_text("fewer parts")
    said = ""
    try:
        gate(in_turn(part("a")))
    except SystemExit as refusal:
        said = str(refusal)
    checks.that("a whole run is refused if its list of parts is not the commit's", "tests/release/parts.py" in said, said)


def order():
    meet = f"touch {directory}/%s; timeout 60 sh -c 'until [ -e {directory}/%s ]; do sleep 0.05; done'"
    found = gate([[[part("a", meet % ("a", "b"))], [part("b", meet % ("b", "a"))]]])
    checks.that("the lanes of a stage run side by side", found[0] == 0, found)
    build, use = part("build", "test ! -e built && sleep 0.5 && touch built"), part("use", "test -e built", "build")
    both = ["use passed", "build passed"]
    expect("a part waits for what it needs of another lane", gate([[[use], [build]]]), 0, both, ["build", "use"], True)
    found = gate([[[part("a")], [build]], [[use._replace(needs=())]]])
    checks.that("a whole run begins with a clean tree, and a stage after all lanes of the one before", found[0] == 0, found)
    again = [[[use], [part("build"), part("other")]]]
    expect("a chosen part brings what it needs, and finds what was built", gate(again, "use"), 0, both, ["build", "use"], False)
    broken = [[[use], [part("build", "false")]]]
    expect("a part whose need has failed is not run", gate(broken), 1, ["use not run", "build failed"], ["build"], False)


def needs_come_first():
    """Otherwise the gate would wait for ever."""
    ended, stuck = set(), []
    for stage in parts.STAGES:
        lanes = [list(lane) for lane in stage]
        while ready := [lane for lane in lanes if lane and ended >= set(lane[0].needs)]:
            ended.add(ready[0].pop(0).name)
        stuck += [lane[0].name for lane in lanes if lane]
    checks.that("every part of the gate can start", not stuck, stuck)


def nothing_is_left_out():
    commands = " ".join(one.command for one in check.parts_of(parts.STAGES).values() if one != parts.TOOLS)
    page = (check.TOP / "docs/internals/testing.md").read_text()
    due = " ".join(re.findall(r"^\| (`make .*) \| \w.* \|$", page.partition("\n### Beside the gate\n")[2].partition("\n#")[0], re.M))
    suite = r"\b(check(?:-[a-z]+)?|distcheck|fuzz|lint(?:-all)?|model|sim)\b(?![.-])"
    suites = set(re.findall(suite, (check.TOP / "Makefile").read_text())) - {"check-release"}
    silent = suites - set(re.findall(suite, f"{commands} {due}"))
    checks.that("every suite is in the gate, or the manual says when it is due", "check-packaging" in suites and not silent, silent)
    ask = [sys.executable, "-c", "import check; print(*check.PARTS)"]
    clusters = subprocess.check_output(ask, cwd=check.TOP / "tests/kernels", text=True).split()
    silent = [name for name in clusters if name not in parts.KERNELS and f"`{name}`" not in due]
    checks.that("so is every cluster on kernels", set(parts.KERNELS) < set(clusters) and not silent, silent)
    machines = (check.TOP / "tests/machines/check.py").read_text()
    steps, usual = re.findall(r'^ +case "(\w+)":', machines, re.M), re.findall(r'USUAL_STEPS = "(.*)"', machines)[0].split(",")
    silent = [name for name in steps if name not in usual and not re.search(rf"--only [\w,]*\b{name}\b", due)]
    checks.that("and every step on machines", set(usual) < set(steps) and not silent, silent)
    released = dict(re.findall(r"^\| (0\.\d+) \| (\w{7}) \|", (check.TOP / "docs/reference/versions.md").read_text(), re.M))
    checks.that("the tests know the releases that the manual lists", released == RELEASES, released)


signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job ignores it
needs_come_first()
nothing_is_left_out()
if not shutil.which("git"):
    print("skip - the runs of make check-release: git is not installed")
    checks.end()
with tempfile.TemporaryDirectory(prefix="motet-test-") as directory:
    os.environ["RELEASE_DIR"] = f"{directory}/work"
    top = Path(directory, "repository")
    check.git("init", "-q", top, place=Path(directory))
    commit("source", "one")
    verdicts()
    seeds()
    order()
    own_files()
checks.end()
