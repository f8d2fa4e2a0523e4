#!/usr/bin/env python3
"""The users of uidgid have other numbers on each machine. That blocks no command, and a role that is taken away ends everywhere."""

import re
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, binary
from harness.site import Site

# What is nagios on one machine is backups on the one before.
IDS = {n: {"nagios": 800 + n, "backups": 801 + n} for n in (1, 2, 3)}
checks = Checks()


def give(site: Site, n: int, **roles: str) -> None:
    """Edits the file of one machine."""
    items = "".join(f"  - uid: {user}\n    role: {role}\n" for user, role in roles.items())
    site.file(n).write_text(re.sub(r"uidgid:\n(  .*\n)*", "", site.file(n).read_text()) + (f"uidgid:\n{items}" if items else ""))


def in_force(site: Site, n: int) -> dict[str, str]:
    keys = site.run(n, binary("corosync-cmapctl"), "uidgid.config.").stdout
    roles = {int(uid): role for uid, role in re.findall(r"uid\.(\d+)\.role \(str\) = (\w+)", keys)}
    return {user: roles[uid] for user, uid in IDS[n].items() if uid in roles}


def does(site: Site, what: str, words: str, nodes: tuple[int, ...], **roles: str) -> str:
    done = site.ctl(1, *words.split())
    checks.that(what, done.returncode == 0 and all(in_force(site, n) == roles for n in nodes), done)
    return done.stdout


def on_all_nodes(site: Site) -> None:
    give(site, 1, nagios="read")
    said = does(site, "a role is given", "apply", (1, 2), nagios="read")
    checks.that("the change names the user", "uid.nagios.role" in said and "its own" not in said, said)
    checks.that("equal texts are equal", "Nothing to do" in site.ctl(2, "apply").stdout)
    does(site, "a node is added", "node add c=10.9.0.3", (1, 2, 3), nagios="read")
    does(site, "the key is replaced", "key rotate", (1, 2, 3), nagios="read")
    give(site, 1, nagios="read", backups="member")
    does(site, "a user comes whose number is another user's elsewhere", "apply", (1, 2, 3), nagios="read", backups="member")
    give(site, 1, backups="read")
    does(site, "one role ends, and one changes", "apply", (1, 2, 3), backups="read")


def on_a_node_that_was_away(site: Site) -> None:
    site.off(3)
    give(site, 1, nagios="read")
    does(site, "a role ends while a node is away", "apply", (1, 2), nagios="read")
    site.on(3)
    site.wait_ring(1, 3)
    done = site.ctl(3, "apply")
    checks.that("that node's own apply leads to another node", done.returncode == 1 and "motetctl apply     # on a" in done.stderr, done)
    does(site, "the role ends there too", "apply", (1, 2, 3), nagios="read")


def of_one_node(site: Site) -> None:
    give(site, 2, nagios="member")
    site.run(2, "corosync-cfgtool", "-R").check_returncode()
    site.edit(1, "  version: 2\n", "  version: 2\n  token: 2000\n")
    said = does(site, "a node keeps a role of its own", "apply", (2,), nagios="member")
    checks.that("which is named", "b keeps its own uidgid.config.uid.nagios.role" in said, said)
    give(site, 1)
    done = site.ctl(1, "apply")
    checks.that("that role does not outlast the others in silence", done.returncode == 1 and "nagios" in done.stderr, done)
    does(site, "but ends with them", "apply --overwrite", (1, 2, 3))


with Site(3) as machines:
    for number, ids in IDS.items():
        users = machines.dir / f"passwd{number}"
        users.write_text(Path("/etc/passwd").read_text() + "".join(f"{user}:x:{uid}:65534::/:/bin/false\n" for user, uid in ids.items()))
        machines.cluster.must(number, "mount", "--bind", users, "/etc/passwd")
    machines.ctl(1, "create", "--start", "a=10.9.0.1", "b=10.9.0.2").check_returncode()
    for part in (on_all_nodes, on_a_node_that_was_away, of_one_node):
        part(machines)
checks.end()
