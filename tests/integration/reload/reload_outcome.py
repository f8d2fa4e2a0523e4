#!/usr/bin/env python3
"""A reload does what it says: from all nodes at once, with a late file, with a new link, and where a node cannot carry it out. A node
starts without the address of its second link."""

import re
import shutil
import subprocess
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, has_knet, schema, wait_for


def edit(node, old, new):
    with open(node.config) as file:
        text, count = re.subn(old, new, file.read())
    assert count, f"no {old} in {node.config}"
    with open(node.config + ".new", "w") as file:
        file.write(text)
    shutil.move(node.config + ".new", node.config)


def set_version(node, version):
    edit(node, r"  version: 2\n(  config_version: \d+\n)?", f"  version: 2\n  config_version: {version}\n")


def versions(cluster):
    return [schema.cmap(node, "totem.").get("totem.config_version", ("", ""))[1] for node in cluster.nodes]


def races(checks, cluster):
    for version in (1, 2, 3):
        callers = []
        for node in cluster.nodes:
            set_version(node, version)
            callers.append(node.client("corosync-cfgtool", "-R"))
        said = [caller.communicate(timeout=60)[1] for caller in callers]
        checks.that("each node writes its file and reloads: all succeed", not any(caller.returncode for caller in callers), said)
        checks.that("and the change is in force", versions(cluster) == [str(version)] * 3, versions(cluster))
    for node in cluster.nodes[:2]:
        set_version(node, 4)
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that("a late file fails the call, which names it", done.returncode == 7 and "and 3 on node 3" in done.stderr, done)
    set_version(cluster.node(3), 4)
    checks.that("the change follows the file", wait_for("version 4", lambda: versions(cluster) == ["4"] * 3, 30))


def new_link(checks, cluster):
    name = cluster.transport
    squat = "import socket, sys; s = socket.socket(2, 2); s.bind(('10.77.9.2', 5500)); print(flush=True); sys.stdin.read()"
    for node in cluster.nodes:
        cluster.must(node.number, "ip", "addr", "add", f"10.77.9.{node.number}/24", "dev", "eth0")
        edit(node, r"    ring0_addr: 10.77.0.(\d)\n", r"\g<0>    ring1_addr: 10.77.9.\1\n")
        edit(node, "totem {\n", "totem {\n  interface {\n    linknumber: 1\n    mcastport: 5500\n  }\n")
    squatter = cluster.node(2).client(shutil.which("python3"), "-c", squat, stdin=subprocess.PIPE)
    squatter.stdout.readline()
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    failed = done.returncode == 21 and "node 2 could not" in done.stderr
    checks.that(f"{name}: a port that is taken on another node fails the call", failed, done)
    wait_for("the trouble under Health there", lambda: "reload is not in force" in cluster.node(2).ctl("status").stdout, 10)
    squatter.communicate("", timeout=30)
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that("the next reload carries it out", done.returncode == 0, done)
    wait_for("link 1", lambda: cluster.node(1).links().get((2, 1), {}).get("connected"), 20)
    ended = wait_for("Health", lambda: "not in force" not in str(cluster.node(2).report("health")["health"]["troubles"]), 10)
    checks.that("and Health no longer names the reload", ended)
    socket = cluster.must(2, "ss", "-Hulnm", "src", "10.77.9.2:5500")
    checks.that("the link has its own port and full buffers", re.search(r"rb16777216,t\d+,tb1073741824", socket), socket)


def missing_address(checks, cluster):
    node = cluster.node(2)
    node.stop()
    cluster.must(2, "ip", "addr", "del", "10.77.9.2/24", "dev", "eth0")
    node.start()
    checks.that(f"{cluster.transport}: a node starts with one of two links", cluster.wait_members(cluster.n))
    cluster.must(2, "ip", "addr", "add", "10.77.9.2/24", "dev", "eth0")
    checks.that("the other comes up with its address", wait_for("link 1", lambda: node.links().get((1, 1), {}).get("connected"), 20))


checks = Checks()
with Cluster(3, namespaces=True) as cluster:
    races(checks, cluster)
    new_link(checks, cluster)
    missing_address(checks, cluster)
if has_knet():
    with Cluster(2, "knet", namespaces=True) as cluster:
        new_link(checks, cluster)
else:
    print("skip - the cases over knet: built without libknet")
checks.end()
