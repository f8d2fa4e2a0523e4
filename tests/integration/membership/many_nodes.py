#!/usr/bin/env python3
"""A large cluster does all that a small one does: 100 groups with a member on each node, a reload, another key, and the reports.

It has 16 nodes, or as many as the first argument says.
"""
# Runs first: it starts many nodes

import os
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, wait_for

SIZE = int(sys.argv[1]) if len(sys.argv) > 1 else 16
GROUPS = 100
checks = Checks()


def timed(name, action):
    began = time.monotonic()
    result = action()
    print(f"# {name}: {time.monotonic() - began:.2f} s", flush=True)
    return result


def join_groups(cluster, node):
    path = cluster.file(f"groups{node.number}")
    with open(path, "w") as file:
        node.client("many_groups", GROUPS, stdout=file)
    return path


def last_line(path):
    with open(path) as file:
        return "".join(file.read().splitlines()[-1:])


def all_get_all(paths):
    wanted = f"messages {len(paths)}"
    wait_for(f"{wanted} in each group", lambda: all(last_line(path) == wanted for path in paths), 120, lambda: list(map(last_line, paths)))


def edit(cluster, old, new):
    with open(cluster.config) as file:
        text = file.read()
    cluster.write("motet.yaml", text.replace(old, new))


def reload(cluster, name):
    done = timed(name, lambda: cluster.node(2).run("corosync-cfgtool", "-R", timeout=90))
    checks.that(f"{name} is accepted", done.returncode == 0, done.stdout + done.stderr)


def key_of(node):
    return node.status()["supervisor"]["key_fingerprint"]


with Cluster(SIZE, token=3000, start=False, extra="quorum:\n  provider: corosync_votequorum\n") as cluster:
    first, last = cluster.nodes[0], cluster.nodes[-1]
    edit(cluster, "  token: 3000\n", "  token: 3000\n  token_coefficient: 0\n")
    for node in cluster.nodes:
        node.start()
    timed("start", lambda: cluster.wait_members(SIZE, seconds=60))
    paths = [join_groups(cluster, node) for node in cluster.nodes]
    timed(f"{GROUPS} groups", lambda: all_get_all(paths))
    ring, key = first.ring(), key_of(first)

    edit(cluster, "token: 3000", "token: 4000")
    reload(cluster, "a reload")
    tokens = {node.run("corosync-cmapctl", "-g", "runtime.config.totem.token").stdout.split()[-1] for node in cluster.nodes}
    checks.that("each node has the new token time", tokens == {"4000"}, tokens)
    os.unlink(cluster.network.key)
    with open(os.open(cluster.network.key, os.O_WRONLY | os.O_CREAT, 0o400), "wb") as file:
        file.write(os.urandom(256))
    reload(cluster, "another key")
    keys = {key_of(node) for node in cluster.nodes}
    checks.that("each node has the new key", len(keys) == 1 and key not in keys, keys)
    checks.steady("in the same ring", first.ring() == ring, cluster.log_tails(3))

    wait_for("good health", lambda: first.ctl("health").returncode == 0, 20, lambda: first.ctl("status").stdout)
    joined = [member["id"] for member in timed("status", first.status)["membership"]["members"] if member["state"] == "joined"]
    checks.that("status has each node", joined == list(range(1, SIZE + 1)), joined)
    top = timed("top", lambda: first.ctl("top", "--once"))
    checks.that("top counts them", top.returncode == 0 and f"operational, {SIZE} of {SIZE} nodes" in top.stdout, top.stdout + top.stderr)
    checks.that("each link is shown, and up", sum(link["connected"] for link in first.links().values()) == SIZE - 1, first.links())

    last.kill()
    timed("the groups go on without a killed node", lambda: all_get_all(paths[:-1]))
    why = timed("why", lambda: first.ctl("why"))
    checks.that("why names it", why.returncode == 0 and f"node {SIZE} (node{SIZE}) was away" in why.stdout, why.stdout + why.stderr)
    last.start()
    join_groups(cluster, last)
    timed("and with it", lambda: all_get_all(paths))
checks.end()
