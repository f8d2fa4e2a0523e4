#!/usr/bin/env python3
"""A lock has one holder when the holder's node is stopped in order, whichever process of the engine is slow. Half of a pair with
two_node keeps its locks, and grants none until it knows that the other half is off."""

import signal
import sys
import threading
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, freeze, has_corosync, has_knet, tree, wait_for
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


def doubts(node):
    """Whether --nonblock says that the peer is in doubt. Health has to agree."""
    tried = node.ctl("lock", "-n", "-E", 0, "free", "--", "echo", "ran", timeout=60)
    refused = tried.returncode == 1 and tried.stderr.count("\n") == 1 and "corosync-quorumtool -e 1" in tried.stderr
    wait_for("Health to agree", lambda: ("locks-wait" in node.report("health")["health"]["trouble_names"]) == refused, 10, lambda: tried)
    return refused if refused != (tried.stdout == "ran\n") else tried


def split_pair():
    first, second = cluster.nodes
    notes.write_text("")
    holder = lock(first, ["job"], "note old; exec sleep 100")
    wait_for("the holder", noted, 30)
    waiter = lock(second, ["job"], "note new")
    wait_for("the waiter", lambda: "waits" in first.ctl("lock", "--list").stdout, 30)
    cluster.sh("isolate", 2)
    cluster.wait_members(1)
    said = waiter.stderr.readline()
    checks.that("the waiter of a split pair says what ends its wait", "corosync-quorumtool -e 1" in said, said)
    found = [doubts(first), doubts(second)]
    checks.that("neither half grants a lock, and both say so", found == [True, True] and noted() == ["old"], (found, noted()))
    checks.steady("the holder goes on", holder.poll() is None)
    cluster.sh("heal", 2)
    cluster.wait_members(2)
    checks.that("locks are granted when the halves meet", doubts(second) is False and noted() == ["old"], noted())
    signal_all(tree(holder.pid)[-1:], signal.SIGTERM)  # the command
    checks.that("and the waiter follows the holder", waiter.wait(60) == 0 and noted() == ["old", "new"], noted())


def peer_is_off():
    first, second = cluster.nodes
    second.stop()
    first.wait_members(1)
    found = doubts(first)
    checks.that(f"a peer of the kind '{cluster.kinds[1]}' that has stopped in order holds up no lock", found is False, found)
    for round_ in ("it crashes", "it crashes again"):
        second.start()
        first.wait_members(2)
        second.kill()
        first.wait_members(1)
        found = [doubts(first)]
        cluster.must(1, binary("corosync-quorumtool"), "-e", 1)
        found.append(doubts(first))
        checks.that(f"{round_}: locks wait until an administrator says that it is off", found == [True, False], found)


with Cluster(3, extra="quorum: {provider: corosync_votequorum}\n" + ITS_RIGHTS, token=2000) as cluster:
    notes = Path(cluster.write("notes", ""))
    killed_before_a_newcomer()
    rights_taken_away()
    for name in SLOW:
        stop_in_order(name)
with Cluster("mm", token=1000, token_coefficient=0, quorum="two_node: 1") as cluster:
    notes = Path(cluster.write("notes", ""))
    split_pair()
    peer_is_off()
if has_corosync() and has_knet():
    with Cluster("mc", token=1000, token_coefficient=0, quorum="two_node: 1") as cluster:
        peer_is_off()
else:
    print("skip - a pair with Corosync: needs corosync and libknet")
checks.end()
