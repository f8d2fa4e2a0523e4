#!/usr/bin/env python3
"""The commands that change a pair with a witness: none costs the witness's vote, and none says "done" while an earlier key has access."""

import os
import shutil
import signal
import sys

sys.path[0] += "/.."
from harness import Checks, wait_for
from harness.site import Site

WITNESS = "10.9.0.4"
checks = Checks()


def wait_vote(site, *machines):
    def votes():
        return all(site.report(n, "quorum").get("witness", {}).get("votes_for_us") for n in machines)

    wait_for("the vote of the witness", votes, 40, lambda: site.troubles(machines[0]))


def switch_off(site):
    os.kill(int((site.dir / "4" / "witness.pid").read_text()), signal.SIGTERM)


def entries(site):
    return site.run(4, "motet-witness", "--list").stdout


with Site(4) as site:
    create = ("create", "--start", "--name", "shop", "n1=10.9.0.1", "n2=10.9.0.2", "--witness")
    own = site.ctl(1, *create, "n2")
    checks.that("create refuses a node as the witness", own.returncode == 1 and "would be a node" in own.stderr, own)
    drawn = [site.ctl(1, *(word for word in create if word != "--start"), WITNESS, "--dry-run").stdout for _ in range(2)]
    checks.that("two sites get two ids", "id: w" in drawn[0] and drawn[0] != drawn[1], drawn)
    for turn in ("makes the cluster", "can be repeated"):
        done = site.ctl(1, *create, WITNESS)
        checks.that(f"create {turn}", done.returncode == 0 and len(entries(site).splitlines()) == 1, (done, entries(site)))
    wait_vote(site, 1, 2)
    for command in (("witness", "add", "10.9.0.2"), ("node", "add", f"n4={WITNESS}")):
        own = site.report(1, *command)
        checks.that(f"{command[0]} add refuses that too", own["result"] == "refused" and "would be a node" in own["error"], own)

    lost = site.losses(1)
    unreachable = site.dir / "4" / "off"
    unreachable.touch()
    refused = site.report(1, "key", "rotate")
    checks.that("no node gets a key that cannot be delivered", refused["result"] == "refused" and not refused["done"], refused)
    rotated = site.report(1, "key", "rotate", "--carry-key")
    verdict = ("unfinished", [f"motetctl witness add {WITNESS}"])
    checks.that("a key that is not delivered leaves the command unfinished", (rotated["result"], rotated["advice"]) == verdict, rotated)
    checks.that("Health says so", "lacks the cluster's new key" in site.troubles(2), site.troubles(2))
    site.off(2)
    site.wait_ring(1, 1)
    unreachable.unlink()
    file = site.file(1).read_text()
    done = site.ctl(1, "witness", "add", WITNESS)
    checks.that("its advice works, also on one node", done.returncode == 0 and site.file(1).read_text() == file, done)
    checks.that("and has ended the earlier access", "earlier key" not in entries(site), entries(site))

    done = site.ctl(1, "node", "replace", "n2", "n3=10.9.0.3")
    checks.that("the dead node is replaced", done.returncode == 0 and "earlier key" not in entries(site), done)
    wait_vote(site, 1, 3)

    unreachable.touch()
    site.ctl(1, "key", "rotate", "--carry-key")
    unreachable.unlink()
    switch_off(site)
    wait_for("the silence of the witness", lambda: "does not answer" in site.troubles(1), 40)
    done = site.ctl(1, "witness", "add", WITNESS)
    checks.that("a witness that was only down keeps no earlier key", done.returncode == 0 and entries(site).count("\n") == 1, done)

    switch_off(site)
    shutil.rmtree(site.dir / "4" / "witness")
    before = site.ctl(1, "witness", "key").stdout.split()[0]
    done = site.ctl(1, "witness", "add", "--port", "5402", WITNESS)
    checks.that("a witness that lacks the key gets a new id", done.returncode == 0 and not entries(site).startswith(before + ":"), done)
    wait_vote(site, 1, 3)
    file = site.file(1).read_text()
    done = site.ctl(1, "witness", "add", WITNESS)
    checks.that("and then keeps it, and its port", done.returncode == 0 and site.file(1).read_text() == file and "5402" in file, done)
    checks.steady("the first node has never lost quorum", site.losses(1) == lost, site.losses(1))
checks.end()
