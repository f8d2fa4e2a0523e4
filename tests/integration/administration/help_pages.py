#!/usr/bin/env python3
"""motetctl has a page with an example for each verb, reads its options wherever they stand, and completes its words."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import LIBRARIES, UNHURRIED, Checks, Cluster, binary

TOP = Path(__file__).resolve().parents[3]
LIBRARY = "/usr/share/bash-completion/bash_completion"
NOWHERE = {**os.environ, "MOTET_RUNTIME_DIR": "/nonexistent", "LD_LIBRARY_PATH": LIBRARIES}
# A command line, and its exit status where no node runs.
STATUSES = {
    "": 2,
    "nothing": 2,
    "node": 2,
    "node add": 2,
    "node grow x": 2,
    "node add x --restart --dry-run": 2,
    "node replace a b c --dry-run": 2,
    "witness remove --port 1 --dry-run": 2,
    "node remove --dry-run -- x --force": 2,
    "witness key --force": 2,
    "witness add --dry-run -- -x": 2,
    "config explain --node 1": 2,
    "config convert": 2,
    "status more": 2,
    "status --timeout 0": 2,
    "--nothing health": 2,
    "health --nothing": 3,
    "health more": 3,
    "health": 2,
    "help nothing": 2,
    "help node grow": 2,
    "lock name": 2,
    "lock --list name": 2,
    "lock --timeout 0 --nodes 1 --directory /nonexistent --list": 1,
    "why --h": 2,
    "create --ti 1 --r /nonexistent --dry-run a=127.0.0.1 b=127.0.0.2": 0,
    "sam list --timeout 0": 1,
    "sam list --always": 2,
    "cluster status --force": 2,
    "sam run": 2,
    "sam run --policy never true": 2,
    "sam --policy quit run true --help --version --nothing": 0,
    "--policy=quit sam run -- false": 1,
    "--timeout 0 sam run -- true": 0,
    "--timeout=never sam list": 1,
    "--timeout 0 sam --help": 0,
    "--timeout 0 lock --list": 2,
    "confdb get -x": 1,
    "confdb get -h": 0,
    "confdb -x get x": 2,
    "-x confdb get x": 2,
    "status --r": 2,
    "lock --lis": 1,
}
# --r as the last word. Each line has a mistake that keeps the command from acting, and that is named only if all options are known.
ABBREVIATED = {"apply one two --r": "one too many", "create --r": "NODE is missing"}


def motetctl(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([binary("motetctl"), *words], text=True, capture_output=True, timeout=30, check=False, env=NOWHERE)


def offers(*words: str) -> list[str]:
    return motetctl("list-words", "--", *words).stdout.split()


def pages(checks: Checks) -> None:
    synopsis = motetctl("list-synopsis").stdout
    checks.that("motetctl(8) has the synopsis of the table", synopsis + ".SH DESCRIPTION" in (TOP / "docs/man/motetctl.8").read_text())
    checks.that("help is --help", motetctl("help").stdout == motetctl("--help").stdout != "")
    first = motetctl("help").stdout
    named = set(offers()) <= set(re.findall(r"[\w-]+", first))
    checks.that("it fits a terminal, and names each command", first.count("\n") < 24 and named, first)
    texts = [first, *(motetctl("explain", name).stdout for name in motetctl("explain").stdout.split())]
    wide = [line for page in texts for line in page.splitlines() if len(line) > 80]
    checks.that("so does each explanation", len(texts) > 50 and not wide, wide)
    names = re.findall(r"^\.B motetctl ([a-z]+(?: [a-z]+)?)", synopsis, re.M)
    checks.that("the synopsis has each verb", {"status", "node add", "sam run", "confdb load"} <= set(names), names)
    for name in names:
        page, same = motetctl("help", *name.split()), motetctl(*name.split(), "--help")
        example = re.search(rf"\nExample:\n  motetctl {name}\b(.*)", page.stdout)
        used = set(re.findall(r"--[a-z-]+", re.split(r" -- |\|", example[1])[0])) if example else {"an example"}
        fits = page.stdout.startswith(f"Usage: motetctl {name} ") and used <= set(offers(*name.split()))
        checks.that(f"{name} has a page with an example", fits and page.returncode == 0, page)
        checks.that(f"{name} --help is the same", (same.stdout, same.returncode) == (page.stdout, 0), same)


def command_lines(checks: Checks) -> None:
    for line, status in STATUSES.items():
        done = motetctl(*line.split())
        checks.that(f"motetctl {line}: exit status {status}", done.returncode == status, done)
    for line, mistake in ABBREVIATED.items():
        done = motetctl(*line.split())
        checks.that(f"motetctl {line}: its options are known", mistake in done.stderr, done)
    said = motetctl("node", "add").stderr
    checks.that("bad usage gets one line", said == "motetctl node add: NODE is missing; see motetctl help node add\n", said)


def in_bash(line: str) -> list[str]:
    """What the tab key offers at the end of this line."""
    script = f"""
        . {LIBRARY}; . "$1"; COMP_LINE="$2 $3" COMP_POINT=$((${{#2}} + 1 + ${{#3}}))
        read -ra COMP_WORDS <<<"${{3//=/ = }}"; COMP_WORDS=("$2" "${{COMP_WORDS[@]}}"); [[ $3 == *' ' ]] && COMP_WORDS+=('')
        COMP_CWORD=$((${{#COMP_WORDS[@]}} - 1)); _motetctl "$2"; printf '%s\\n' "${{COMPREPLY[@]}}"
    """
    words = ["bash", "-c", script, "bash", str(TOP / "etc/packaging/completions/motetctl"), binary("motetctl"), line]
    return subprocess.run(words, text=True, capture_output=True, timeout=30, check=False, env=NOWHERE, cwd=TOP).stdout.split()


def completion(checks: Checks) -> None:
    for line, word, other in (
        ("", "help", "agent"),
        ("--timeout 5 node", "replace", "--force"),
        ("node add", "--allow-fencing", "--restart"),
        ("help node", "add", "status"),
        ("explain", "link-down", "status"),
        ("config explain", "totem.token", "check"),
        ("create --transport", "knet", "--name"),
        ("apply", ":configuration", ":file"),
    ):
        checks.that(f"behind '{line}' comes {word}", word in offers(*line.split()) and other not in offers(*line.split()))
    checks.that("the words of another program are left alone", not offers("lock", "name", "--", "ls") + offers("sam", "run", "ls"))
    with Cluster(2, **UNHURRIED) as cluster:
        here = f"--runtime-dir {cluster.node(1).run_dir}"
        cluster.node(1).wait_members(2)
        names = [member["name"] for member in cluster.node(1).status()["membership"]["members"]]
        for line in ("node remove", "witness add --prefer", "config check --node"):
            got = [word for word in offers(*here.split(), *line.split()) if word[0] != "-"]
            checks.that(f"behind '{line}' come the nodes", got == names and len(names) == 2, got)
        if os.path.exists(LIBRARY):
            for line, wanted in (
                ("node re", ["remove", "replace", "reset"]),
                ("node add --allow", ["--allow-fencing"]),
                (f"{here} node remove ", names),
                ("create --transport=k", ["knet"]),
                ("why READ", ["README.md"]),
            ):
                checks.that(f"bash completes '{line}'", in_bash(line) == wanted, in_bash(line))


def main() -> None:
    checks = Checks()
    pages(checks)
    command_lines(checks)
    completion(checks)
    checks.end()


if __name__ == "__main__":
    main()
