#!/usr/bin/env python3
"""What a short token gains and what it risks. Needs root, and MOTET_BUILD as in make bench.

pauses.py writes [TURNS]            how long the writes of libmotet-rsm pause when one of four nodes is cut off, and those of etcd
pauses.py quiet MINUTES TOKEN...    how many minutes had a new ring, for clusters of three without any fault that run side by side
"""

import contextlib
import os
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))
from harness import Cluster, wait_for
from harness.namespaces import address
from harness.rsm import Replica

TIMES = {"no times": {}, "token 300": {"token": 300, "token_coefficient": 0}}
VICTIMS = {"the leader": 1, "a follower": 3, "a node without a replica": 4}
WRITER = 2
# Prints the longest time between two acknowledged writes, over so many seconds.
ETCD_WRITER = """
import contextlib, sys, time, urllib.request
begun = last = time.monotonic()
longest = 0
while time.monotonic() < begun + 6:
    with contextlib.suppress(OSError):
        urllib.request.urlopen("http://127.0.0.1:2379/v3/kv/put", b'{"key": "aw==", "value": "dg=="}', timeout=0.1).read()
        longest, last = max(longest, time.monotonic() - last), time.monotonic()
    time.sleep(0.005)
print(round(max(longest, time.monotonic() - last), 2))
"""


def pause_of_replicas(times, victim):
    """Node 1 leads, since it starts first and its id is the lowest."""
    with Cluster("mmmm", **times) as cluster:
        options = {n: ["--directory", cluster.file(f"rsm{n}"), "--clients", int(n == WRITER), "--pause-us", 5000] for n in (1, 2, 3)}
        writer = [Replica(cluster.node(n), *words) for n, words in options.items()][WRITER - 1]
        wait_for("writes", lambda: writer.last()[1] > 100, 60)
        before = len(writer.reports())
        cluster.node(victim).cable(plugged=False)
        cluster.wait_members(3, on=[WRITER])
        written = writer.last()[1]
        wait_for("writes again", lambda: len(writer.reports()) > before + 2 and writer.last()[1] > written + 200, 60)
        return round(max(int(report[4]) for report in writer.reports()[before:]) / 1e6, 2)


def pause_of_etcd(of_leader):
    with Cluster("mmm") as cluster:
        urls = {n: f"http://{address(n)}:2380" for n in (1, 2, 3)}
        for n, url in urls.items():
            words = ["--name", n, "--data-dir", cluster.file(f"etcd{n}"), "--listen-peer-urls", url, "--initial-advertise-peer-urls", url]
            words += ["--initial-cluster", ",".join(f"{name}={each}" for name, each in urls.items())]
            with open(cluster.file(f"etcd{n}.log"), "w") as log:
                cluster.node(n).client(shutil.which("etcd"), *words, stdout=log, stderr=log)

        def leaders():
            ask = "import urllib.request as r; print(r.urlopen('http://127.0.0.1:2379/metrics').read().decode())"
            return [n for n in urls if "etcd_server_is_leader 1" in cluster.run(n, sys.executable, "-c", ask).stdout]

        wait_for("a leader of etcd", leaders, 60)
        [leader] = leaders()
        writer, follower = (n for n in urls if n != leader)
        writing = cluster.node(writer).client(sys.executable, "-c", ETCD_WRITER, stderr=subprocess.STDOUT)
        time.sleep(1)
        cluster.node(leader if of_leader else follower).cable(plugged=False)
        return float(writing.communicate(timeout=60)[0])


def writes(turns=3):
    for name, times in TIMES.items():
        for role, victim in VICTIMS.items():
            print(f"{name}, {role} is cut off:", *(pause_of_replicas(times, victim) for _ in range(turns)), flush=True)
    for role in ("the leader", "a follower") if shutil.which("etcd") else ():
        print(f"etcd, {role} is cut off:", *(pause_of_etcd(role == "the leader") for _ in range(turns)), flush=True)


def processor_times():
    """Idle, and all."""
    with open("/proc/stat") as file:
        ticks = [int(word) for word in file.readline().split()[1:9]]
    return ticks[3] + ticks[4], sum(ticks)


def quiet(minutes, *tokens):
    with contextlib.ExitStack() as stack:
        options = {"token_coefficient": 0, "lifetime": minutes * 60 + 600}
        clusters = {token: stack.enter_context(Cluster("mmm", token=token, **options)) for token in tokens}
        time.sleep(5)
        rings, disturbed = {token: cluster.node(1).ring() for token, cluster in clusters.items()}, dict.fromkeys(tokens, 0)
        for minute in range(1, minutes + 1):
            before = processor_times()
            time.sleep(60)
            idle, whole = (now - then for now, then in zip(processor_times(), before))
            for token, cluster in clusters.items():
                ring = cluster.node(1).ring()
                disturbed[token] += ring != rings[token]
                rings[token] = ring
            print(f"minute {minute}: processors {100 - 100 * idle // whole} % busy; minutes with a new ring: {disturbed}", flush=True)


if __name__ == "__main__":
    {"writes": writes, "quiet": quiet}[sys.argv[1]](*map(int, sys.argv[2:]))
