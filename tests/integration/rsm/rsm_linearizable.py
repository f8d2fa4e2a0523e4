#!/usr/bin/env python3
"""Five replicas of libmotet-rsm, one of them on Corosync where that is installed, with concurrent writers and readers under partitions,
kills of applications, workers and nodes, a lost directory, and a restart of all. What the clients saw is linearizable.

The replicas keep their state in a file, which outlives them and their directories. With MOTET_OTHER_BUILD two nodes run that release and
its library; their replicas keep the state in memory, and one of them may be the founder.

rsm_linearizable.py [ROUNDS]: each has every fault once, in an order by chance.
"""
# Runs first: it waits for many changes of the ring

import glob
import os
import random
import shutil
import signal
import sys

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, Cluster, has_corosync, has_knet, verdict, wait_for
from harness.rsm import Replica, faults, read_history

NODES = range(1, 6)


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
        for number in NODES:
            self.start(number)

    def start(self, number):
        self.lives += 1
        files = ["--directory", self.cluster.file(f"state{number}.rsm"), "--history", self.cluster.file(f"history{self.lives}")]
        if self.cluster.kinds[number - 1] != "o":
            files += ["--file", self.cluster.file(f"counter{number}")]
        log_bytes = 20000 if number <= 3 else 64 << 20  # these save often, and the others never by themselves
        options = ["--nodes", len(NODES), "--clients", 3, "--pause-us", 40000, "--log-bytes", log_bytes]
        self.replicas[number] = Replica(self.cluster.node(number), *options, *files)

    def writes_go_on(self, on=NODES):
        most = max(replica.last()[1] for replica in self.replicas.values())
        seen = [self.replicas[n] for n in on]

        def written():
            return all(state == "primary" and writes > most + 20 for state, writes in [replica.last() for replica in seen])

        wait_for(f"writes on {list(on)}", written, 60, lambda: [replica.last() for replica in seen])

    def partition(self):
        cut = [1, self.chance.choice(NODES[1:])]
        for number in cut:
            self.cluster.node(number).cable(plugged=False)
        self.writes_go_on([n for n in NODES if n not in cut])
        for number in cut:
            self.cluster.node(number).cable(plugged=True)

    def applications(self):
        victims = self.chance.sample(NODES, 2)
        for number in victims:
            self.replicas[number].kill()
        shutil.rmtree(self.cluster.file(f"state{victims[0]}.rsm"))
        self.writes_go_on([n for n in NODES if n not in victims])
        for number in victims:
            self.start(number)

    def workers(self):
        for number, program in zip(self.chance.sample(NODES[:4], 2), ("motet-cpg", "motet-membership")):
            os.kill(self.cluster.node(number).pids()[program], signal.SIGKILL)

    def node(self):
        node = self.cluster.node(self.chance.choice(NODES[:4]))
        node.kill()
        node.start()

    def everything(self):
        for replica in self.replicas.values():
            replica.signal(signal.SIGKILL)
        for number in NODES:
            self.replicas[number].kill()
            self.start(number)


os.environ["LD_LIBRARY_PATH"] = LIBRARIES  # for libmotet-rsm; on a Corosync node the harness puts its libcpg before that
checks = Checks()
check_the_checker(checks)
chance = random.Random(verdict.seed())
if not (has_corosync() and has_knet()):
    print("skip - a replica on Corosync: needs corosync and libknet")
kinds = chance.choice(("momo", "omom")) if os.environ.get("MOTET_OTHER_BUILD") else "mmmm"
with Cluster(kinds + ("c" if has_corosync() and has_knet() else "m"), token=1000, token_coefficient=0, rr="no") as cluster:
    run = Run(cluster, chance)
    print(f"# nodes {cluster.kinds}")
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
checks.end()
