#!/usr/bin/env python3
"""A ring waits only for a lease that can still exist, and says so. The simulator has the bounds; this has the files and the words."""

import os
import pathlib
import struct
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, wait_for
from harness.witness import Witness, wait_together

QUORUM = "quorum: {provider: corosync_votequorum}\n"
LONG_TOKEN = 200_000
WAITS = "the ring waits up to"


def boot(node):
    """As far as a node can tell: the runtime directory is in memory."""
    node.kill()
    os.unlink(f"{node.run_dir}/leases")
    node.start()


def stored_ms(node):
    return struct.unpack("Q", pathlib.Path(node.state_dir, f"lease_{node.number}").read_bytes())[0]


def set_token(node, milliseconds):
    done = node.run("corosync-cmapctl", "-s", "totem.token", "u32", milliseconds)
    assert done.returncode == 0, done


def together(cluster, *numbers):
    wait_together([Witness(cluster, number, ask=False) for number in numbers])


def wait_of(node):
    return node.report("status")["membership"].get("wait")


def quick_boot(checks):
    with Cluster(5, token=20_000, extra=QUORUM) as cluster:
        together(cluster, 1, 2, 3, 4, 5)
        cluster.node(5).stop()
        together(cluster, 1, 2, 3, 4)
        boot(cluster.node(4))
        together(cluster, 1, 2, 3, 4)  # that gives up before T is over
        checks.that("a node that boots beside a quorum does not wait for one that was off", not wait_of(cluster.node(4)))


def one_long_token(checks):
    with Cluster(3, extra=QUORUM) as cluster:
        together(cluster, 1, 2, 3)
        node = cluster.node(2)
        set_token(node, LONG_TOKEN)
        wait_for("the longer lease on the disk", lambda: stored_ms(node) > LONG_TOKEN, 30)
        cluster.wait_leases()
        cluster.node(3).kill()
        together(cluster, 1, 2)
        checks.that("one long token does not hold up the ring after a death", not wait_of(node))
        set_token(node, 1000)
        checks.that("the disk follows a shorter token", wait_for("the shorter lease", lambda: stored_ms(node) < LONG_TOKEN, 30))


def shorter_token_after_a_boot(checks):
    with Cluster(3, token=LONG_TOKEN, extra=QUORUM) as cluster:
        together(cluster, 1, 2, 3)
        for node in cluster.nodes:
            node.kill()
        config = pathlib.Path(cluster.config)
        config.write_text(config.read_text().replace(f"token: {LONG_TOKEN}", "token: 1000"))
        first, second, third = cluster.nodes
        boot(first)
        os.unlink(f"{second.state_dir}/lease_2")
        boot(second)
        first.wait_log(WAITS)
        wait_for("the wait in the status", lambda: wait_of(first), 30)
        wait = wait_of(first)
        expected = {"for": "inherited_lease", "at": 1, "node": 3}
        checks.that("a boot waits for the length that it has granted", expected.items() <= wait.items() and wait["ms"] > LONG_TOKEN, wait)
        wait_for("the other member to know of it", lambda: (wait_of(second) or {}).get("at") == 1, 30, lambda: wait_of(second))
        for node in (first, second):
            node.wait_log(WAITS)
            for command in ("why", "status", "quorum"):
                said = " ".join(node.ctl(command).stdout.split())
                checks.that(f"motetctl {command} of node {node.number} names the wait", WAITS in said and "s for node 3" in said, said)
        third.start()
        together(cluster, 1, 2, 3)
        checks.that("the wait ends when that node starts", not wait_of(first))


def main():
    checks = Checks()
    quick_boot(checks)
    one_long_token(checks)
    shorter_token_after_a_boot(checks)
    checks.end()


if __name__ == "__main__":
    main()
