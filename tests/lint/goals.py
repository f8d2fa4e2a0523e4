#!/usr/bin/env python3
"""Every goal that `make help` names can still be made, as far as that shows without making it. Run in the build tree.

make is asked what it would do, with a shell that does nothing; the scripts that it would run, and those of tests/long.txt, are loaded.
The sources that only such goals compile are read by the compiler, unless `make lint` does that: it reads every newer source.
"""
# Runs alone: make install moves the libraries aside while it links them anew.

from __future__ import annotations

import concurrent.futures
import fnmatch
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/integration"))
from harness import Checks
from new_files import COMPILER, FLAGS

SUBMAKE = "SUBMAKE"
NOT_LINTED = ["tests/bench/cmapload.c", "tests/bench/worker_path.cpp"]  # they are older than the linters
NOT_LINTED += [f"tests/fuzz/{name}.cpp" for name in ("exercise", "replay_main", "services_fuzz", "wire_fuzz")]
LOAD = "import os, runpy, sys; sys.path.insert(0, os.path.dirname(sys.argv[1])); runpy.run_path(sys.argv[1])"


def run(*command: object, cwd: Path | None = None) -> subprocess.CompletedProcess[str]:
    environment = {name: value for name, value in os.environ.items() if name not in ("MAKEFLAGS", "MFLAGS", "MAKELEVEL")}
    environment["LC_ALL"] = "C"
    return subprocess.run(list(map(str, command)), cwd=cwd, env=environment, capture_output=True, text=True, timeout=300, check=False)


def dry_run(goal: str) -> tuple[str, list[str]]:
    """The commands of a goal and of those that it makes in turn, and what make complains of. `make -n` alone would run every line
    that calls make."""
    waiting, seen, commands, faults = [goal], {goal}, "", []
    while waiting:
        done = run("make", "-n", "-k", "SHELL=true", f"MAKE={SUBMAKE}", *waiting)
        faults += done.stderr.splitlines() if done.returncode != 0 else []
        faults += re.findall(rf"Nothing to be done for '{goal}'", done.stdout) if goal != "all" else []
        text = done.stdout.replace("\\\n", " ")
        calls = re.findall(rf"{SUBMAKE} ([^;&|>)\n]*)", text)
        waiting = sorted({word for call in calls for word in call.split() if re.fullmatch(r"[a-z][\w-]*", word)} - seen)
        seen.update(waiting)
        commands += text
    return commands, faults


def script_fault(path: Path) -> str:
    if not path.is_file():
        return "it is not there"
    text = path.read_text()
    if path.suffix != ".py":
        done = run("bash", "-n", path)
    elif '__name__ == "__main__"' in text:
        done = run(sys.executable, "-c", LOAD, path)
    else:  # loading it would run it
        done = run(sys.executable, "-c", "import ast, sys; ast.parse(open(sys.argv[1]).read())", path)
    return done.stderr[-600:] if done.returncode != 0 else ""


def source_fault(source: str) -> str:
    compiler = [*COMPILER, "-x", "c", *FLAGS[1:]] if source.endswith(".c") else [*COMPILER, *FLAGS]
    done = run(*compiler, "-fsyntax-only", source, cwd=SOURCE)
    return done.stderr[-1500:] if done.returncode != 0 else ""


def packages(checks: Checks) -> None:
    """debhelper stops at a pattern that finds no file, and at an installed file that no pattern finds."""
    with tempfile.TemporaryDirectory(prefix="motet-test-") as root:
        done = run("make", "install", "QUICK=yes", f"DESTDIR={root}")
        if not checks.that("make install works", done.returncode == 0, done.stderr[-1500:]):
            return
        files = [str(path)[len(root) :] for path in Path(root).rglob("*") if not path.is_dir()]
    places = {"systemdunitdir": "usr/lib/systemd/system", "sysusersdir": "usr/lib/sysusers.d", "tmpfilesdir": "usr/lib/tmpfiles.d"}
    places |= {"ocfdir": "usr/lib/ocf/resource.d/motet"}
    places |= {"libdir": "usr/lib/triplet", "libexecdir": "usr/libexec", "sysconfdir": "etc", "prefix": "usr"}
    for variable, debian in places.items():
        here = run("make", "-s", f"--eval=value: ; @echo $({variable})", "value").stdout.strip().rstrip("/") + "/"
        files = [f"{debian}/{name[len(here):]}" if name.startswith(here) else name for name in files]
    # As debian/rules leaves them.
    files = [name for name in files if not name.endswith((".la", "/LICENSE"))]
    lines = [line.split() for file in (SOURCE / "etc/packaging/debian").glob("*.install") for line in file.read_text().splitlines()]
    patterns = [word for words in lines for word in words[:-1] or words]
    of_source = [word for word in patterns if any((base / word).exists() for base in (SOURCE, SOURCE / "etc/packaging"))]
    idle = [pattern for pattern in patterns if pattern not in of_source and not fnmatch.filter(files, pattern)]
    checks.that("all that the Debian packages list is there", not idle, idle)
    left = [name for name in files if not any(fnmatch.fnmatch(name, pattern) for pattern in patterns)]
    checks.that("all that is installed is in a Debian package", not left, left)


def main() -> None:
    checks = Checks()
    offered = run("make", "-f", SOURCE / "Makefile", "help").stdout
    goals = sorted({"all", *re.findall(r"(?:^|; )make ([a-z][\w-]*)", offered, re.M)})
    checks.that("make help names goals", {"check", "deb", "rpm", "fuzz"} <= set(goals), offered)
    front = run("make", "-n", "-k", "-f", SOURCE / "Makefile", "SHELL=true", *goals)
    checks.that("an unconfigured tree knows them", front.returncode == 0 and "Nothing to be done" not in front.stdout, front.stderr)
    scripts = {f"tests/{name}" for name in re.findall(r"\$T/([\w/]+\.py)", (SOURCE / "tests/long.txt").read_text())}
    srcdir = re.escape(re.findall(r"^srcdir = (.*)", Path("GNUmakefile").read_text(), re.M)[0])
    for goal in goals:
        commands, faults = dry_run(goal)
        checks.that(f"make {goal} has all its rules and sources", not faults, faults)
        scripts.update(re.findall(rf"(?<!\S){srcdir}/((?:tests|etc|tools)/[\w/-]+(?:\.py)?)(?!\S)", commands))
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        looks = {f"{source} compiles": pool.submit(source_fault, source) for source in NOT_LINTED}
        looks |= {f"{script} can be loaded": pool.submit(script_fault, SOURCE / script) for script in sorted(scripts)}
        packages(checks)
        for name, look in looks.items():
            checks.that(name, not look.result(), look.result())
    checks.end()


if __name__ == "__main__":
    main()
