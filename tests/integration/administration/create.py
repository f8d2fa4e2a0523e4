#!/usr/bin/env python3
"""The files that motetctl create writes make a cluster: three nodes on this machine, in a network of their own because of the ports."""

from __future__ import annotations

import os
import subprocess
import sys

sys.path[0] += "/.."
from harness import BUILD, LIBRARIES, Checks, Cluster, binary, need_namespaces, wait_for

INSIDE = "MOTET_OWN_NETWORK"


def main() -> None:
    need_namespaces()
    if INSIDE not in os.environ:
        enter = 'ip link set lo up && exec "$0" "$@"'
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "-n", "sh", "-c", enter, sys.executable, os.path.abspath(__file__)])
    checks = Checks()
    with Cluster(3, start=False) as cluster:
        place, nodes = cluster.file("made"), cluster.nodes
        os.mkdir(place)
        names = ["a=127.0.0.1", "b=127.0.0.2", "c=127.0.0.3"]
        command = [binary("motetctl"), "create", "--name", "demo", "--directory", place, *names]
        env = dict(os.environ, MOTET_LIBEXECDIR=BUILD, LD_LIBRARY_PATH=LIBRARIES)
        made = subprocess.run(command, env=env, capture_output=True, text=True)
        checks.that("the files are made", made.returncode == 0 and os.path.exists(f"{place}/authkey"), (made.stdout, made.stderr))
        for node in nodes:
            node.config = f"{place}/motet.yaml"
            node.start()
        together = wait_for("one ring", lambda: all(node.members() == 3 for node in nodes), 30)
        checks.that("three nodes that start with them form one ring", together, nodes[0].log()[-800:])
        membership = nodes[0].status()["membership"]
        sealed = membership["encrypted"] and membership["transport"].startswith("udps")
        checks.that("over the encrypted transport for Motet nodes", sealed, membership)
        quorate = wait_for("quorum", lambda: nodes[0].status()["membership"]["quorate"] is True, 10)
        checks.that("which is quorate", quorate, nodes[0].log()[-800:])
    checks.end()


main()
