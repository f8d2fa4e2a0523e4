#!/usr/bin/env python3
"""Five nodes under load while random pairs of them stop hearing each other: whoever is left out of a quorate ring has lost quorum
before (Order). Where all dead links touch one node, the others also get a ring that stays (Progress). For other networks no ring is
promised; the test prints for how much of the time a majority's ring carried messages.

reachability.py [GRAPHS [SEED [KINDS [TRANSPORT]]]]: so many networks (default 3), drawn from the seed. KINDS: one letter a node, m this
build, o the one that MOTET_OTHER_BUILD names, c Corosync. Only this build makes the promises: with others the same is just measured.
"""

from __future__ import annotations

import itertools
import math
import random
import subprocess
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, need_namespaces, verdict
from harness.traffic import final_order_faults, read_log, stop_sending
from harness.witness import Witness, carrying, longest_overlap, overlaps, story, wait_together

NODES = 5
TOKEN_MS = 1000
TIMEOUT = 2.2 * TOKEN_MS / 1000  # token + consensus
LASTS = 5 * TIMEOUT  # each network
NOWHERE = "02:00:00:00:00:99"  # no node has this hardware address, so what is sent there is lost without a word

Graph = set[tuple[int, int]]  # (a, b): b does not hear a


def draw(rng: random.Random, around_one: bool) -> Graph:
    """Pairs that do not hear each other, some of them only in one direction."""
    lost = rng.uniform(0.1, 0.6)
    one_way = rng.random() < 0.3
    pairs = list(itertools.combinations(range(1, NODES + 1), 2))
    if around_one:
        sick = rng.randint(1, NODES)
        pairs = rng.sample([pair for pair in pairs if sick in pair], rng.randint(1, NODES - 1))
    else:
        pairs = [pair for pair in pairs if rng.random() < lost]
    deaf: Graph = set()
    for a, b in pairs:
        ways = [(a, b), (b, a)]
        deaf.update([rng.choice(ways)] if one_way and rng.random() < 0.6 else ways)
    return deaf


def majority_possible(deaf: Graph) -> bool:
    """Whether more than half of the nodes all hear each other."""
    for some in itertools.combinations(range(1, NODES + 1), NODES // 2 + 1):
        if not any((a, b) in deaf for a in some for b in some):
            return True
    return False


def apply(cluster: Cluster, before: Graph, after: Graph) -> None:
    """Changes all links at about the same moment."""
    changes = []
    for a in range(1, NODES + 1):
        lines = [f"neigh replace 10.77.0.{b} lladdr {NOWHERE} nud permanent dev eth0" for x, b in after - before if x == a]
        lines += [f"neigh del 10.77.0.{b} dev eth0" for x, b in before - after if x == a]
        if lines:
            process = cluster.node(a).client("/usr/bin/env", "ip", "-force", "-batch", "-", stdin=subprocess.PIPE)
            changes.append((process, lines))
    for process, lines in changes:
        _, errors = process.communicate("\n".join(lines) + "\n", timeout=20)
        if process.returncode != 0:
            raise RuntimeError(f"ip: {errors}")


def touches_one_node(deaf: Graph) -> bool:
    return any(all(node in link for link in deaf) for node in range(1, NODES + 1))


def worked_until(witnesses: list[Witness], begin: float) -> float:
    """The promise counts from when the ring stops working: when the first member gets nothing more from one of the others."""
    last = {(witness.node, sender): begin for witness in witnesses for sender in range(1, NODES + 1)}
    for witness in witnesses:
        changed = min((word.read for word in story([witness], begin)), default=math.inf)
        for delivery in witness.deliveries:
            if begin < delivery.at < changed and delivery.group_size == NODES:
                last[witness.node, delivery.sender] = delivery.at
    return min(last.values())


def judge_progress(checks: Checks, name: str, witnesses: list[Witness], begin: float) -> None:
    def ring() -> list[Witness]:
        words = [w.last() for w in witnesses]
        quorate = [word for word in words if word and word.quorate]
        agreed = len({word.ring for word in quorate}) == 1 and quorate[0].members == tuple(word.node for word in quorate)
        return [witnesses[word.node - 1] for word in quorate] if agreed and len(quorate) >= NODES - 1 else []

    verdict.wait_for(f"{name}: a quorate ring of all but one", ring, 30, lambda: story(witnesses, begin))
    stopped = worked_until(witnesses, begin)
    print(f"# {name}: the whole ring worked for {stopped - begin:.1f} s")
    changes = story(ring(), min(stopped, begin + TIMEOUT) + 2 * TIMEOUT)  # one that has worked for longer has to go on
    checks.steady(f"{name}: a ring of all but one stands within twice the time-out, and stays", not changes, (stopped, changes))


def main() -> None:
    need_namespaces()
    count = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else verdict.seed()
    kinds = sys.argv[3] if len(sys.argv) > 3 else "m" * NODES
    transport = sys.argv[4] if len(sys.argv) > 4 else None
    print(f"# seed {seed}")
    rng, checks, promised = random.Random(seed), Checks(), set(kinds) == {"m"}
    lifetime = 1200 + count * 30
    with Cluster(kinds, transport, token=TOKEN_MS, token_coefficient=0, rr="no", lifetime=lifetime) as cluster:
        witnesses = [Witness(cluster, n, send_ms=200) for n in range(1, NODES + 1)]
        if promised:
            verdict.invariants.append(("Order", lambda: list(map(str, overlaps(witnesses)))))
        logs = {f"node {n}": cluster.file(f"load-{n}.log") for n in range(1, NODES + 1)}
        options = ("--seconds", lifetime, "--rate", 20, "--group", "load", "--linger", 1)
        load = [cluster.node(n).client("ordercheck", "--log", log, *options) for n, log in enumerate(logs.values(), 1)]
        deaf: Graph = set()
        shares: dict[bool, list[float]] = {True: [], False: []}  # where a majority is possible, by whether a ring is promised
        for number in range(1, count + 1):
            graph = draw(rng, around_one=number % 3 == 1)
            simple = touches_one_node(graph)
            if simple:  # its time is counted from a whole ring; the other networks follow on whatever the last one left
                apply(cluster, deaf, set())
                deaf = set()
                wait_together(witnesses, 60)
            checks.watch()
            apply(cluster, deaf, graph)
            deaf, begin, bad = graph, time.monotonic(), checks.bad
            time.sleep(LASTS)
            name = f"network {number} of seed {seed} without {' '.join(f'{a}>{b}' for a, b in sorted(graph)) or 'any loss'}"
            if promised and simple:
                judge_progress(checks, name, witnesses, begin)
            if promised:
                checks.that(f"{name}: Order", not overlaps(witnesses, begin), overlaps(witnesses, begin))
            if checks.bad > bad:
                print(cluster.log_tails(40))
            if majority_possible(graph):
                shares[simple].append(carrying(witnesses, begin, begin + LASTS) / LASTS)
                print(f"# {name}: a majority's ring carried messages for {shares[simple][-1]:.0%} of the time", flush=True)
        apply(cluster, deaf, set())
        wait_together(witnesses, 60)
        if promised:
            checks.that("healed, all are one ring, and Order has held throughout", not overlaps(witnesses), overlaps(witnesses))
        for client in load:
            stop_sending(client)
        for client in load:
            client.wait(40)
        faults = final_order_faults({name: read_log(log) for name, log in logs.items()})
        checks.that("all delivered in one order", not faults, faults)
        checks.that("no process crashes", not cluster.record.crashes(), cluster.record.crashes())
        for simple, what in ((True, "whose dead links touch one node"), (False, "of other shapes that allow a majority")):
            if found := shares[simple]:
                print(f"# {len(found)} networks {what}: messages for {sum(found) / len(found):.0%} of {LASTS:.0f} s")
        print(f"# a node called an old ring quorate beside a later one without it for at most {longest_overlap(witnesses):.2f} s")
    checks.end()


if __name__ == "__main__":
    main()
