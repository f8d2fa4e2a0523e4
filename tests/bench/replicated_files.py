#!/usr/bin/env python3
"""A cluster with the traffic of pmxcfs, beside Corosync; part of `make bench`. replicated_files.c is the client on each node.

Each run starts all nodes, lets one client and then all of them write, heals a split that has cut a third off, and stops one node.
A step lasts until each client that is concerned is quorate and has the states of all others. Its packets and processor time are
those of all engines together, until that has lasted. Engines take turns. Needs root and a quiet machine.

With --line each node sends over a line of that rate, so that the lines are the limit and not the processors that all nodes share, as on
separate machines. Such a run has no heal and no stop.
"""
import argparse
import contextlib
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "integration"))
from harness import Cluster, Late, has_corosync, tree  # noqa: E402
from harness.losses import single_packets  # noqa: E402
from harness.namespaces import Namespaces  # noqa: E402
from many_nodes import ENGINES, PACKETS, STANDS, STEP_MAX, cables, cell, processor_ns, sent  # noqa: E402

STEPS = ("start", "stop", "heal")
WRITES = ("one writes", "all write")
COSTS = ("k packets", "processor s", "s")
WRITE_COSTS = ("packets", "processor ms", "ms")
WRITES_OF_ONE, WRITES_OF_EACH = 30, 4
FLOOD = "one floods"
SETTLE = 5.0  # seconds in which libknet measures its paths

Figures = dict[str, float]


class Replica:
    """The client on one node, and what it has said so far."""

    def __init__(self, cluster: Cluster, number: int, state_bytes: int) -> None:
        path = cluster.file(f"replica-{number}")
        with open(path, "w") as out:
            self.process = cluster.node(number).client("tests/bench/replicated_files", state_bytes, stdin=subprocess.PIPE, stdout=out)
        self.path, self.offset = Path(path), 0
        self.quorate, self.synced_with, self.changed = False, 0, 0.0
        self.losses_of_quorum = 0
        self.writes: list[float] = []
        self.flooded = 0.0

    def read(self) -> None:
        text = self.path.read_text()
        end = text.rfind("\n") + 1
        lines, self.offset = text[self.offset : end].splitlines(), end
        for what, at, value in map(str.split, lines):
            if what == "wrote":
                self.writes.append(int(value) / 1e6)
                continue
            if what == "flooded":
                self.flooded = int(at) / 1e9
                continue
            self.changed = int(at) / 1e9
            if what == "quorate":
                self.losses_of_quorum += self.quorate and value == "0"
                self.quorate = value == "1"
            else:
                self.synced_with = int(value) if what == "synced" else 0

    def tell(self, command: str, count: int) -> None:
        assert self.process.stdin is not None
        self.process.stdin.write(command + chr(count))
        self.process.stdin.flush()

    def write(self, count: int) -> None:
        self.writes = []
        self.tell("w", count)


def wait_until(what: str, replicas: Sequence[Replica], holds: Callable[[Replica], bool], pause: float) -> None:
    """For all of them. It looks seldom, as it shares the processors with the nodes."""
    deadline = time.monotonic() + STEP_MAX
    while time.monotonic() < deadline:
        time.sleep(pause)
        for replica in replicas:
            replica.read()
        if all(map(holds, replicas)):
            return
    raise Late(what, STEP_MAX)


def in_sync(replicas: Sequence[Replica]) -> float:
    """Since when these, and no others, have been quorate and in sync."""

    def lasts(one: Replica) -> bool:
        return one.quorate and one.synced_with == len(replicas) and one.changed + STANDS < time.monotonic()

    wait_until(f"{len(replicas)} nodes are not in sync", replicas, lasts, 0.1)
    return max(one.changed for one in replicas)


class Meter:
    """Counts the packets of all nodes, and the processor time of the first `count` engines, from now on."""

    def __init__(self, cluster: Cluster, count: int) -> None:
        assert isinstance(cluster.network, Namespaces)
        self.network, self.nodes = cluster.network, cluster.nodes[:count]
        self.before = self.totals()

    def totals(self) -> tuple[int, float]:
        pids = [pid for node in self.nodes if node.running() for pid in tree(node.daemon())]
        return sent(self.network, PACKETS), processor_ns(pids) / 1e9

    def costs(self) -> tuple[int, float]:
        packets, seconds = self.totals()
        return packets - self.before[0], seconds - self.before[1]


def step(name: str, meter: Meter, since: float, concerned: Sequence[Replica]) -> Figures:
    """The figures of a change of members that has begun at that time."""
    lasted = in_sync(concerned) - since
    packets, seconds = meter.costs()
    return {f"{name}, {cost}": value for cost, value in zip(COSTS, (packets / 1000, seconds, lasted))}


def writes(name: str, cluster: Cluster, writers: Sequence[Replica], count: int) -> Figures:
    """The figures of one write."""
    meter = Meter(cluster, cluster.n)
    for writer in writers:
        writer.write(count)
    wait_until("the writes have not ended", writers, lambda one: len(one.writes) == count, 0.02)
    packets, seconds = meter.costs()
    times = [ms for writer in writers for ms in writer.writes]
    values = (packets / len(times), seconds * 1000 / len(times), statistics.median(times))
    return {f"{name}, {cost}": value for cost, value in zip(WRITE_COSTS, values)}


def flood(cluster: Cluster, replicas: Sequence[Replica], count: int) -> Figures:
    """The figures of so many long messages of the first node, until all nodes have them."""
    meter, since = Meter(cluster, cluster.n), time.monotonic()
    replicas[0].tell("f", count)
    wait_until("the flood has not ended", replicas, lambda one: one.flooded > since, 0.05)
    packets, seconds = meter.costs()
    values = (packets, seconds * 1000, (max(one.flooded for one in replicas) - since) * 1000)
    return {f"{FLOOD}, {cost}": value for cost, value in zip(WRITE_COSTS, values)}


def shape(cluster: Cluster, rate: str) -> None:
    """The queue is long enough for all that a node sends at once, as that of a network card is."""
    for node in cluster.nodes:
        command = ["tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "1600", "limit", "8m"]
        subprocess.run([*node.entry(), *command], check=True, timeout=30)


def one_run(engine: str, size: int, options: argparse.Namespace, figures: Figures) -> None:
    """Fills in what it gets to."""
    kind, transport = ENGINES[engine]
    with Cluster(kind * size, transport, start=False, token_coefficient=0) as cluster:
        assert isinstance(cluster.network, Namespaces)
        single_packets(cluster)  # or the packets that udps sends at once would count as one
        meter, replicas = Meter(cluster, size), []
        for node in cluster.nodes:
            since = time.monotonic()
            node.start()
            replicas.append(Replica(cluster, node.number, options.state_kib * 1024))
        figures |= step("start", meter, since, replicas)
        if options.line:
            shape(cluster, options.line)
        if options.line or options.only_writes:
            time.sleep(SETTLE)
        figures |= writes("one writes", cluster, replicas[-1:], WRITES_OF_ONE)
        figures |= writes("all write", cluster, replicas, options.writes)
        if options.flood:
            figures |= flood(cluster, replicas, options.flood)
        if options.line or options.only_writes:
            return

        majority, rest = replicas[: size * 2 // 3], range(size * 2 // 3 + 1, size + 1)
        before = sum(one.losses_of_quorum for one in majority)
        try:
            for _ in range(options.heals):
                cables(cluster.network, rest, False)
                in_sync(majority)
                meter = Meter(cluster, size)
                figures |= step("heal", meter, cables(cluster.network, rest, True), replicas)
            meter, since = Meter(cluster, size - 1), time.monotonic()
            os.kill(cluster.nodes[-1].daemon(), signal.SIGTERM)
            figures |= step("stop", meter, since, replicas[:-1])
        finally:
            figures["lost quorum"] = sum(one.losses_of_quorum for one in majority) - before


def print_table(runs: dict[tuple[int, str], list[Figures]], steps: Sequence[str], costs: Sequence[str]) -> None:
    """A row for each size, step and engine."""
    print(f"\n| Nodes | Step | Engine | {' | '.join(costs)} |\n|---|---|---|{'---|' * len(costs)}")
    for size in sorted({size for size, _ in runs}):
        for name in steps:
            for engine in (engine for each, engine in runs if each == size):
                cells = (cell(runs[size, engine], runs.get((size, "corosync"), []), f"{name}, {cost}") for cost in costs)
                print(f"| {size} | {name} | {engine} | {' | '.join(cells)} |")


def main() -> int:
    """Prints each run, and then the tables. It fails if a majority of Motet's nodes has lost quorum."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 16, 32])
    parser.add_argument("--engines", nargs="+", choices=ENGINES, default=["corosync"] * has_corosync() + ["knet", "both", "udps"])
    parser.add_argument("--turns", type=int, default=5)
    parser.add_argument("--heals", type=int, default=1, help="in each run; the figures are those of the last")
    parser.add_argument("--state-kib", type=int, default=128, help="what each client sends at a change of members")
    parser.add_argument("--writes", type=int, choices=range(1, 128), default=WRITES_OF_EACH, metavar="N", help="of each node")
    parser.add_argument("--flood", type=int, choices=range(128), default=0, metavar="N", help="so many messages of 64 KiB from one node")
    parser.add_argument("--line", metavar="RATE", help="as tc takes it, such as 4mbit")
    parser.add_argument("--only-writes", action="store_true", help="no heal and no stop")
    options = parser.parse_args()
    with contextlib.suppress(StopIteration):
        print(next(line for line in Path("/proc/cpuinfo").read_text().splitlines() if line.startswith("model name")))
    runs: dict[tuple[int, str], list[Figures]] = {(size, engine): [] for size in options.nodes for engine in options.engines}
    for size in options.nodes:
        for engine in options.engines * options.turns:
            runs[size, engine].append(figures := {})
            try:
                one_run(engine, size, options, figures)
            except (Late, subprocess.TimeoutExpired, RuntimeError) as error:
                print(f"{size} nodes, {engine}: {error}")
            print(f"{size} nodes, {engine}:", "; ".join(f"{name} {value:.3g}" for name, value in figures.items()), flush=True)
    if not (options.line or options.only_writes):
        print_table(runs, STEPS, COSTS)
    print_table(runs, WRITES + (FLOOD,) * bool(options.flood), WRITE_COSTS)
    return int(any(run.get("lost quorum") for (_, engine), some in runs.items() if engine != "corosync" for run in some))


if __name__ == "__main__":
    sys.exit(main())
