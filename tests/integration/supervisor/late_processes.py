#!/usr/bin/env python3
# Runs first: each history waits for the limit of a synchronisation.
"""Some processes of node 1 are late, dead or unable to start, while a peer restarts or reloads. No lock gets two holders, no client is
left deaf, Health names what does not work, and the node becomes whole again.

late_processes.py [COUNT] plays the histories below and two that the seed draws, or only COUNT drawn ones."""

import os
import random
import shutil
import signal
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, freeze, skip, verdict, wait_for
from harness.processes import signal_all
from harness.witness import Witness, wait_together

T, LIMIT, CONFIRMATION, ALONE, RETRY_MAX = 3.63, 6, 1, 30, 10  # seconds
SLACK = 3  # for the commands that look
SERVICES = ("cpg", "confdb", "quorum")
PROCESSES = (*SERVICES, "sam", "admin", "membership", "supervisor")
DLM, SBD = "dlm:controld", "sbd:cluster"


@dataclass
class History:
    late: tuple = ()
    dead: tuple = ()
    no_start: bool = False
    seconds: float = 12
    event: str = "restart"
    fencer: str = ""

    def strikes(self, *names):
        return any(name in self.late + self.dead for name in names)

    def may_cost_the_node(self):
        return self.strikes("membership") or (self.strikes("supervisor") and self.strikes(*SERVICES))


KNOWN = [
    History(dead=("cpg",), no_start=True, seconds=11),
    History(dead=SERVICES, no_start=True, seconds=5 * T, fencer=DLM),
    History(late=("supervisor", "cpg")),
    History(late=("supervisor", "confdb"), fencer=SBD),
    History(late=("supervisor", *SERVICES), seconds=15, fencer=DLM),
]


def draw(chance):
    struck = [name for name in PROCESSES if chance.random() < (0.15 if name == "membership" else 0.45)]
    dead = tuple(name for name in struck if name != "supervisor" and chance.random() < 0.5)
    late = tuple(name for name in struck if name not in dead)
    return History(late, dead, chance.random() < 0.6, round(chance.uniform(1, 5) * T, 1), chance.choice(("restart", "reload", "both")))


def contend(node):
    """The command notes the time for as long as it runs, and ignores the request to end."""
    notes = Path(node.cluster.write(f"held{node.number}", ""))
    script = f"trap '' TERM; for i in $(seq 1500); do read now _ </proc/uptime; echo $now >>{notes}; sleep 0.1; done"
    node.client("motetctl", "lock", "job", "--", "sh", "-c", script)
    return lambda: [float(line) for line in notes.read_text().split("\n")[:-1]]


def forbid_forks(node):
    command = "strace -o /dev/null -e trace=clone,clone3 -e inject=clone,clone3:error=EAGAIN -p".split()
    tracer = subprocess.Popen([*command, str(node.daemon())], stderr=subprocess.PIPE)
    node.cluster.clients.append(tracer)
    assert b"attached" in tracer.stderr.readline()
    return tracer


def strike(cluster, history):
    """Returns when the fault is over."""
    node = cluster.node(1)
    pids = {name.removeprefix("motet-"): pid for name, pid in node.pids().items()} | {"supervisor": node.daemon()}
    tracer = forbid_forks(node) if history.no_start else None
    end = time.monotonic() + history.seconds
    freeze(*(pids[name] for name in history.late))
    signal_all([pids[name] for name in history.dead], signal.SIGKILL)
    if history.event != "restart":
        os.kill(cluster.node(2).daemon(), signal.SIGHUP)
    if history.event != "reload":
        cluster.node(3).stop()
        cluster.node(3).start()
    time.sleep(max(0, end - time.monotonic()))
    if history.no_start and not history.strikes("supervisor", "admin"):
        said = node.report("health").get("health", {}).get("troubles", [])
        checks.that("Health names each dead process", all(any(line.startswith(name) for line in said) for name in history.dead), said)
    if tracer:
        tracer.terminate()
        tracer.wait(timeout=30)
    verdict.resuming()
    signal_all([pids[name] for name in history.late], signal.SIGCONT)


def is_whole(node):
    names = set(node.report("health")["health"]["trouble_names"]) - {"node-lost", "node-paused", "token-late"}  # These tell of the past.
    return not names and node.members() == 3 and node.ctl("sam", "list").returncode == 0


def judge_recovery(cluster, history, client):
    node, over = cluster.node(1), time.monotonic()
    most = 2 * T + RETRY_MAX * history.no_start + ALONE * (history.fencer == SBD)
    if history.fencer == SBD:
        wait_for("Health to say that the node stays alone", lambda: "stays-alone" in str(node.report("health")), 15)
        wait_for("its peer to say so too", lambda: "node1 stays alone" in cluster.node(2).ctl("health").stdout, 15)
        joined = node.run("tests/bench/cpgload", "ready", "-E", 1, "-W", 2)
        checks.steady("nobody can join a group meanwhile, which would calm sbd", joined.returncode != 0, joined)
    wait_for("node 1 to be whole again", lambda: is_whole(node), most + 20, lambda: node.log()[-2000:])
    checks.in_time("it is whole within 2 T", time.monotonic() - over < most + SLACK, time.monotonic() - over)
    wait_for("a reload", lambda: cluster.node(2).run("corosync-cfgtool", "-R", timeout=30).returncode == 0, 30)
    whole = time.monotonic()
    wait_for("its client to be served or gone", lambda: client.read() and (client.gone or client.deliveries[-1].at > whole), 30)
    if not history.strikes("cpg", "quorum"):
        checks.steady("the clients of the other services stay", not client.gone)
    if not history.may_cost_the_node():
        checks.steady("the node stays in the ring", "this node leaves the ring" not in node.log(), node.log()[-2000:])


def play(history):
    print(f"# {history}", flush=True)
    with Cluster(3, extra="quorum: {provider: corosync_votequorum}\n") as cluster:
        ends = cluster.record.crashes_expected = history.fencer == DLM and history.may_cost_the_node()
        clients = [Witness(cluster, node.number, ask=False, send_ms=100) for node in cluster.nodes]
        wait_together(clients)
        for node in reversed(cluster.nodes) if history.fencer else ():
            assert node.client("silent", "--group", history.fencer, "--nul", 1, "--seconds", 200).stdout.readline().startswith("joined")
        first = contend(cluster.node(1))
        wait_for("the first holder", first, 30)
        second = contend(cluster.node(2))
        wait_for("the second contender", lambda: cluster.node(2).ctl("lock", "--list").stdout.count("job") == 2, 30)
        checks.watch()
        try:
            strike(cluster, history)
            if ends:
                checks.that("the node ends under DLM", cluster.node(1).process.wait(timeout=30) == 4, cluster.log(1)[-2000:])
                wait_for("the second holder", second, 30)
            else:
                judge_recovery(cluster, history, clients[0])
        finally:
            checks.that("a command ends before its lock is granted again", not second() or first()[-1] < second()[0], second()[:1])
        judged = time.monotonic()
        wait_for("messages on node 2", lambda: clients[1].read() and clients[1].deliveries[-1].at > judged, 30)
        times = [delivery.at for delivery in clients[1].deliveries]
        stood = max(after - before for before, after in zip(times, times[1:]))
        most = LIMIT + SLACK + (CONFIRMATION + T) * history.may_cost_the_node()
        checks.in_time(f"the others wait for one limit at most ({stood:.1f} s)", stood < most, cluster.log_tails(30))


if not shutil.which("strace") or os.geteuid() != 0:
    skip("needs root and strace")
checks = Checks()
chance = random.Random(verdict.seed())
for one in [draw(chance) for _ in range(int(sys.argv[1]))] if sys.argv[1:] else [*KNOWN, draw(chance), draw(chance)]:
    play(one)
checks.end()
