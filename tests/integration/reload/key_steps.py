#!/usr/bin/env python3
# Runs first: it waits for the timer of the key.
"""Whatever strikes node 3 at whichever step of a change of the key, all nodes end with the new key alone.

key_steps.py                       the cases in which both the timer and the worker ask for a step, over each transport
key_steps.py all [WORD...]         every fault of every process at every step, or the cases that have all these words
key_steps.py TRANSPORT STEP FAULT PROCESS
"""

import concurrent.futures
import contextlib
import itertools
import os
import signal
import subprocess
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, alive, freeze, need_knet, need_namespaces, verdict, wait_for

TRANSPORTS = ("knet", "udps", "both")
STEPS = ("voted", "decided", "installed", "switched")
PROCESSES = ("motet", "motet-membership", "motet-confdb", "motet-cpg", "motet-quorum", "motet-sam", "motet-admin")
FAULTS = [*itertools.product(("death", "hang", "restart"), PROCESSES), ("death", "node"), ("hang", "node"), ("restart", "node")]
DECIDED, SWITCHED, FORGOTTEN = "the key is now", "the new key is used for sending", "the old key is forgotten"
HANG_SECONDS = 18  # The timer of the key waits 15 s, or T.
SIDE_BY_SIDE = 12


def send(pid, number):
    with contextlib.suppress(ProcessLookupError):
        os.kill(pid, number)


def put_key(cluster, key):
    os.unlink(cluster.network.key)
    with open(os.open(cluster.network.key, os.O_WRONLY | os.O_CREAT, 0o400), "wb") as file:
        file.write(key)


def reach(cluster, step):
    """Begins a reload and holds it at the step, by a process that stands still. Returns the tool and that process."""
    one, two, three = cluster.nodes
    freeze(held := one.daemon())
    tool = two.client("corosync-cfgtool", "-R")
    for node in (two, three):
        node.wait_log("reading")
    time.sleep(1)  # for their votes
    if step != "voted":
        freeze(held := (three if step == "decided" else two).daemon())
        send(one.daemon(), signal.SIGCONT)
        (one if step == "decided" else three).wait_log("the new configuration is in force")
    if step == "switched":
        time.sleep(0.5)  # for the report of node 1
        freeze(held := one.pids()["motet-confdb"])
        send(two.daemon(), signal.SIGCONT)
        three.wait_log(SWITCHED)
    return tool, held


def strike(cluster, fault, process, held):
    node = cluster.node(3)
    pids = list(node.pids().values()) if process == "node" else [node.pids()[process]]
    if fault == "hang":
        freeze(*pids)
    elif fault == "death":
        for pid in pids:
            send(pid, signal.SIGKILL)
    else:
        send(pids[0], signal.SIGUSR2 if process == "motet" else signal.SIGTERM)
    if fault != "hang" or held not in pids:
        send(held, signal.SIGCONT)
    if fault == "hang":
        time.sleep(HANG_SECONDS)
        verdict.resuming()
        for pid in pids:
            send(pid, signal.SIGCONT)
    elif process == "node" or (process, fault) == ("motet", "death"):
        wait_for("the end of the node", lambda: not node.running() and not any(map(alive, pids)), 60)
        if fault == "death":
            cluster.wait_members(2, on=(1, 2), seconds=60)
        node.start()
    elif process == "motet-membership":
        wait_for("the end of membership, which a SIGTERM brings a second later", lambda: not alive(pids[0]), 60)


def steps_taken(node):
    """By its present membership process; none if that has started with the new key."""
    log = node.log()
    since = log.rfind(" starts on ")
    return None if DECIDED in log[:since] else [word for line in log[since:].splitlines() for word in (SWITCHED, FORGOTTEN) if word in line]


def play(checks, transport, step, fault, process):
    name = f"{transport}, {step}, {fault} of {process}"
    # With a T above 15 s, the timer comes before a ring without a silent node.
    with Cluster(3, "udps" if transport == "udps" else "knet", start=False, token=7000) as cluster:
        with open(cluster.config) as file, open(cluster.network.key, "rb") as key:
            text, old_key = file.read(), key.read()
        if transport == "both":
            cluster.write("motet.yaml", text.replace("transport: knet", "transport: knet\n  transport_next: udps"))
        for node in cluster.nodes:
            node.start()
        cluster.wait_members(3, seconds=90)
        cluster.record.crashes_expected = fault == "restart"  # SIGTERM
        put_key(cluster, os.urandom(256))
        first_start = cluster.node(3).daemon()
        tool, held = reach(cluster, step)
        strike(cluster, fault, process, held)
        tool.communicate(timeout=120)

        deciders = cluster.nodes if cluster.node(3).daemon() == first_start else cluster.nodes[:2]
        if tool.returncode == 0:
            checks.that(f"{name}: 'Done' is said only of a decided change", DECIDED in cluster.log(2))

        def all_have_decided():
            """A reload that was refused, or a node that was away at the decision, needs another one."""
            for node in deciders:
                if DECIDED not in node.log():
                    node.run("corosync-cfgtool", "-R", timeout=120)
            return all(DECIDED in node.log() for node in deciders)

        def is_over():
            return all(steps_taken(node) is None or FORGOTTEN in steps_taken(node) for node in deciders)

        wait_for(f"{name}: the decision", all_have_decided, 120)
        wait_for(f"{name}: the end of the change", is_over, 120)
        cluster.wait_members(3, seconds=90)
        taken = [steps_taken(node) for node in deciders]
        checks.that(f"{name}: each step is taken once", all(steps in (None, [SWITCHED, FORGOTTEN]) for steps in taken), taken)

        # A node that starts knows only the key in the file.
        for node in cluster.nodes[:2]:
            checks.that(f"{name}: node {node.number} stops", node.stop() == 0)
            node.start()
            cluster.wait_members(3, seconds=60)
        cluster.node(1).stop()
        put_key(cluster, old_key)
        cluster.node(1).start()
        wait_for(f"{name}: node 3 to refuse the old key", lambda: cluster.node(3).links().get((1, 0), {}).get("unauthenticated"), 60)
        checks.that(f"{name}: the old key lets nobody in", cluster.node(3).members() == 2)


def play_apart(case):
    """In a network namespace of its own."""
    command = ["unshare", "-n", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", sys.executable, __file__, *case]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=800)
    print(done.stdout, end="", flush=True)
    return done.returncode


def main(words):
    checks = Checks()
    if words and words[0] != "all":
        play(checks, *words)
        checks.end()
    need_namespaces()
    need_knet()
    cases = [(transport, step, *fault) for transport, step, fault in itertools.product(TRANSPORTS, STEPS, FAULTS)]
    cases = [case for case in cases if set(words[1:] if words else ("decided", "death", "node")) <= set(case)]
    with concurrent.futures.ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        ends = dict(zip(cases, pool.map(play_apart, cases)))
    failed = [" ".join(case) for case, status in ends.items() if status not in (0, verdict.LATE)]
    checks.that(f"all {len(cases)} cases end right", cases and not failed, failed)
    if not failed and verdict.LATE in ends.values():
        sys.exit(verdict.LATE)
    checks.end()


if __name__ == "__main__":
    main(sys.argv[1:])
