#!/usr/bin/env python3
"""A lock has one holder when the holder's node is stopped in order, whichever process of the engine is slow. The halves of a pair with
two_node have different tokens, and the lower one ends when they meet."""

import signal
import sys
import threading
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, freeze, tree, wait_for
from harness.processes import signal_all

SLOW = ("motet-sam", "motet-quorum", "motet-cpg", "motet-membership")
USER = 60001
ITS_RIGHTS = f"uidgid: [{{uid: {USER}, role: member, cpg_groups: motet-locks}}]"

checks = Checks()


def lock(node, words, script):
    return node.client("motetctl", "lock", "--timeout", 60, *words, "--", "sh", "-c", f"note() {{ echo $1 >>{notes}; }}; {script}")


def noted():
    return notes.read_text().split()


def stop_in_order(slow):
    """The holder ignores SIGTERM. The next asks only when the lock shows no holder, so it has not seen that one go."""
    notes.write_text("")
    first, second = cluster.node(1), cluster.node(2)
    holder = lock(first, ["--untraced", "--lease", 4, "job"], "trap '' TERM; for i in $(seq 3000); do note old; sleep 0.01; done")
    wait_for("the holder", noted, 30)
    pid = first.pids()[slow]
    wait_for("the holder's groups in the status", lambda: len(second.status()["cpg"]["groups"]) > 1, 30)
    freeze(pid)
    if slow == "motet-quorum":  # the holder is to be waiting for its answer
        wait_for("a quarter of the lease", lambda: len(noted()) > 100, 30)
    stopper = threading.Thread(target=first.stop)
    stopper.start()
    if slow in ("motet-sam", "motet-quorum"):
        for _ in range(3000):
            if "holds" not in second.ctl("lock", "--list").stdout:
                break
    follower = lock(second, ["job"], "note new; sleep 0.1; note new")
    status = holder.wait(60)
    signal_all([pid], signal.SIGCONT)
    stopper.join()
    in_turn = follower.wait(60) == 0 and noted()[-2:] == ["new", "new"]
    checks.that(f"{slow} is slow: the old command has ended before the next begins", in_turn and status == 75, (status, noted()[-9:]))
    first.start()
    cluster.wait_members(3)


def killed_before_a_newcomer():
    notes.write_text("")
    holder = lock(cluster.node(1), ["--untraced", "job"], "note old; exec sleep 60")
    wait_for("the holder", noted, 30)
    killed = time.monotonic()
    signal_all(tree(holder.pid), signal.SIGKILL)
    wait_for("an empty queue", lambda: "job" not in cluster.node(2).ctl("lock", "--list").stdout, 30)
    status = lock(cluster.node(2), ["job"], "true").wait(60)
    checks.that("a newcomer gives a holder that has vanished its second", status == 0 and time.monotonic() - killed >= 1, status)


def rights_taken_away():
    """No new ring follows, so only the holder's lost connection makes the newcomer wait."""
    notes.write_text("")
    notes.chmod(0o666)
    first, second = cluster.node(1), cluster.node(2)
    script = f"trap '' TERM; for i in $(seq 3000); do echo old >>{notes}; sleep 0.01; done"
    as_user = ("/usr/bin/setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups")
    holder = first.client(*as_user, binary("motetctl"), "lock", "job", "--", "sh", "-c", script)
    wait_for("the holder", noted, 30)
    for node in cluster.nodes:
        Path(node.config).write_text(Path(node.config).read_text().replace(ITS_RIGHTS, ""))
    first.client("corosync-cfgtool", "-R")
    for _ in range(3000):
        if "job" not in second.ctl("lock", "--list").stdout:
            break
    follower = lock(second, ["job"], "note new; sleep 0.1; note new")
    in_turn = follower.wait(60) == 0 and holder.wait(60) == 75 and noted()[-2:] == ["new", "new"]
    checks.that("a user loses the right to lock: the old command has ended before the next begins", in_turn, noted()[-9:])


def split_pair():
    cluster.sh("isolate", 2)
    cluster.wait_members(1)
    holders = [lock(node, ["job"], "echo $MOTET_LOCK_TOKEN; exec sleep 100") for node in cluster.nodes]
    tokens = [int(holder.stdout.readline()) for holder in holders]
    checks.that("the halves of a pair have different tokens", tokens[0] != tokens[1] and max(tokens) < 1 << 64, tokens)
    lower, higher = holders if tokens[0] < tokens[1] else holders[::-1]
    waiter = lock(cluster.node(1), ["job"], "echo $MOTET_LOCK_TOKEN")
    cluster.sh("heal", 2)
    complaint = lower.communicate(timeout=60)[1]
    checks.that("the lower one ends when they meet", lower.returncode == 75 and "higher token" in complaint, complaint)
    cluster.wait_members(2)
    taken = cluster.node(2).ctl("lock", "--timeout", 1.5, "job", "true").returncode == 1
    checks.steady("the higher one keeps the lock", taken and higher.poll() is None and waiter.poll() is None)
    signal_all(tree(higher.pid)[-1:], signal.SIGTERM)  # the command
    token = waiter.communicate(timeout=60)[0]
    checks.that("the next token is above both", int(token) > max(tokens), (token, tokens))


with Cluster(3, extra="quorum: {provider: corosync_votequorum}\n" + ITS_RIGHTS, token=2000) as cluster:
    notes = Path(cluster.write("notes", ""))
    killed_before_a_newcomer()
    rights_taken_away()
    for name in SLOW:
        stop_in_order(name)
with Cluster("mm", token=1000, token_coefficient=0, quorum="two_node: 1") as cluster:
    split_pair()
checks.end()
