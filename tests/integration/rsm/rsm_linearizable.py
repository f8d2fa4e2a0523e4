#!/usr/bin/env python3
"""Five replicas of libmotet-rsm, one of them on Corosync where that is installed, and then a pair with two_node. They begin with unequal
data, and have concurrent writers and readers under partitions, kills of applications, workers and nodes, lost disks, and a restart of all.
No data is replaced until the founder is named, and what the clients saw is linearizable.

The replicas keep their state in a file, which outlives them and their directories. With MOTET_OTHER_BUILD two of the five nodes run that
release and its library; their replicas keep the state in memory, and one of them may be the founder.

rsm_linearizable.py [ROUNDS]: each has every fault once, in an order by chance.
"""
# Runs first: it waits for many changes of the ring

import glob
import os
import random
import shutil
import signal
import struct
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, Cluster, has_corosync, has_knet, verdict, wait_for
from harness.rsm import Replica, faults, read_history


def check_the_checker(checks):
    good = "write 1 10,applied 1 20 1 1,read 2 30,applied 2 40 1 1,write 3 50,write 5 55,applied 5 60 3 5,"
    wrong = {
        "a stale read": "read 6 70,applied 6 80 1 1,",
        "a lost write": "write 7 70,applied 7 80 3 7,",
        "a write that is applied twice": "write 7 70,read 8 70,applied 8 80 4 5,",
        "a rejected write that is applied": "rejected 3 65 0 0,",
    }
    for name, more in {"nothing in a good history": "", **wrong}.items():
        found = faults(read_history((good + more).replace(",", "\n").splitlines(keepends=True)))
        checks.that(f"the checker finds {name}", bool(found) == bool(more), found)


class Run:
    def __init__(self, cluster, chance):
        self.cluster, self.chance, self.replicas, self.lives = cluster, chance, {}, 0
        self.nodes = range(1, len(cluster.kinds) + 1)
        self.with_files = [number for number in self.nodes if cluster.kinds[number - 1] != "o"]
        self.on_motet = [number for number in self.nodes if cluster.kinds[number - 1] != "c"]

    def start(self, number, *more):
        self.lives += 1
        files = ["--directory", self.cluster.file(f"state{number}.rsm"), "--history", self.cluster.file(f"history{self.lives}")]
        if number in self.with_files:
            files += ["--file", self.file(number)]
        log_bytes = 20000 if number <= 3 else 64 << 20  # these save often, and the others never by themselves
        options = ["--nodes", len(self.nodes), "--clients", 3, "--pause-us", 40000, "--log-bytes", log_bytes]
        self.replicas[number] = Replica(self.cluster.node(number), *options, *files, *more)

    def file(self, number):
        return Path(self.cluster.file(f"counter{number}"))

    def data(self):
        """By node, the length of the ballast, which no write changes."""
        return {n: struct.unpack("QQQ", self.file(n).read_bytes().ljust(24, b"\0"))[2] for n in self.with_files}

    def lose_disk(self, number):
        self.replicas[number].kill()
        shutil.rmtree(self.cluster.file(f"state{number}.rsm"))
        self.file(number).write_bytes(b"")

    def found(self):
        """Returns the data of the founder."""
        founder = self.chance.choice([number for number in self.with_files if number in self.on_motet])
        unlucky = self.chance.choice([number for number in self.with_files if number != founder])
        for number in self.with_files:
            self.file(number).write_bytes(struct.pack("QQQ", 0, 0, 7 if number == founder else self.chance.choice((0, 7, 9))))
        self.file(unlucky).write_bytes(struct.pack("QQQ", 0, 0, 9))
        others = [number for number in self.nodes if number not in self.with_files]
        for number in self.nodes:
            self.start(number)
        time.sleep(self.chance.uniform(0.5, 3))
        self.lose_disk(unlucky)
        before = self.data()
        self.start(unlucky)
        words, told = "does not compare" if others else "different data", self.replicas[unlucky].told
        wait_for(f"'{words}'", lambda: self.replicas[unlucky].was_told(words), 60, told)
        checks.that("unequal data stay as they are", self.data() == before, (before, self.data()))
        for number in others:
            self.replicas[number].kill()
        if 1 in others:
            self.start(others.pop(0), "--nodes", 1, "--voters", len(self.nodes))
            wait_for("the other release to wait", lambda: self.replicas[1].was_told("does not answer"), 60, self.replicas[1].told)
            time.sleep(3)
            checks.that("also beside a list of one in the other release", self.data() == before, (before, self.data()))
            for number in self.with_files:
                self.replicas[number].kill()
            wait_for("its state", lambda: self.replicas[1].last()[0] == "primary", 60, self.replicas[1].told)
            others += self.with_files
        else:
            named = self.cluster.node(founder).ctl("rsm", "found", "rsmload", timeout=60)
            checks.that("until the founder is named", named.stdout == f"rsmload: node {founder} has founded the state\n", named)
            again = self.cluster.node(founder).ctl("rsm", "found", "rsmload", timeout=60)
            checks.that("which works once", again.returncode == 1 and "has a state already" in again.stderr, again)
        for number in others:
            self.start(number)
        wait_for("all votes", lambda: self.replicas[founder].voters_heard() == len(self.nodes), 60, told)
        return 7 if 1 in self.with_files else 0

    def writes_go_on(self, without=()):
        most = max(replica.last()[1] for replica in self.replicas.values())
        seen = [self.replicas[n] for n in self.nodes if n not in without]
        if 2 * len(seen) <= len(self.nodes):  # each half of a pair has quorum, and its clients go on trying
            return time.sleep(4)

        def written():
            return all(state == "primary" and writes > most + 20 for state, writes in [replica.last() for replica in seen])

        wait_for(f"writes without {list(without)}", written, 60, lambda: [(replica.last(), replica.told()[-1:]) for replica in seen])

    def partition(self):
        cut = [1, self.chance.choice(self.nodes[1:])][: len(self.nodes) // 2]
        for number in cut:
            self.cluster.node(number).cable(plugged=False)
        self.writes_go_on(cut)
        for number in cut:
            self.cluster.node(number).cable(plugged=True)

    def applications(self):
        victims = self.chance.sample(self.nodes, len(self.nodes) // 2)
        for number in victims[1:]:
            self.replicas[number].kill()
        self.lose_disk(victims[0])
        self.writes_go_on(victims)
        for number in victims:
            self.start(number)

    def workers(self):
        for number, program in zip(self.chance.sample(self.on_motet, 2), ("motet-cpg", "motet-membership")):
            os.kill(self.cluster.node(number).pids()[program], signal.SIGKILL)

    def node(self):
        node = self.cluster.node(self.chance.choice(self.on_motet))
        node.kill()
        node.start()

    def everything(self):
        for replica in self.replicas.values():
            replica.signal(signal.SIGKILL)
        for number in self.nodes:
            self.replicas[number].kill()
            self.start(number)


def search(cluster):
    run = Run(cluster, chance)
    print(f"# nodes {cluster.kinds}")
    first = run.found()
    run.writes_go_on()
    for _ in range(int(sys.argv[1]) if sys.argv[1:] else 1):
        for fault in chance.sample([run.partition, run.applications, run.workers, run.node, run.everything], 5):
            fault()
            run.writes_go_on()
    for replica in run.replicas.values():
        replica.signal(signal.SIGUSR1)
    wait_for("equal states", lambda: len({replica.last() for replica in run.replicas.values()}) == 1, 60)
    history = {}
    for path in glob.glob(cluster.file("history*")):
        with open(path) as file:
            history |= read_history(file)
    done = sum(op.outcome == "applied" for op in history.values())
    checks.that(f"{done} answers are linearizable", done > 200 and not faults(history), faults(history)[:5])
    checks.that("all have the founder's data", set(run.data().values()) == {first}, run.data())


os.environ["LD_LIBRARY_PATH"] = LIBRARIES  # for libmotet-rsm; on a Corosync node the harness puts its libcpg before that
checks = Checks()
check_the_checker(checks)
chance = random.Random(verdict.seed())
if not (has_corosync() and has_knet()):
    print("skip - a replica on Corosync: needs corosync and libknet")
kinds = chance.choice(("momo", "omom")) if os.environ.get("MOTET_OTHER_BUILD") else "mmmm"
with Cluster(kinds + ("c" if has_corosync() and has_knet() else "m"), token=1000, token_coefficient=0, rr="no") as five:
    search(five)
with Cluster("mm", token=1000, token_coefficient=0, rr="no", quorum="two_node: 1") as pair:
    search(pair)
checks.end()
