#!/usr/bin/env python3
"""`motetctl why` and `cluster status` ask the other members over the ring. ssh is a script here that counts its calls and fails."""

import json
import os
import signal
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, freeze, has_knet, wait_for

checks = Checks()


def ctl(cluster, number, *words):
    ssh = cluster.write("ssh", f"#!/bin/sh\necho >>{cluster.file('logins')}\necho Permission denied >&2\nexit 255\n")
    os.chmod(ssh, 0o755)
    path = f"PATH={cluster.dir}:{os.environ['PATH']}"
    return cluster.must(number, "env", path, binary("motetctl"), "--runtime-dir", cluster.node(number).run_dir, *words)


def rows(cluster, number=1):
    return {row["id"]: row for row in json.loads(ctl(cluster, number, "--json", "cluster", "status"))["nodes"]}


def unasked(cluster, number=1):
    return {one["node"]: one["reason"] for one in json.loads(ctl(cluster, number, "--json", "why"))["not_asked"]}


def encrypted(transport):
    with Cluster(5, transport, namespaces=True, token=1000, token_coefficient=0) as cluster:
        cluster.record.crashes_expected = True
        first, last = cluster.node(1), cluster.node(5)
        wait_for("all to answer", lambda: not unasked(cluster), 30)
        with open(last.config, "a") as file:
            file.write("# edited\n")
        wait_for("the edit to be noticed", lambda: last.status()["supervisor"].get("file_changed"), 30)
        Path(cluster.file("logins")).write_text("")
        seen = rows(cluster)
        alike = all(row[key] == seen[1][key] for row in seen.values() for key in ("release", "key_fingerprint", "quorate"))
        checks.that(f"{transport}: each member has its row", alike and [n for n in seen if seen[n]["file_changed"]] == [5], seen)
        checks.that("with its own messages", "file-changed" in seen[5]["trouble_names"] and seen[5]["health"] == "warning", seen[5])
        checks.that("ssh is tried at two members only", len(Path(cluster.file("logins")).read_text()) <= 4)
        shown = " ".join(ctl(cluster, 1, "cluster", "status").split())
        checks.that("what needs ssh is called not asked", "Not asked the units" in shown and "not reached" not in shown, shown)

        cluster.network.on_bridge("ip", "link", "set", "h5", "down")
        cluster.wait_members(4, [1])
        last.wait_log("left: ")
        checks.that("a node outside is named", unasked(cluster) == {5: "outside this node's ring"}, unasked(cluster))
        cluster.network.on_bridge("ip", "link", "set", "h5", "up")
        cluster.wait_members(5)
        wait_for("the node that is back to answer", lambda: not unasked(cluster), 30)
        Path(cluster.file("logins")).write_text("")
        why = ctl(cluster, 1, "why")
        checks.that("why has the cause from the node that is back", "Cause     carrier-lost" in why and "Clients" not in why, why)
        checks.that("and has used no ssh", not Path(cluster.file("logins")).read_text())
        checks.that("with --local it cannot tell", "not known yet" in ctl(cluster, 1, "why", "--local"))

        ring = first.ring()
        freeze(admin := cluster.node(2).pids()["motet-admin"])
        checks.that("a member that does not answer is named", list(unasked(cluster)) == [2])
        os.kill(admin, signal.SIGKILL)
        wait_for("its next motet-admin to answer", lambda: not unasked(cluster), 30)
        checks.steady("all that has not touched the ring", first.ring() == ring)
        os.kill(first.pids()["motet-membership"], signal.SIGKILL)
        wait_for("the next membership to carry inquiries", lambda: first.ring() != ring and not unasked(cluster), 30)


def in_the_clear():
    with Cluster(2, "udpu", namespaces=True) as cluster:
        checks.that("nothing is asked in the clear", unasked(cluster) == {2: "the ring is not encrypted"}, unasked(cluster))


def beside(kind):
    with Cluster("mm" + kind, "knet") as cluster:
        wait_for("the other Motet to answer", lambda: 2 not in unasked(cluster), 30)
        ring, before = cluster.node(1).ring(), cluster.log(3)
        seen = rows(cluster)
        checks.that(f"beside {kind}: that member is not asked", seen[3]["health"] == "not asked" and "release" in seen[2], seen)
        checks.that("and why names it", unasked(cluster) == {3: "it runs Corosync or Motet 0.8"}, unasked(cluster))
        said = cluster.log(3)[len(before) :].lower()
        checks.steady("it is unharmed", cluster.node(1).ring() == ring and "invalid" not in said and "warning" not in said, said)


encrypted("udps")
in_the_clear()
if has_knet():
    encrypted("knet")
    beside("o" if os.environ.get("MOTET_OTHER_BUILD") else "c")
checks.end()
