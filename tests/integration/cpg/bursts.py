#!/usr/bin/env python3
"""A slow reader on node 1 gets a burst whole, from either node and with either way of dispatching, while another group goes on.
A crowd of readers gets the longest message, also if its worker is killed meanwhile.

bursts.py [--measure]: without the option the reader is very slow at first, and hurries once the burst has had its effect. With it, the
reader takes 1 ms for every message of 1 KiB, which lasts ten minutes in all, and the round trips of the other group are worth reading.
"""

import contextlib
import os
import signal
import subprocess
import sys

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, freeze
from harness.processes import signal_all

MEASURE = "--measure" in sys.argv
HELD_SECONDS = 4  # longer than senders wait for a reader that shows no progress


def start(node, *words):
    client = node.client("burst", *words)
    client.stdout.readline()
    return client


def burst(cluster, name, sender_node, mib, size, rule, dispatch="all"):
    count = (mib << 20) // size
    reader = start(cluster.node(1), "read", count, 1000 if MEASURE else 20000, dispatch)
    ping = start(cluster.node(1), "ping")
    sender = start(cluster.node(sender_node), "send", count, size, rule)
    if sender_node != 1:
        sender.wait(timeout=120)
        word = cluster.node(1).run("burst", "word")
        checks.that(f"{name}: a member beside the reader can still send", word.returncode == 0, word.stdout)
    elif not MEASURE:
        with contextlib.suppress(subprocess.TimeoutExpired):
            sender.wait(timeout=HELD_SECONDS)
        checks.that(f"{name}: the sender is held back", sender.poll() is None)
    if MEASURE:
        reader.wait(timeout=400)
    clients = {"the other group": ping, "the reader": reader, "the sender": sender}
    for role, client in clients.items():
        client.send_signal(signal.SIGUSR1)
        said = client.communicate(timeout=120)[0].strip()
        checks.that(f"{name}: {role} ends well", client.returncode == 0, said)
        print(f"# {said}", flush=True)


def crowd(cluster):
    """The readers are stopped at first, so that a successor has to find the message again."""
    node = cluster.node(1)
    readers = [start(node, "read", 1, 0, "all") for _ in range(24)]
    freeze(*(reader.pid for reader in readers))
    sender = start(node, "send", 1, 16 << 20, "loop")
    sender.wait(timeout=60)
    os.kill(node.pids()["motet-cpg"], signal.SIGKILL)
    signal_all([reader.pid for reader in readers], signal.SIGCONT)
    said = [reader.communicate(timeout=60)[0].strip() for reader in readers]
    checks.that("24 readers get one message of 16 MiB", set(said) == {"read all"}, said)


checks = Checks()
with Cluster(2, **UNHURRIED) as nodes:
    burst(nodes, "100 MiB from another node", 2, 100, 1024, "loop")
    for program in ("pmxcfs", "dlm"):
        burst(nodes, f"128 MiB from a callback of {program}", 2, 128, 1024 if MEASURE else 128 << 10, program)
    if MEASURE:
        burst(nodes, "100 MiB from the same node", 1, 100, 1024, "loop")
    crowd(nodes)
if not MEASURE:
    with Cluster(1, extra=f"ipc:\n  client_backlog_bytes: {16 << 20}\n", **UNHURRIED) as nodes:
        for way in ("all", "one"):
            burst(nodes, f"twice the bound from the same node, dispatching {way}", 1, 32, 1024, "loop", way)
checks.end()
