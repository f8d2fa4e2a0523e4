#!/usr/bin/env python3
"""The programs and libraries need nothing of the compiler that Debian 12 lacks, and show nothing of the runtime inside them."""

import re
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import BUILD, LIBRARIES, Checks, binary

PROGRAMS = """
    motet motet-admin motet-config motet-membership motet-mounts motet-cpg motet-confdb motet-quorum motet-sam motet-witness
    motetctl corosync-cfgtool corosync-cmapctl corosync-cpgtool corosync-keygen corosync-quorumtool
""".split()
OF_THE_COMPILER = re.compile(r"lib(stdc\+\+|yaml-cpp|atomic)\.")
NEWEST_LIBGCC = 12
OF_THE_RUNTIME = re.compile(r"_Z(?!NK?5motet)|__cxa_|__gxx_|_Unwind_|__dynamic_cast")


def told(*command):
    return subprocess.run(["env", "LC_ALL=C", *command], capture_output=True, text=True, timeout=60, check=True).stdout


def too_new(file):
    libraries = [name for name in re.findall(r"\(NEEDED\).*\[(.*)\]", told("readelf", "-dW", file)) if OF_THE_COMPILER.match(name)]
    versions = re.findall(r"Name: GCC_(\d+)\.", told("readelf", "-VW", file))
    return libraries + [f"GCC_{version}" for version in versions if int(version) > NEWEST_LIBGCC]


def symbols(file, *which):
    return [line.split()[0] for line in told("nm", "-P", *which, file).splitlines()]


checks = Checks()
if not Path(BUILD, "build-aux/runtime").is_dir():
    loaded = {name.split(".")[0] for name in too_new(binary("motet-config"))}
    checks.that("with a shared runtime both libraries are loaded", {"libstdc++", "libyaml-cpp"} <= loaded, loaded)
    checks.end()
libraries = [*Path(LIBRARIES).glob("*.so"), *Path(BUILD, "libs/worker/.libs").glob("*.so")]
checks.that("all libraries are built", len(libraries) == 11, libraries)
for file in [*map(Path, map(binary, PROGRAMS)), *libraries]:
    checks.that(f"{file.name} needs nothing of the compiler", not too_new(file), too_new(file))
for file in libraries:
    shown = [name for name in symbols(file, "-D", "--defined-only") if OF_THE_RUNTIME.match(name)]
    checks.that(f"{file.name} exports nothing of the runtime", not shown, shown)
    inside = symbols(file, "--defined-only")
    # pthread_cancel() unwinds with the shared libgcc, and aborts at the frames of another unwinder.
    checks.that(f"{file.name} leaves unwinding to libgcc_s", "_Unwind_Resume" not in inside)
    if "__gxx_personality_v0" in inside:
        checks.that(f"{file.name} prepares that unwinder", any("prepare_unwinder" in name for name in inside))
    # The runtime takes a reserve for exceptions when it is loaded, and never gives that back.
    checks.that(f"{file.name} is never unloaded", "NODELETE" in told("readelf", "-dW", file))
    checks.that(f"{file.name} is free of the formatter", not any("St8__format" in name for name in inside))
checks.end()
