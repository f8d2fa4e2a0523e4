#!/usr/bin/env python3
"""A key that stands in the configuration itself: the ring uses it, and no service learns it."""

from __future__ import annotations

import os
import secrets
import signal
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, Node, skip, wait_for
from harness.processes import places_of


def reload_changes_nothing(checks: Checks, node: Node, name: str) -> None:
    before = len(node.log())
    os.kill(node.daemon(), signal.SIGHUP)
    said = node.wait_log("no setting has changed that can change while the node runs", 10, before)
    new = node.log()[before:]
    checks.that(f"{name}: a reload of the same file changes nothing", said and "totem.key" not in new, new[-500:])


def main() -> None:
    if os.geteuid() != 0:
        skip("needs root to look into the memory of other processes")
    checks = Checks()
    secret = secrets.token_hex(64)
    area = Cluster(2, start=False)
    with open(area.config) as file:
        text = file.read()
    area.write("motet.yaml", text.replace("transport: udps", f"transport: udps\n  key: {secret}"))
    os.unlink(area.network.key)
    os.chmod(area.config, 0o644)
    with area:
        for node in area.nodes:
            node.start()
        one = area.nodes[0]
        checks.that("two nodes with the same key form a ring", one.wait_members(2, 30), one.log()[-1500:])
        pids = one.pids()
        checks.that("confdb knows the configuration", places_of(pids["motet-confdb"], [b"loopback"]), pids)
        for name in ("motet-cpg", "motet-confdb", "motet-sam", "motet-quorum"):
            checks.that(f"{name} does not know the key", not places_of(pids[name], [secret.encode()]), pids)
        shown = one.run("corosync-cmapctl", "totem.")
        checks.that("cmap does not show it", "totem.cluster_name" in shown.stdout and secret not in shown.stdout, shown.stdout[-300:])
        exposed = "every user can read the cluster's key"
        checks.that("a file that others can read is warned of", one.wait_log(exposed) and exposed in one.ctl("status").stdout, one.log())
        os.chmod(area.config, 0o640)
        os.chown(area.config, 0, 100)
        checks.that("also if only a group can", "! group 100 can read" in one.ctl("status").stdout, one.ctl("status").stdout)
        os.chmod(area.config, 0o600)
        mended = one.ctl("status")
        checks.that("until that is mended", "Health" in mended.stdout and "can read" not in mended.stdout, mended)
        reload_changes_nothing(checks, one, "with the first supervisor")
        assert one.process is not None
        one.process.send_signal(signal.SIGUSR2)
        replaced = wait_for("the replacement", lambda: '"kind":"replaced"' in one.ctl("--json", "events").stdout.replace(" ", ""), 15)
        checks.that("the supervisor is replaced", replaced, one.log()[-500:])
        reload_changes_nothing(checks, one, "with the second supervisor")
        checks.that("the ring has stayed", one.wait_members(2, 10), one.log()[-500:])
    checks.end()


if __name__ == "__main__":
    main()
