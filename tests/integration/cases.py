"""Cases of one test side by side, and the faults that several such tests bring about."""

from __future__ import annotations

import concurrent.futures
import os
import subprocess
import sys
from collections.abc import Sequence

import verdict
from nodes import Cluster

CASE_SECONDS = 800
SKIPPED = 77


def side_by_side(cases: Sequence[Sequence[str]], jobs: int) -> tuple[int, list[str]]:
    """Runs this script once with each list of arguments; returns the worst exit status and all that was printed.
    Processes rather than threads: verdict.py keeps one stack of fixtures, and one case's stalls must not excuse another."""

    def run(arguments: Sequence[str]) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, sys.argv[0], *arguments]
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=CASE_SECONDS)
        print(done.stdout, end="", flush=True)
        return done

    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        ended = list(pool.map(run, cases))
    statuses = {done.returncode for done in ended} - {0, SKIPPED}
    status = 1 if statuses - {verdict.LATE} else verdict.LATE if statuses else 0
    return status, [line for done in ended for line in done.stdout.splitlines()]


def cluster_of(kinds: str, transport: str, **options: object) -> Cluster:
    crypto = "aes256/sha256" if transport == "knet" else "none"
    if "c" in kinds:  # Corosync spins at times, and with real-time priority that starves every other test
        options["rr"] = "no"
    return Cluster(kinds, transport=transport, crypto=crypto, **options)


def place(cluster: Cluster, *names: str) -> str:
    return os.path.join(cluster.env["BENCH_STATE"], cluster.id, *names)


def must(cluster: Cluster, node: int, *command: str) -> None:
    done = cluster.run(node, *command)
    if done.returncode != 0:
        raise RuntimeError(f"node {node}: {command}: {done.stdout}{done.stderr}")


def cable(cluster: Cluster, node: int, plugged: bool) -> None:
    """At the switch, so that the node keeps its carrier and notices only silence."""
    with open(place(cluster, "hub"), encoding="ascii") as file:
        hub = ["nsenter", "-t", file.read().strip(), "-n"]
    subprocess.run([*hub, "ip", "link", "set", f"h{node}", *(["master", "br0"] if plugged else ["nomaster"])], check=True, timeout=30)
