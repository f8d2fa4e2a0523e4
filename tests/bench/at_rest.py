#!/usr/bin/env python3
"""The processor time and the wake-ups of a node at rest, beside Corosync and with the times that `motetctl create` writes.

An engine is NAME or NAME-clear, which does not encrypt. The names that begin with "other" are the release that is built in
MOTET_OTHER_BUILD. Engines take turns. Needs root and a quiet machine; part of `make bench`.
"""
import argparse
import sys
import time
from collections import Counter
from pathlib import Path

from many_nodes import BYTES, ENGINES, REST, SETTLE, cell, sent

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "integration"))
from harness import Cluster, has_corosync, tree, wait_for  # noqa: E402
from harness.namespaces import Namespaces  # noqa: E402
from harness.pacemaker import Pacemaker  # noqa: E402

FIGURES = ("ms/s", "wake-ups/s", "kB/s")


def threads(cluster: Cluster) -> dict[Path, str]:
    """The folder of each thread of the engines, and a name that is the same on all nodes."""
    return {
        task: f"{(task / 'comm').read_text().strip()} {number}"
        for node in cluster.nodes
        for pid in tree(node.daemon())
        for number, task in enumerate(Path(f"/proc/{pid}/task").iterdir())
    }


def counted(tasks: dict[Path, str]) -> tuple[Counter[str], Counter[str]]:
    """Nanoseconds on a processor, and how often one was given."""
    used: Counter[str] = Counter()
    woken: Counter[str] = Counter()
    for task, name in tasks.items():
        ns, _, times = map(int, (task / "schedstat").read_text().split())
        used[name] += ns
        woken[name] += times
    return used, woken


def start_pacemaker(cluster: Cluster) -> None:
    managers = [Pacemaker(cluster, node.number) for node in cluster.nodes]
    for manager in managers:
        manager.prepare()
        manager.start()
    for name, value in (("stonith-enabled", "false"), ("dc-deadtime", "3s")):
        wait_for("the CIB", lambda: managers[0].run("crm_attribute", "-n", name, "-v", value).returncode == 0, 60)
    wait_for("Pacemaker on all nodes", lambda: (seen := managers[0].status()) and len(seen[0]) == cluster.n, 120)


def one_run(engine: str, size: int, options: argparse.Namespace) -> dict[str, float]:
    """Means of all nodes. Pacemaker's own processes are not counted."""
    kind, transport = ENGINES[engine.removesuffix("-clear")]
    crypto = "aes256/sha256" if transport == "knet" and not engine.endswith("-clear") else "none"
    with Cluster(kind * size, transport, token_coefficient=0, crypto=crypto) as cluster:
        assert isinstance(cluster.network, Namespaces)
        settled = time.monotonic() + SETTLE
        if options.pacemaker:
            start_pacemaker(cluster)
        time.sleep(max(settled - time.monotonic(), 3))
        tasks = threads(cluster)
        began, earlier, before = time.monotonic(), sent(cluster.network, BYTES), counted(tasks)
        time.sleep(options.seconds)
        share, later = size * (time.monotonic() - began), sent(cluster.network, BYTES)
        used, woken = (now - then for now, then in zip(counted(tasks), before))
    for name in sorted(used) if options.threads else ():
        print(f"    {name:20} {used[name] / 1e6 / share:6.2f} ms/s {woken[name] / share:6.1f} wake-ups/s")
    return dict(zip(FIGURES, (used.total() / 1e6 / share, woken.total() / share, (later - earlier) / 1e3 / share)))


def main() -> None:
    """Prints each run, and then a table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    usual = ["corosync", "corosync-clear"] * has_corosync() + ["knet", "knet-clear", "udps"]
    clear = [f"{name}-clear" for name, (_, transport) in ENGINES.items() if transport == "knet"]
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 16, 32])
    parser.add_argument("--engines", nargs="+", choices=[*ENGINES, *clear], default=usual)
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=REST)
    parser.add_argument("--pacemaker", action="store_true", help="with Pacemaker on each node")
    parser.add_argument("--threads", action="store_true", help="also print the share of each thread")
    options = parser.parse_args()
    runs: dict[tuple[int, str], list[dict[str, float]]] = {}
    for size in options.nodes:
        for engine in options.engines * options.turns:
            runs.setdefault((size, engine), []).append(figures := one_run(engine, size, options))
            print(f"{size} nodes, {engine}:", ", ".join(f"{name} {value:.3g}" for name, value in figures.items()), flush=True)
    print(f"\n| Nodes | Engine | {' | '.join(FIGURES)} |\n|---|---|{'---|' * len(FIGURES)}")
    for (size, engine), some in runs.items():
        reference = runs.get((size, "corosync" + "-clear" * engine.endswith("-clear")), [])
        print(f"| {size} | {engine} | {' | '.join(cell(some, reference, name) for name in FIGURES)} |")


if __name__ == "__main__":
    main()
