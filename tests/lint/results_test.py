#!/usr/bin/env python3
"""The analyser's cache hides no complaint, whichever input of an analysis has changed."""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))
from harness import Checks, skip
from new_files import TIDY

CLEAN = {
    ".clang-format": "DisableFormat: true\n",
    ".clang-tidy": "Checks: '-*,clang-analyzer-core.*'\n",
    "system/outside.h": "#define OUTSIDE 1\n",
    "inside.h": "#define INSIDE 1\n",
    "a.cpp": '#include <outside.h>\n#include "inside.h"\nint f(int a) { return a / INSIDE / OUTSIDE; }\n'
    "int g(int a) { return a / 0; }  // NOLINT\n",
}
CHANGES = {
    "inside.h": "#define INSIDE 0\n",
    "system/outside.h": "#define OUTSIDE 0\n",
    "a.cpp": CLEAN["a.cpp"].replace("NOLINT", "nothing"),
    ".clang-tidy": "Checks: '-*,readability-identifier-length'\n",
}


def lint(files, cache="cache"):
    """Whether it passes, and whether the result comes from the cache."""
    for name, text in files.items():
        Path(top, name).write_text(text)
    environment = os.environ | {"XDG_CACHE_HOME": f"{top}/{cache}", "CPLUS_INCLUDE_PATH": f"{top}/system"}
    done = subprocess.run([HERE / "new_files.py", "a.cpp"], cwd=top, env=environment, capture_output=True, text=True, timeout=120)
    assert "1 sources analysed" in done.stdout, done
    return done.returncode == 0, "(1 from the cache)" in done.stdout


if not shutil.which(TIDY):
    skip(f"{TIDY} is not installed")
checks = Checks()
with tempfile.TemporaryDirectory(prefix="motet-test-") as top:
    Path(top, "system").mkdir()
    checks.that("a clean source is analysed once", [lint(CLEAN), lint(CLEAN)] == [(True, False), (True, True)])
    for changed, text in CHANGES.items():
        checks.that(f"a change of {changed} fails each time", [lint(CLEAN | {changed: text}) for _ in range(2)] == [(False, False)] * 2)
    checks.that("a cache that cannot be written gives the same verdict", lint(CLEAN, cache="a.cpp") == (True, False))
checks.end()
