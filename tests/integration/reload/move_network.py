#!/usr/bin/env python3
"""motetctl apply moves a cluster to another network, and tries the links before it changes a file."""

import sys

sys.path[0] += "/.."
from harness import Checks, wait_for
from harness.site import Site

ALL = (1, 2, 3)


def addresses(site, n):
    return {link["address"] for link in site.report(n, "links")["links"]}


checks = Checks()
with Site(3) as site:
    created = site.ctl(1, "create", "--start", "--name", "moves", *(f"m{n}=10.9.0.{n}" for n in ALL))
    checks.that("a cluster is created", created.returncode == 0, created)
    for n in ALL:
        for network in (8, 7):
            site.run(n, "ip", "address", "add", f"10.{network}.0.{n}/24", "dev", "eth0")
    site.run(3, "nft", "table inet t { chain i { type filter hook input priority 0; ip daddr { 10.8.0.3, 10.7.0.3 } drop; }; }")
    losses, before = [site.losses(n) for n in ALL], site.file(2).read_text()

    site.edit(1, "10.9.0.", "10.8.0.")
    for options in (["--dry-run"], []):
        done = site.ctl(1, "apply", *options)
        named = "node 1 would not reach node 3 on link 0 at 10.8.0.3 port 5405" in done.stderr
        checks.that(f"apply {options} refuses a closed firewall", done.returncode == 1 and named, done)
    checks.that("no other file has changed", site.file(2).read_text() == before)
    checks.that("Health warns of the edited one", wait_for("Health", lambda: "may be cut off" in site.troubles(1), 30), site.troubles(1))

    site.run(3, "nft", "flush ruleset; table inet t { chain i { type filter hook input priority 0; ip daddr 10.7.0.3 drop; }; }")
    done = site.ctl(1, "apply", "--dry-run")
    checks.that("with the port open, a dry run says that it has tried", done.returncode == 0 and "Links: tried" in done.stdout, done)
    done = site.ctl(1, "apply")
    checks.that("one apply moves all nodes", done.returncode == 0 and addresses(site, 3) == {"10.8.0.1", "10.8.0.2"}, done)
    checks.that("nobody has lost quorum", [site.losses(n) for n in ALL] == losses and site.alike(*ALL))

    site.edit(1, "10.8.0.", "10.7.0.")
    done = site.ctl(1, "apply", "--lose-quorum")
    moved = addresses(site, 3) == {"10.7.0.1", "10.7.0.2"}
    checks.that("an option overrides the trial", moved and "Allowed: node 1 would not reach node 3" in done.stdout, done)
    checks.that("and the log says so", "were not tried, because an option of motetctl" in site.log(2), site.log(2))
checks.end()
