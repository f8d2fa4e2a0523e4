"""For tests that run one client program on Motet and on Corosync."""

from __future__ import annotations

import os
import shutil
import subprocess

from .build import CLIENTS, corosync_libraries
from .verdict import Checks


def take_over(checks: Checks, name: str, p: subprocess.CompletedProcess[str]) -> None:
    """Makes a check of each line that the program has printed."""
    for line in p.stdout.splitlines():
        if line.startswith("#"):
            print(line)
            continue
        checks.that(f"{name}: {line.partition(' - ')[2] or line}", line.startswith("ok - "))
    checks.that(f"{name}: the program ends in order", p.returncode == 0 and p.stdout.count("\n") > 100, (p.returncode, p.stderr[-300:]))


def linked_with_the_distribution(checks: Checks, directory: str, program: str, *libraries: str) -> str | None:
    """A program built as any application is; None where the development files are not installed."""
    compiler = shutil.which("cc") or shutil.which("gcc")
    if compiler is None or not all(os.path.exists(f"/usr/include/corosync/{library[2:]}.h") for library in libraries):
        return None
    path = os.path.join(directory, program)
    # Named, because the compiler would otherwise prefer a Motet that is installed in /usr/local.
    places = ["-isystem", "/usr/include", f"-L{corosync_libraries()}"]
    command = [compiler, *places, "-o", path, os.path.join(CLIENTS, program + ".c"), *libraries, "-lcorosync_common"]
    p = subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    built = checks.that("the program builds against the distribution's headers and library", p.returncode == 0, p.stdout[-500:])
    return path if built else None
