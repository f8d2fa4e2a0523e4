#!/usr/bin/env python3
"""Health names a replaced library, a missing file, times that are too long for Proxmox VE, and a member without quorum."""

import os
import re
import shutil
import signal
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, wait_for

checks = Checks()


def says(node, *names):
    """In the JSON and in the metrics."""

    def found():
        metrics = re.findall(r'^motet_health_message\{name="(.*?)",severity="warning"\} 1$', node.ctl("metrics").stdout, re.M)
        return [node.report("health")["health"]["trouble_names"], metrics]

    return wait_for(f"{names or 'no message'} at node {node.number}", lambda: found() == [list(names)] * 2, 30, found)


def restart(node):
    node.stop()
    says(node.start())


def replaced_library(cluster, node):
    library = re.search(r"/\S*/libcrypto\S*", Path(f"/proc/{node.pids()['motet-membership']}/maps").read_text())[0]
    folder, name = os.path.split(library)
    overlay = f"mkdir /run/upper /run/work && mount -t overlay -o lowerdir={folder},upperdir=/run/upper,workdir=/run/work own {folder}"
    update = f"cp {library} {library}.new && mv {library}.new {library}"
    cluster.must(node.number, "sh", "-c", f"{overlay} && {update}")  # Only this node sees it.
    restart(node)
    cluster.must(node.number, "sh", "-c", update)
    checks.that("a replaced library is named", says(node, "restart-needed") and name in node.ctl("health").stdout)
    restart(node)


def missing_file(node):
    kept = Path(node.config).rename(node.config + ".kept")
    checks.that("a missing file is named", says(node, "file-missing"))
    kept.rename(node.config)
    says(node)


def long_times(cluster, node):
    def set_token(ms):
        for file in (Path(one.config) for one in cluster.nodes):
            file.write_text(re.sub(r"token: \d+", f"token: {ms}", file.read_text()))
        node.run("corosync-cfgtool", "-R").check_returncode()

    script = "mkdir /run/pve && touch /run/pve/pmxcfs && mount -t overlay -o lowerdir=/run/pve:/usr/bin pve /usr/bin"
    cluster.must(node.number, "sh", "-c", script)
    restart(node)
    set_token(20000)
    checks.that("a T of 45.4 s is named under pmxcfs, and only there", says(node, "timeout-too-long") and says(cluster.node(2)))
    set_token(19700)
    checks.that("one of 44.8 s is not", says(node))
    set_token(3000)
    checks.that("nor does a shorter token look like a late one", all(map(says, cluster.nodes)))


def member_without_quorum(cluster, node):
    """Its quorum worker cannot be started, and is given up at the next change of the ring."""
    cluster.record.crashes_expected = True
    program = shutil.copy(binary("motet-quorum"), cluster.file("motet-quorum"))
    cluster.must(node.number, "mount", "--bind", program, binary("motet-quorum"))
    restart(node)  # The supervisor now holds that copy.
    os.chmod(program, 0o644)
    os.kill(node.pids()["motet-quorum"], signal.SIGKILL)
    cluster.node(3).stop()
    cluster.node(3).start()
    checks.that("the others name a member without quorum", all(says(cluster.node(n), "member-not-quorate") for n in (2, 3)))
    os.chmod(program, 0o755)
    checks.that("until it has quorum again", all(map(says, cluster.nodes)))


with Cluster(3, namespaces=True, token=3000) as cluster:
    replaced_library(cluster, cluster.node(1))
    missing_file(cluster.node(1))
    member_without_quorum(cluster, cluster.node(1))
    long_times(cluster, cluster.node(1))
checks.end()
