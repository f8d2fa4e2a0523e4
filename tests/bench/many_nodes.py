#!/usr/bin/env python3
"""What grows with the number of nodes, beside Corosync and with the times that `motetctl create` writes; part of `make bench`.

Each run starts a cluster, lets it rest, stops and starts one node, and cuts a third of the nodes off and heals that. A step lasts
until a client on each node that is concerned has read of the quorate ring. Its packets are those of all nodes, until that ring has
lasted. Then one node loses packets for a while; no other may lose quorum. Engines take turns. Needs root and a quiet machine.
"""
import argparse
import os
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "integration"))
from harness import Cluster, Late, alive, has_corosync, tree, wait_for  # noqa: E402
from harness.losses import Loss, lose  # noqa: E402
from harness.namespaces import Namespaces  # noqa: E402
from harness.witness import Witness, story, together  # noqa: E402

ENGINES = {"corosync": ("c", "knet"), "udps": ("m", "udps"), "knet": ("m", "knet"), "both": ("m", "both")}
ENGINES |= {f"other-{name}": ("o", name) for name in ("udps", "knet", "both")}  # the release that is built in MOTET_OTHER_BUILD
STEPS = ("start", "stop", "return", "cut", "heal")
FIGURES = ("ms/s", "kB/s", "MiB", *STEPS, *(f"{step}, k packets" for step in STEPS))
BYTES, PACKETS = 0, 1  # columns of /proc/net/dev
STEP_MAX = 60.0  # seconds
STANDS = 1.5  # so long a ring must last
LOSSY_PERCENT, LOSSY_SECONDS = 12, 25.0
SETTLE, REST = 12.0, 5.0  # libknet measures its paths and asks its young links more often at first


def took(witnesses: Sequence[Witness], since: float) -> float:
    """Seconds until these nodes were one quorate ring that has lasted."""
    while time.monotonic() < since + STEP_MAX:
        time.sleep(0.2)
        if together(witnesses) and (last := max(one.words[-1].read for one in witnesses)) + STANDS < time.monotonic():
            return last - since
    raise Late(f"no ring of {len(witnesses)} nodes", STEP_MAX)


def processor_ns(pids: Iterable[int]) -> int:
    """Of all their threads, with what the kernel does for them."""
    return sum(int(task.read_text().split()[0]) for pid in pids for task in Path(f"/proc/{pid}/task").glob("*/schedstat"))


def sent(network: Namespaces, column: int) -> int:
    """Bytes or packets of all nodes, as the ports of the bridge count Ethernet frames."""
    lines = Path(f"/proc/{Path(network.file('hub')).read_text().strip()}/net/dev").read_text().splitlines()
    return sum(int(line.split(":")[1].split()[column]) for line in lines if line.strip().startswith("h"))


def memory_kib(pid: int) -> int:
    """Shared pages count in part."""
    return next(int(line.split()[1]) for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines() if line.startswith("Pss:"))


def at_rest(cluster: Cluster, network: Namespaces) -> dict[str, float]:
    """Means of all nodes."""
    time.sleep(SETTLE)
    pids = [pid for node in cluster.nodes for pid in tree(node.daemon())]
    used, before, began = processor_ns(pids), sent(network, BYTES), time.monotonic()
    time.sleep(REST)
    share = cluster.n * (time.monotonic() - began)
    return {
        "ms/s": (processor_ns(pids) - used) / 1e6 / share,
        "kB/s": (sent(network, BYTES) - before) / 1e3 / share,
        "MiB": sum(map(memory_kib, filter(alive, pids))) / 1024 / cluster.n,
    }


def cables(network: Namespaces, nodes: Iterable[int], plugged: bool) -> float:
    """All at once; when."""
    orders = "".join(f"link set h{node} {'master br0' if plugged else 'nomaster'}\n" for node in nodes)
    subprocess.run([*network.bridge_entry(), "ip", "-batch", "-"], input=orders, text=True, check=True, timeout=30)
    return time.monotonic()


def one_run(engine: str, size: int, lossy_seconds: float, figures: dict[str, float]) -> None:
    """Fills in what it gets to."""
    kind, transport = ENGINES[engine]
    with Cluster(kind * size, transport, start=False, token_coefficient=0) as cluster:
        network, last = cluster.network, cluster.nodes[-1]
        assert isinstance(network, Namespaces)

        def step(name: str, concerned: Sequence[Witness], before: int, since: float) -> None:
            figures[name] = took(concerned, since)
            figures[f"{name}, k packets"] = (sent(network, PACKETS) - before) / 1000

        witnesses = []
        for node in cluster.nodes:
            since = time.monotonic()
            node.start()
            witnesses.append(Witness(cluster, node.number, probe_bytes=1))
        step("start", witnesses, 0, since)
        figures |= at_rest(cluster, network)

        before, calm = sent(network, PACKETS), time.monotonic()
        os.kill(daemon := last.daemon(), signal.SIGTERM)
        step("stop", witnesses[:-1], before, calm)
        wait_for("the end of the stopped node", lambda: not alive(daemon), STEP_MAX)
        before, since = sent(network, PACKETS), time.monotonic()
        last.start()
        witnesses[-1] = Witness(cluster, size, probe_bytes=1)
        step("return", witnesses, before, since)

        staying = size * 2 // 3
        step("cut", witnesses[:staying], sent(network, PACKETS), cables(network, range(staying + 1, size + 1), False))
        step("heal", witnesses, sent(network, PACKETS), cables(network, range(staying + 1, size + 1), True))
        healed = time.monotonic()
        lose(cluster, [Loss(*ends, LOSSY_PERCENT) for peer in range(1, size) for ends in ((peer, size), (size, peer))])
        time.sleep(lossy_seconds)
        figures["rings under loss"] = len({word.ring for word in story(witnesses, healed)})
        words = story(witnesses[:staying], calm) + story(witnesses[:-1], healed)
        figures["lost quorum"] = len({word.node for word in words if not word.quorate})


def cell(runs: list[dict[str, float]], reference: list[dict[str, float]], name: str) -> str:
    """The median, its range, and the ratio to Corosync's."""
    values, others = ([run[name] for run in some if name in run] for some in (runs, reference))
    if not values:
        return "-"
    text = f"{statistics.median(values):.3g} ({min(values):.3g} to {max(values):.3g})"
    text += f" **{statistics.median(values) / statistics.median(others):.2f}**" if others and runs is not reference else ""
    return text + (f" in {len(values)} of {len(runs)} runs" if len(values) < len(runs) else "")


def main() -> int:
    """Prints each run, and then a table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 16, 32, 64])
    parser.add_argument("--engines", nargs="+", choices=ENGINES, default=["corosync"] * has_corosync() + ["udps", "knet"])
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--lossy-seconds", type=float, default=LOSSY_SECONDS)
    options = parser.parse_args()
    runs: dict[tuple[int, str], list[dict[str, float]]] = {(size, engine): [] for size in options.nodes for engine in options.engines}
    for size in options.nodes:
        for engine in options.engines * options.turns:
            if {} in runs[size, engine]:
                continue  # it has formed no ring, and while it tries nothing else runs on the machine
            runs[size, engine].append(figures := {})
            try:
                one_run(engine, size, options.lossy_seconds, figures)
            except (Late, subprocess.TimeoutExpired, RuntimeError) as error:
                print(f"{size} nodes, {engine}: {error}")
            print(f"{size} nodes, {engine}:", ", ".join(f"{name} {value:.3g}" for name, value in figures.items()), flush=True)
    print(f"\n| Nodes | Engine | {' | '.join(FIGURES)} |\n|---|---|{'---|' * len(FIGURES)}")
    for (size, engine), some in runs.items():
        print(f"| {size} | {engine} | {' | '.join(cell(some, runs.get((size, 'corosync'), []), name) for name in FIGURES)} |")
    return int(any(run.get("lost quorum") for (_, engine), some in runs.items() if engine != "corosync" for run in some))


if __name__ == "__main__":
    sys.exit(main())
