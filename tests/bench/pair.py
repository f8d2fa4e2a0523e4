#!/usr/bin/env python3
"""A pair with motet-witness beside Corosync with corosync-qdevice (ffsplit), both over knet with default times. Needs root.

pair.py [TURNS] prints seconds from a fault of the preferred node, or a split, until one node is quorate alone, and how long the other
was quorate after that. The clusters of one turn run side by side: they are idle, and timers decide."""
import statistics
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import Cluster, wait_for  # noqa: E402
from harness.losses import Loss, lose  # noqa: E402
from harness.outside_voter import ADDRESS, SECTION, OutsideVoter, set_quorum  # noqa: E402
from harness.qdevice import start_arbiter, start_device, voting  # noqa: E402
from harness.witness import Witness, longest_overlap, wait_not_quorate, wait_together  # noqa: E402

DEVICE = f"device {{\nmodel: net\nvotes: 1\nnet {{\nhost: {ADDRESS}\ntls: off\nalgorithm: ffsplit\n}}\n}}\n"
FAULTS = ("death", "split", "ifdown")
ENGINES = {"cc": "corosync, qdevice", "mm": "Motet, witness"}


def measure(fault, engine):
    with Cluster(engine, "knet", token=3000, rr="no", crypto="aes256/sha256", start=False) as cluster:
        set_quorum(cluster, DEVICE if engine == "cc" else SECTION)
        clients = [Witness(cluster, node.start().number, ask=False) for node in cluster.nodes]
        wait_together(clients)
        if engine == "cc":
            start_arbiter(cluster)
            for number in (1, 2):
                start_device(cluster, number)
            wait_for("the devices", lambda: voting(cluster, 1) and voting(cluster, 2), 60)
        else:
            OutsideVoter(cluster)
        time.sleep(10)
        survivor, loser = clients if fault == "split" else reversed(clients)
        began = time.monotonic()
        if fault == "split":
            lose(cluster, [Loss(1, 2), Loss(2, 1)])
        else:  # a machine that dies closes no connection
            subprocess.run([*cluster.node(1).entry(), "ip", "link", "set", "eth0", "down"], check=True, timeout=30)
        if fault == "death":
            cluster.node(1).kill()
        works = wait_together([survivor], 90) - began
        if fault != "death":
            wait_not_quorate(loser, 90)
        print("result", works, longest_overlap(clients, began))


def main(turns):
    results = {(fault, engine): [] for fault in FAULTS for engine in ENGINES}
    for _ in range(turns):
        runs = {cell: subprocess.Popen([sys.executable, __file__, *cell], stdout=subprocess.PIPE, text=True) for cell in results}
        for cell, said in [(cell, run.communicate(timeout=400)[0]) for cell, run in runs.items()]:
            if "result" not in said:
                sys.exit(f"pair: {' '.join(cell)}: {said}")
            results[cell].append([float(word) for word in said.split("result")[1].split()[:2]])
    for (fault, engine), rows in results.items():
        cells = [f"{statistics.median(column):.1f} ({min(column):.1f} to {max(column):.1f})" for column in zip(*rows)]
        print(f"{fault:7}{ENGINES[engine]:19}works after {cells[0]}, two quorate for {cells[1]}")


if __name__ == "__main__":
    measure(*sys.argv[1:]) if len(sys.argv) == 3 else main(int(sys.argv[1]) if sys.argv[1:] else 3)
