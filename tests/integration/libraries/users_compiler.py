#!/usr/bin/env python3
"""Users compile with their distribution's compiler, which is older than Motet's and has another C++ runtime. It builds the headers in
every standard that they promise, and the installed examples. What it builds works with the libraries."""

import concurrent.futures
import os
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import BUILD, CLIENTS, LIBRARIES, TOP, Checks, Cluster, skip, wait_for

GCC, GXX = "/usr/bin/gcc", "/usr/bin/g++"
C_HEADERS = [Path(TOP, "libs/client/include"), Path(TOP, "libs/rsm/include")]
SERVICE_HEADERS = Path(TOP, "libs/worker/include")
SERVICE_LIBRARIES = f"{BUILD}/libs/worker/.libs"
EXAMPLES = Path(TOP, "etc/examples")
OPTIONS = ["-Wall", "-Wextra", "-Werror", *(f"-I{folder}" for folder in (*C_HEADERS, SERVICE_HEADERS))]


def compiles(jobs):
    """{what: the compiler and its arguments}"""

    def run(command):
        return subprocess.run([command[0], *OPTIONS, *command[1:]], capture_output=True, text=True, timeout=300, check=False)

    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for what, made in zip(jobs, pool.map(run, jobs.values())):
            checks.that(f"{what} compile", made.returncode == 0, made.stderr[-1500:])


def standards():
    """Each file by itself."""
    headers = [header for folder in C_HEADERS for header in folder.rglob("*.h")]
    jobs = {f"the C headers as {std}": [GCC, f"-std={std}", "-x", "c", *headers] for std in ("gnu89", "c99", "c17")}
    jobs |= {f"the C headers as {std}": [GXX, f"-std={std}", "-x", "c++", *headers] for std in ("c++98", "c++20")}
    jobs["the examples in C"] = [GCC, "-std=gnu17", *EXAMPLES.rglob("*.c")]
    for header in SERVICE_HEADERS.rglob("*.h"):
        jobs[f"the declarations of {header.name} as C++20"] = [GXX, "-std=c++20", "-pedantic", "-include", header, "-x", "c++", os.devnull]
    compiles({what: [*command, "-fsyntax-only"] for what, command in jobs.items()})


def build(cluster):
    def with_allocator(name, library):
        sources = [EXAMPLES / f"counter/{name}.cpp", f"{CLIENTS}/own_allocator.cpp"]
        return [GXX, "-std=c++20", "-o", cluster.file(name), *sources, f"-L{SERVICE_LIBRARIES}", f"-l{library}"]

    host = [GXX, "-std=c++17", "-pthread", f"{CLIENTS}/other_runtime.cpp", "-o"]
    compiles(
        {
            "the sources of the example service": with_allocator("counter", "motet-service"),
            "the sources of its client": with_allocator("counter-client", "motet-service-client"),
            "the sources of a client in C++17": [*host, cluster.file("host")],
            "the same with a static runtime": [*host, cluster.file("static-host"), "-static-libstdc++", "-static-libgcc"],
        }
    )


def client(node):
    for case, what in (
        ("throw", "an exception passes through cpg_dispatch(), and the handle goes on working"),
        ("cancel", "a thread is cancelled in cpg_dispatch(), and its destructors run"),
        ("reload", "a thousand times of loading and unloading take no memory"),
    ):
        done = node.run(node.cluster.file("host"), case, f"{LIBRARIES}/libcpg.so.4")
        checks.that(what, done.returncode == 0, done)
    done = node.run(node.cluster.file("static-host"), "throw", f"{LIBRARIES}/libcpg.so.4")
    checks.that("an exception also passes in a program with an unwinder of its own", done.returncode == 0, done)


def service(node):
    def counter(*words):
        return node.run(node.cluster.file("counter-client"), *words)

    wait_for("the service", lambda: counter("add", "a-name-too-long-for-a-short-string", 5).returncode == 0, 30, node.log)
    wait_for("the sum", lambda: counter("read", "a-name-too-long-for-a-short-string").stdout == "5\n", 30, node.log)
    checks.that("a service and its client may have their own allocator", "own allocator: foreign" not in node.log(), node.log()[-800:])
    checks.that("which finds the handler for a lack of memory", node.wait_log("own allocator: there is a handler"), node.log()[-800:])


if not os.access(GXX, os.X_OK):
    skip(f"{GXX} is not installed")
checks = Checks()
standards()
os.environ["LD_LIBRARY_PATH"] = SERVICE_LIBRARIES  # for the service, which motet starts
with Cluster(1, start=False) as one:
    build(one)
    os.chmod(one.file("counter"), 0o755)
    with open(one.config, "a") as file:
        file.write(f"services:\n  - name: counter\n    program: {one.file('counter')}\n    id: 41\n")
    one.node(1).start().wait_members(1)
    client(one.node(1))
    service(one.node(1))
checks.end()
