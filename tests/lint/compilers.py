#!/usr/bin/env python3
"""A compiler that is too old is refused in one line, before anything is installed or configured."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/integration"))
from harness import Checks

# What each prints for the macros of GCC and of Clang.
COMPILERS = {"gcc-15": "15 __clang__", "gcc-16": "16 __clang__", "gcc-17": "17 __clang__", "clang-22": "4 1"}


def prepare(goal, **settings):
    """Its lines, and whether it has gone on to install."""
    (top / "went-on").unlink(missing_ok=True)
    environment = {"PATH": f"{top}/bin:{os.environ['PATH']}", "CC": "gcc-16", "CXX": "gcc-16", **settings}
    done = subprocess.run([top / "tools/prepare", goal], env=environment, capture_output=True, text=True, timeout=60, check=False)
    return (done.stdout + done.stderr).splitlines() if done.returncode != 0 else [], (top / "went-on").exists()


checks = Checks()
with tempfile.TemporaryDirectory(prefix="motet-test-") as folder:
    top = Path(folder)
    for name in ("bin", "tools"):
        (top / name).mkdir()
    for name in ("prepare", "check-compiler"):
        shutil.copy(SOURCE / "tools" / name, top / "tools")
    stand_ins = {name: f"echo {text}" for name, text in COMPILERS.items()}
    for name, command in (stand_ins | {"dpkg-query": f"touch {top}/went-on; echo install ok installed"}).items():
        (top / "bin" / name).write_text(f"#!/bin/sh\n{command}\n")
        (top / "bin" / name).chmod(0o755)
    for goal, settings, why in (
        ("all", {"CXX": "gcc-15"}, "gcc-15 is GCC 15"),
        ("check", {"CC": "gcc-15"}, "gcc-15 is GCC 15"),
        ("deb", {"CONFIGURE_FLAGS": "--prefix=/usr CXX=clang-22"}, "clang-22 is Clang"),
        ("witness", {"CXX": "no-such-compiler"}, "no-such-compiler cannot be run"),
    ):
        lines, went_on = prepare(goal, **settings)
        checks.that(f"make {goal} stops: {why}", len(lines) == 1 and "GCC 16" in lines[0] and why in lines[0] and not went_on, lines)
    for name in ("gcc-16", "gcc-17"):
        checks.that(f"{name} is taken", prepare("witness", CXX=name) == ([], True))
    checks.that("the static witness needs no compiler of this machine", prepare("witness-static", CXX="gcc-15") == ([], True))
checks.end()
