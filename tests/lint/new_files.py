#!/usr/bin/env python3
"""Format and static checks of files that are newer than the first release; older files are left as they are.

new_files.py [--fix] [--all] [FILE...]     FILEs: just these. --fix formats C and C++ files in place.

clang-tidy reads each file that has changed since the commit ANALYSED: a header through one of the sources that include it. With --all,
as in make lint-all, or when its checks have changed, it reads every source. A source that was clean with the same inputs is not read
again (results.py).

It runs release 22 of clang-format and clang-tidy, flake8 and mypy. A tool that is missing is named, and is an error where CI is set.
"""

from __future__ import annotations

import concurrent.futures
import functools
import os
import re
import shlex
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from lint import results
from releases import RELEASES

COMMITS = list(RELEASES.values())
# The lint has passed on this commit. A source takes clang-tidy up to a minute, so move it on to the last commit that has passed CI.
ANALYSED = "8a416cbb"
COMPILER = shlex.split(os.environ.get("CXX", "c++"))
CACHED = "from the cache"
FORMAT, TIDY = "clang-format-22", "clang-tidy-22"
FLAGS = ["-std=c++23", "-I.", "-Ilibs/client/include", "-Ilibs/worker/include", "-Ilibs/rsm/include", "-isystem/usr/include/libxml2"]
FLAGS += ["-DHAVE_KNET=1", "-DHAVE_RDMA=1", "-DHAVE_MICROHTTPD=1"]
DEFINED = ("MOTET_VERSION", "MOTET_LIBEXECDIR", "MOTET_SYSCONFDIR", "MOTET_RUNDIR", "MOTET_STATEDIR")
FLAGS += [f'-D{name}="/{name.lower()}"' for name in DEFINED]


def changes(*between: str) -> list[list[str]] | None:
    git = ["git", "diff", "--name-status", "--find-renames", "-l0", *between]
    answer = subprocess.run(git, capture_output=True, text=True)
    return [line.split("\t") for line in answer.stdout.splitlines()] if answer.returncode == 0 else None


def new_files() -> list[str] | None:
    """Files added since then, followed through renames release by release; None where the history does not reach back so far."""
    names: set[str] = set()
    for first in range(len(COMMITS)):
        since = changes(*COMMITS[first:][:2])
        if since is None:
            return None
        names |= {change[-1] for change in since if change[0] == "A" or change[1] in names}
    return sorted(names)


def reads(name: str, found: set[str]) -> set[str]:
    """This file and all of the tree that it includes, whatever conditions stand around them."""
    found.add(name)
    with open(name, encoding="utf-8") as file:
        included = re.findall(r'^\s*#\s*include\s*[<"]([^>"]+)', file.read(), re.M)
    folders = [os.path.dirname(name), *(flag[2:] for flag in FLAGS if flag.startswith("-I"))]
    for path in {os.path.normpath(os.path.join(folder, header)) for header in included for folder in folders}:
        if path not in found and os.path.isfile(path):
            reads(path, found)
    return found


def changed_sources(sources: list[str]) -> list[str]:
    answer = subprocess.run(["git", "diff", "--name-only", "--no-renames", ANALYSED], capture_output=True, text=True)
    changed = set(answer.stdout.split())
    if answer.returncode != 0 or run(["git", "diff", "--quiet", "--ignore-matching-lines=^#", ANALYSED, "--", ".clang-tidy"])[0] != 0:
        return sources
    chosen = []
    for name in sorted(sources, key=lambda source: source not in changed):
        if unread := reads(name, set()) & changed:
            chosen.append(name)
            changed = changed - unread
    return chosen


def is_python(name: str) -> bool:
    if name.endswith(".py"):
        return True
    with open(name, "rb") as file:
        first = file.readline(200)
    return first.startswith(b"#!") and b"python" in first


def run(command: list[str]) -> tuple[int, str]:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return done.returncode, done.stdout


@functools.cache
def tidy_version() -> str:
    """Without the line that names this machine's processor."""
    return re.sub(r".*Host CPU.*", "", run([TIDY, "--version"])[1])


@functools.cache
def headers_of_gcc() -> str:
    """By itself Clang would read the C++ library of Debian's compiler."""
    return "--gcc-install-dir=" + os.path.dirname(os.path.realpath(run([*COMPILER, "-print-libgcc-file-name"])[1].strip()))


def tidy(name: str, new_headers: set[str]) -> tuple[int, str]:
    flags = ["-std=gnu23", *FLAGS[1:]] if name.endswith(".c") else FLAGS
    of_tree = reads(name, set())
    headers = "^(./)?(" + "|".join(map(re.escape, sorted(new_headers & of_tree))) + ")$" if new_headers & of_tree else "^$"
    options = ["--quiet", "--warnings-as-errors=*", f"--header-filter={headers}"]
    if name.startswith("tests/"):
        options.append("--checks=-clang-analyzer-*")  # it follows every way through GoogleTest's macros, for minutes a file
    # The compiler names the system's headers too. Their text counts as it stands, since a comment can silence a check.
    failed, rule = run([*COMPILER, "-x", "c" if name.endswith(".c") else "c++", "-M", *flags, name])
    inputs = of_tree | {word for word in rule.split() if os.path.isfile(word)}
    key = results.key_of([tidy_version(), run([TIDY, "--dump-config", name, "--"])[1], name, *options, *flags], inputs)
    if not failed and results.is_clean(key):
        return 0, CACHED
    status, text = run([TIDY, *options, name, "--", headers_of_gcc(), *flags])
    if status == 0:
        results.note_clean(key)
    return status, "" if status == 0 else text


def main(arguments: list[str]) -> int:
    fix = "--fix" in arguments
    given = [a for a in arguments if a not in ("--fix", "--all")]
    names = given or new_files()
    if names is None:
        print("lint: the history of this tree is not complete, so new files are not known")
        return 0
    names = [n for n in names if os.path.isfile(n)]
    sources = [n for n in names if n.endswith((".cpp", ".c"))]
    if not given and "--all" not in arguments:
        sources = changed_sources(sources)
    formatted = [n for n in names if n.endswith((".cpp", ".c", ".h"))]
    scripts = [n for n in names if is_python(n)]
    jobs: list[tuple[str, list[str]]] = []
    if formatted:
        jobs.append((FORMAT, [FORMAT, *(["-i"] if fix else ["--dry-run", "--Werror"]), *formatted]))
    if scripts:
        jobs.append(("flake8", ["flake8", "--max-line-length=140", "--extend-ignore=E203,W503,E402,E704", *scripts]))
    mypy = ["mypy", "--disallow-untyped-defs", "--ignore-missing-imports", "--follow-imports=skip", "--scripts-are-modules"]
    # Tests need no annotations; the harness, which they all call, has them.
    typed = [n for n in scripts if not n.startswith("tests/") or n.startswith("tests/integration/harness/")]
    jobs += [("mypy", [*mypy, "--cache-dir=/dev/null", name]) for name in typed]
    missing = sorted({tool for tool, _ in jobs + ([(TIDY, [])] if sources else []) if shutil.which(tool) is None})
    bad = cached = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        runs = [(tool, pool.submit(run, command)) for tool, command in jobs if tool not in missing]
        if TIDY not in missing:
            headers = {n for n in formatted if n.endswith(".h")}
            runs += [(TIDY, pool.submit(tidy, name, headers)) for name in sources]
        for _, result in runs:
            status, text = result.result()
            bad += status != 0
            cached += text == CACHED
            if status != 0:
                print(text.rstrip())
    for tool in missing:
        print(f"lint: {tool} is not installed, so nothing was checked with it")
    bad += len(missing) if os.environ.get("CI") else 0
    results.forget_unused()
    analysed = f"{len(sources)} sources analysed ({cached} {CACHED})"
    print(f"lint: {len(names)} new files, {analysed}, {'no' if bad == 0 else bad} complaint{'' if bad == 1 else 's'}")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
