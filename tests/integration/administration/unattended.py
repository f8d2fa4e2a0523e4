#!/usr/bin/env python3
"""What other programs do to a node while nobody looks: a pair grows by a reload, a template asks what its file needs, a fence agent
calls the tools during a pause, and a watcher reads the log."""

import os
import re
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import TOP, Checks, Cluster, wait_for


def write_conf(area, nodes, totem=""):
    entries = "".join(f"node {{\nnodeid: {n}\nring0_addr: 127.0.0.{n}\n}}\n" for n in range(1, nodes + 1))
    Path(area.config).write_text(
        f"totem {{\nversion: 2\ntransport: udps\nkeyfile: {area.network.key}\ntoken: 1000\n{totem}"
        f"interface {{\nmcastport: {area.network.port}\n}}\n}}\n"
        f"nodelist {{\n{entries}}}\nquorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\n"
    )


def template(checks, area):
    one = area.node(1)
    for change, status in (("token: 1500\n", 10), ("cluster_name: other\n", 11), ("token: soon\n", 1), ("# remark\n", 10), ("", 0)):
        write_conf(area, 2, change)
        done = one.ctl("config", "needs")
        checks.that(f"config needs ends with {status} for {change!r}", done.returncode == status, done)
    key = Path(area.network.key)
    key.chmod(0o600)
    key.write_bytes(os.urandom(5000))
    checks.that("a new key needs a reload", one.ctl("config", "needs").returncode == 10)
    done = one.run("corosync-cfgtool", "-R")
    checks.that("and afterwards nothing", done.returncode == 0 and one.ctl("config", "needs").returncode == 0, done)
    checks.that("a long key is no warning", wait_for("health", lambda: one.ctl("health").returncode == 0, 20), one.ctl("health"))


def pair_grows(checks, area):
    one, two, three = area.nodes
    write_conf(area, 3)
    done = one.run("corosync-cfgtool", "-R")
    checks.that("a reload warns of two_node beside three nodes", done.returncode == 0 and "two_node is ignored" in done.stderr, done)
    three.start()
    checks.that("the third node joins", area.wait_members(3), area.log_tails())
    checks.that("Health tells of it", all("two_node is ignored" in node.ctl("status").stdout for node in area.nodes))
    keys = one.run("corosync-cmapctl", "quorum.").stdout
    checks.that("sbd and DLM do not find it in cmap", "quorum.provider" in keys and "quorum.two_node (u8) = 1" not in keys, keys)
    one.pause()
    time.sleep(2)
    one.resume()
    area.wait_members(3)
    two.kill()
    three.kill()
    one.wait_members(1)
    checks.that("one node of three has no quorum", one.run("corosync-quorumtool", "-s").returncode == 2, one.log())


def watcher(checks, area):
    area.node(1).stop()
    phrases = re.findall(r"^\|[^|]*\| `(\[.*?)` \|", Path(TOP, "docs/guide/migration.md").read_text(), re.M)
    checks.that("the guide lists the lines", len(phrases) > 10, phrases)
    log = "".join(node.log() for node in area.nodes)
    for phrase in phrases:
        checks.in_time(f"the log has {phrase}", re.search(re.escape(phrase).replace("…", ".*"), log))


def pause(checks):
    with Cluster(1, token=30000) as area:
        node = area.node(1)
        node.pause()
        calls = (("corosync-cmapctl", "totem.token"), ("corosync-cfgtool", "-s"), ("corosync-cpgtool",), ("corosync-quorumtool", "-l"))
        tools = [node.client(*call) for call in calls]
        lines = [tool.stderr.readline() for tool in tools]
        time.sleep(4)  # beyond the libraries' own wait
        node.resume()
        for call, tool, line in zip(calls, tools, lines):
            rest = tool.communicate(timeout=30)
            checks.that(f"{call[0]} says who is silent, and waits", "waiting: motet" in line and tool.returncode == 0, (line, rest))


def main():
    checks = Checks()
    with Cluster(3, start=False) as area:
        write_conf(area, 2)
        for node in area.nodes[:2]:
            node.start()
        area.wait_members(2, on=(1, 2))
        template(checks, area)
        pair_grows(checks, area)
        watcher(checks, area)
    pause(checks)
    checks.end()


if __name__ == "__main__":
    main()
