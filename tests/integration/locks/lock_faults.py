#!/usr/bin/env python3
"""Many short jobs ask for one lock while cables are pulled and processes are killed and restarted. No two overlap, no token falls,
and no motetctl is left waiting. Three nodes run 300 jobs, with MOTET_LONG=1 2,000; a pair with two_node runs half as many."""

import collections
import os
import random
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, verdict, wait_for

JOBS = 2000 if os.environ.get("MOTET_LONG") == "1" else 300
T = 2.2

checks = Checks()
chance = random.Random(verdict.seed())


def start(node, lines, pause):
    """The job ignores the request to end."""
    write = f"echo $MOTET_LOCK_TOKEN $i {node.number} >>{notes}"
    script = f"trap '' TERM; for i in $(seq {lines}); do {write}; sleep {pause}; done"
    return node.client("motetctl", "lock", "--timeout", 60, "job", "--", "sh", "-c", script)


def written():
    return [tuple(map(int, line.split())) for line in notes.read_text().split("\n")[:-1]]


def contend(node, jobs, end, statuses, stuck):
    while statuses[0] < jobs and time.monotonic() < end:
        try:
            job = start(node, 2, 0)
        except (OSError, ValueError, IndexError):  # the node is down, and its namespaces with it
            time.sleep(0.1)
            continue
        begun = time.monotonic()
        try:
            complaint = job.communicate(timeout=90)[1]
        except subprocess.TimeoutExpired:
            stuck.append(f"motetctl on node {node.number} has outlasted its --timeout")
            return
        if time.monotonic() - begun >= 60:
            stuck.append(complaint)
        statuses[job.returncode] += 1
        time.sleep(0.1 if job.returncode else 0)


def cut(node):
    cluster.sh("isolate", node.number)
    time.sleep(chance.uniform(1.2, 2) * T)
    cluster.sh("heal", node.number)


def pause(node):
    node.pause()
    time.sleep(chance.uniform(0.5, 2) * T)
    node.resume()


def restart(node):
    node.stop()
    node.start()


def crash(node):
    node.kill()
    node.start()


def killer(name):
    return lambda node: os.kill(node.pids()[name], signal.SIGKILL)


FAULTS = [cut, killer("motet-membership"), restart, pause, killer("motet-cpg"), cut, crash, killer("motet-quorum")]


def search(jobs, between_faults):
    statuses, struck, stuck, faults = collections.Counter(), collections.Counter(), [], 0
    end, name = time.monotonic() + 120 + jobs * 0.4, f"{len(cluster.nodes)} nodes"
    contenders = [threading.Thread(target=contend, args=(node, jobs, end, statuses, stuck), daemon=True) for node in cluster.nodes * 2]
    for contender in contenders:
        contender.start()
    while any(contender.is_alive() for contender in contenders):
        before = statuses[0]
        while statuses[0] < min(before + between_faults, jobs) and time.monotonic() < end:
            time.sleep(0.02)
        # In every other round of the faults the node holds the lock, with a job that lasts longer than the others need to go on.
        node, holder = chance.choice(cluster.nodes), None
        if faults // len(FAULTS) % 2 == 0:
            holder = start(node, 80, 0.05)
            wait_for("the long job", lambda: written()[-1][1] > 2, 60)
        FAULTS[faults % len(FAULTS)](node)
        cluster.wait_members(len(cluster.nodes), seconds=60)
        if holder:
            struck[holder.wait(timeout=60)] += 1
        faults += 1
    lines = written()
    print(f"# {name}, {faults} faults; exit statuses of the short jobs {dict(statuses)}, of the long ones {dict(struck)}")
    checks.that(f"{name}: holders have lost the lock", struck[75] > 0, struck)
    checks.that(f"{name}: {jobs} jobs have run", statuses[0] >= jobs, statuses)
    # A job's first line has a higher token than the line before it, and each further line follows its predecessor.
    wrong = [(a, b) for a, b in zip(lines, lines[1:]) if not (b[0] > a[0] if b[1] == 1 else b == (a[0], a[1] + 1, a[2]))]
    checks.that(f"{name}: no two overlap, and no token falls", not wrong, wrong[:5])
    checks.that(f"{name}: no motetctl is left waiting", not stuck, stuck)


with Cluster("mmm", token=1000, token_coefficient=0) as cluster:
    notes = Path(cluster.write("notes", ""))
    search(JOBS, 35)
with Cluster("mm", token=1000, token_coefficient=0, quorum="two_node: 1") as cluster:
    notes = Path(cluster.write("notes", ""))
    search(JOBS // 2, 20)
checks.end()
