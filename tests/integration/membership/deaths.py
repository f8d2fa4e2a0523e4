#!/usr/bin/env python3
"""Five nodes under load lose nodes, membership processes and supervisors at random moments, while others only stand still for a little less
than they may: nobody who lives is excluded, and nobody who died is kept much longer than token + consensus.

deaths.py [--kills N] [--transport T] [--token MS] [--verbose]

What a machine without time for the nodes brings about is counted apart: a pause that became longer than it should be, or a node that "was
not scheduled for" most of what a token may take while the runner has measured a stall.
"""
from __future__ import annotations

import argparse
import contextlib
import datetime
import os
import random
import re
import signal
import sys
import time
from dataclasses import dataclass, field

sys.path[0] += "/.."
from harness import Checks, Cluster, Member, alive, need_namespaces, stalls, tree, verdict, wait_flowing, wait_for
from harness.processes import name_of, parent_of
from harness.traffic import check_order, holes

NODES = 5
LOAD_ROUNDS = 20  # then the clients are compared, and new ones start
LEASE_MARGIN_MS = 250
LINE = re.compile(r"(\w{3} [ \d]\d [\d:.]{12}) \w+ (?:motet-membership|motet): (.*)")


@dataclass
class Log:
    """What a node has written since the last look."""

    path: str
    at: int = 0
    members: tuple[int, ...] = ()
    left: list[tuple[float, int]] = field(default_factory=list)  # when, who
    late: list[tuple[float, int]] = field(default_factory=list)  # when, milliseconds
    lines: list[str] = field(default_factory=list)

    def read(self) -> None:
        with open(self.path, "rb") as file:
            file.seek(self.at)
            text = file.read()
        text = text[: text.rfind(b"\n") + 1]
        self.at += len(text)
        for line in text.decode(errors="replace").splitlines():
            self.lines.append(line)
            if not (found := LINE.match(line)):
                continue
            year = datetime.datetime.now().year
            when = datetime.datetime.strptime(f"{year} {found[1]}", "%Y %b %d %H:%M:%S.%f").timestamp()
            if event := re.search(r"ring \S+ (left|members): ([\d ]+)", found[2]):
                who = tuple(map(int, event[2].split()))
                if event[1] == "members":
                    self.members = who
                else:
                    self.left += [(when, node) for node in who]
            elif event := re.search(r"was not scheduled for (\d+) ms", found[2]):
                self.late.append((when, int(event[1])))


@dataclass
class Round:
    """What happened to whom, and when."""

    victim: int = 0
    how: str = ""
    killed: float = 0.0
    sleeper: int = 0
    stopped: float = 0.0
    resumed: float = 0.0
    began: float = field(default_factory=time.monotonic, repr=False)


class Area:
    """The cluster, its logs and its clients."""

    def __init__(self, cluster: Cluster, token: int, verbose: bool) -> None:
        self.cluster, self.token, self.verbose = cluster, token, verbose
        self.logs = {node.number: Log(node.log_path) for node in cluster.nodes}
        self.clients: list[Member] = []

    def pids(self, node: int) -> list[int]:
        return tree(self.cluster.node(node).daemon())

    def read(self) -> None:
        for log in self.logs.values():
            log.read()

    def whole(self) -> bool:
        self.read()
        return all(log.members == tuple(self.logs) for log in self.logs.values())

    def load(self, node: int) -> None:
        self.clients.append(Member(self.cluster.node(node), f"node {node}", 600, 200, "deaths", big_every=97, linger=1.5))

    def compare(self, checks: Checks, name: str) -> None:
        """Ends the clients. Those of nodes that were killed have ended already."""
        done = [m.finish(stop=True) for m in self.clients]
        self.clients = []
        check_order(checks, name, done)
        missing = [(m.number, o.number, gaps[:2]) for m in done for o in done if (gaps := holes(m.records, o.number, o.pid))]
        checks.that(f"{name}: nobody misses a message of somebody who stayed", not missing, missing[:5])


def strike(area: Area, chance: random.Random, wanted: Round, pause: float) -> None:
    """Kills and pauses, each at its moment."""
    deeds: list[tuple[float, str]] = []
    if wanted.sleeper:
        deeds += [(0.0, "stop"), (pause, "continue")]
    deeds.append((chance.uniform(0, pause), "kill"))
    targets = area.pids(wanted.victim)
    if wanted.how == "membership":
        targets = [p for p in targets if name_of(p).startswith("motet-membershi")]
    elif wanted.how == "supervisor":
        targets = targets[:1]
    chance.shuffle(targets)
    still = area.pids(wanted.sleeper) if wanted.sleeper else []
    begin = time.time()
    for at, deed in sorted(deeds):
        time.sleep(max(0.0, begin + at - time.time()))
        if deed == "kill":
            wanted.killed = time.time()
        elif deed == "stop":
            wanted.stopped = time.time()
        which = {"kill": signal.SIGKILL, "stop": signal.SIGSTOP, "continue": signal.SIGCONT}[deed]
        for pid in targets if deed == "kill" else still:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, which)
                # nsenter stops itself when what it has started is stopped; whoever took over an orphan is not ours
                if deed == "continue" and (parent := parent_of(pid)) > 1:
                    os.kill(parent, which)
        if deed == "continue":
            wanted.resumed = time.time()


@dataclass
class Findings:
    """Of all rounds."""

    kept: list[float] = field(default_factory=list)  # milliseconds until the last survivor had a ring without the dead node
    excluded: list[str] = field(default_factory=list)
    slow: list[str] = field(default_factory=list)
    excused: int = 0
    pauses: int = 0


def judge(area: Area, now: Round, found: Findings, name: str) -> None:
    """A dead node is waited for until its lease has run out; half a token time more is for the new ring on a busy machine."""
    usual = area.token * 2.2 + LEASE_MARGIN_MS
    tolerated, limit = area.token, usual + area.token / 2
    late = [(n, ms) for n, log in area.logs.items() for _, ms in log.late if n != now.sleeper or ms >= tolerated]
    if late and not stalls.measured(now.began, time.monotonic()):  # the node says the same when it hangs by itself
        late = [(n, ms) for n, ms in late if n == now.sleeper]
    if now.sleeper and (now.resumed - now.stopped) * 1000 >= tolerated:
        late.append((now.sleeper, round((now.resumed - now.stopped) * 1000)))
    wrong = [(n, who) for n, log in area.logs.items() for _, who in log.left if who != now.victim]
    since = max(now.killed, now.resumed if now.resumed > now.killed else 0.0)
    ends = [when for n, log in area.logs.items() for when, who in log.left if who == now.victim and n != now.victim]
    kept = (max(ends) - since) * 1000 if ends else 0.0
    told = f"{name}: {now}, {late=}"
    if late and (wrong or kept > limit):
        found.excused += 1
        print(f"# the machine was late: {told}", flush=True)
    else:
        found.excluded += [f"{told}: {wrong}"] if wrong else []
        found.slow += [f"{told}: {kept:.0f} ms"] if kept > limit else []
        found.kept.append(kept)
        if wrong or kept > (usual if area.verbose else limit):
            print("".join(f"#   {n}: {line}\n" for n, log in area.logs.items() for line in log.lines), flush=True)
    for log in area.logs.values():
        log.left, log.late, log.lines = [], [], []


def one_round(area: Area, chance: random.Random, number: int, found: Findings) -> None:
    """One death, perhaps with a pause of another node, until all are together again."""
    name = f"round {number}"
    now = Round(chance.choice(list(area.logs)), chance.choice(["node", "node", "node", "membership", "supervisor"]))
    if chance.random() < 0.4:
        now.sleeper = chance.choice([n for n in area.logs if n != now.victim])
        found.pauses += 1
    pause = chance.uniform(0.7, 0.95) * area.token / 1000
    before = area.pids(now.victim)
    strike(area, chance, now, pause if now.sleeper else 0.1)

    def given_up() -> bool:
        area.read()
        survivors = [log for n, log in area.logs.items() if n != now.victim]
        return all(any(who == now.victim for _, who in log.left) for log in survivors)

    wait_for(f"{name}: {now}: a ring without it", given_up, 30)
    if now.how != "membership":
        wait_for(f"{name}: {now}: its processes' end", lambda: not any(map(alive, before)), 10)
        area.cluster.sh("start", now.victim)
    wait_for(f"{name}: {now}: one ring of all", area.whole, 60)
    time.sleep(chance.uniform(0, 0.5))
    area.read()
    judge(area, now, found, name)
    if now.how != "membership":
        area.load(now.victim)


def run(checks: Checks, args: argparse.Namespace, seed: int) -> None:
    chance, found = random.Random(seed), Findings()
    with Cluster("m" * NODES, args.transport, token=args.token, token_coefficient=0, lifetime=1200 + args.kills * 15) as cluster:
        area = Area(cluster, args.token, args.verbose)
        wait_for("one ring", area.whole, 30)
        verdict.invariants.append(("no living node is excluded", lambda: found.excluded))
        begin = time.monotonic()
        for number in range(1, args.kills + 1):
            if not area.clients:
                for node in area.logs:
                    area.load(node)
                wait_flowing(area.clients)
            one_round(area, chance, number, found)
            if number % LOAD_ROUNDS == 0 or number == args.kills:
                area.compare(checks, f"until round {number}")
        kept = sorted(found.kept) or [0.0]
        took, middle, most = time.monotonic() - begin, kept[len(kept) // 2], kept[len(kept) * 9 // 10]
        print(f"# {args.kills} deaths, {found.pauses} pauses in {took:.0f} s", flush=True)
        print(f"# the dead were out after {middle:.0f} ms (median), {most:.0f} ms (nine of ten), {kept[-1]:.0f} ms (all)", flush=True)
        checks.that("no living node is excluded", not found.excluded, found.excluded[:5])
        checks.in_time("no dead node is kept longer than stated", not found.slow, found.slow[:5])
        checks.in_time("at least half of the rounds are judged", found.excused * 2 <= args.kills, f"{found.excused} are excused")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kills", type=int, default=6)
    parser.add_argument("--transport", default="udps")
    parser.add_argument("--token", type=int, default=2000)
    parser.add_argument("--verbose", action="store_true", help="print what the nodes wrote where a death was noticed late")
    args = parser.parse_args()
    need_namespaces()
    seed = verdict.seed()
    print(f"# seed {seed}")
    checks = Checks()
    run(checks, args, seed)
    checks.end()


if __name__ == "__main__":
    main()
