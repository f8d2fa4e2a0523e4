#!/usr/bin/env python3
"""Each command that changes a cluster is killed before and after each thing that it does on another node, and then run again: the
nodes end with equal files, and those that stay never lose quorum. The arguments name the commands; without any, all are tried."""

from __future__ import annotations

import signal
import sys

sys.path[0] += "/.."
from harness import Checks
from harness.site import Site

CREATE = ("create", "--start", "a=10.9.0.1", "b=10.9.0.2", "c=10.9.0.3")
# The command, and the machines of the cluster after it.
COMMANDS = {
    "create": (CREATE, (1, 2, 3)),
    "apply": (("apply",), (1, 2, 3)),
    "add": (("node", "add", "d=10.9.0.4", "e=10.9.0.5"), (1, 2, 3, 4, 5)),
    "remove": (("node", "remove", "b", "c"), (1,)),
    "remove-self": (("node", "remove", "a"), (2, 3)),
    "replace": (("node", "replace", "c", "d=10.9.0.4"), (1, 2, 4)),
    "rotate": (("key", "rotate"), (1, 2, 3)),
}
MOMENTS_MAX = 40


def interrupted(checks: Checks, site: Site, name: str, moment: int) -> bool:
    """False: the command has no such moment."""
    words, after = COMMANDS[name]
    checks.watch()
    site.wipe()
    if name != "create":
        assert site.ctl(1, *CREATE).returncode == 0
        first_key = site.key(1).read_bytes()
    if name == "apply":
        site.edit(1, "  version: 2\n", "  version: 2\n  token: 4000\n")
    (site.dir / "moments").write_text("")
    (site.dir / "kill-at").write_text(f"{moment}\n")
    first = site.ctl(1, *words)
    (site.dir / "kill-at").unlink()
    if first.returncode != -signal.SIGKILL:
        checks.that(f"{name} succeeds undisturbed", first.returncode == 0, first.stdout + first.stderr)
        return False
    if name != "create":
        told = {n: site.troubles(n) for n in set(after) & {1, 2, 3}}
        checks.that("every node says that it has not finished", all("has not finished" in text for text in told.values()), told)
    again = site.ctl(1, *words)
    good = again.returncode == 0 and site.alike(*after) and all(len(site.ring(n)) == len(after) for n in after)
    checks.that(f"{name}, killed at moment {moment}, is finished by a second run", good, again.stdout + again.stderr)
    losses = [loss for n in after for loss in site.losses(n)]
    checks.steady("and quorum was never lost", not losses, losses)
    if name == "rotate":
        kept = [path for n in after for path in site.key(n).parent.iterdir() if path.read_bytes() == first_key]
        checks.that("and the first key is gone", not kept, kept)
    return True


def main() -> None:
    checks = Checks()
    with Site(5) as site:
        for name in sys.argv[1:] or COMMANDS:
            moments = next(moment for moment in range(1, MOMENTS_MAX) if not interrupted(checks, site, name, moment)) - 1
            checks.that(f"{name} has {moments} moments", moments >= 2)
    checks.end()


main()
