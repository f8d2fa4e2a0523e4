#!/usr/bin/env python3
"""libmotet-rsm beside etcd: three replicas on loopback with their directories on one disk, 100-byte writes at the leader, in turns.
Then a large state is handed to a newcomer while writes go on.

Usage: rsm.py [TURNS [MIB]]   (MOTET_BUILD as in make bench; TMPDIR chooses the disk; etcd needs etcd-server and nghttp2-client)"""

import contextlib
import json
import os
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time
import urllib.request

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))
from harness import Cluster, wait_for  # noqa: E402
from harness.rsm import Replica  # noqa: E402

SECONDS, SIZE = 4, 100


def start_replicas(cluster, *options):
    """Node 1 leads, since logs are equal and its id is the lowest; it has the clients."""
    return [start_replica(node, *(options if node.number == 1 else ())) for node in cluster.nodes]


def start_replica(node, *options):
    return Replica(node, "--directory", node.cluster.file(f"rsm{node.number}"), *options)


def motet(clients):
    """Writes a second, and their median time in microseconds."""
    with Cluster(3) as cluster:
        first = start_replicas(cluster, "--clients", clients, "--size", SIZE)[0]
        wait_for("writes", lambda: first.last()[1] > 0, 30)
        skipped = len(first.reports()) + 1
        wait_for("the turn", lambda: len(first.reports()) >= skipped + SECONDS, 10 * SECONDS)
        seconds = first.reports()[skipped:][:SECONDS]
        return statistics.mean(int(line[2]) for line in seconds), statistics.median(int(line[3]) for line in seconds)


def free_ports(count):
    with contextlib.ExitStack() as held:
        return [held.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)]


def etcd_status(url):
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{url}/v3/maintenance/status", b"{}", 2) as answer:
            return json.load(answer)
    except OSError:
        return {"header": {"member_id": ""}}


def etcd_leader(urls):
    return next((url for url in urls if (status := etcd_status(url)).get("leader") == status["header"]["member_id"]), None)


def start_etcd(stack, folder):
    """The leader's address."""
    urls = [f"http://127.0.0.1:{port}" for port in free_ports(6)]
    members = ",".join(f"m{n}={url}" for n, url in enumerate(urls[3:]))
    for n, (clients, peers) in enumerate(zip(urls, urls[3:])):
        command = ["etcd", f"--name=m{n}", f"--data-dir={folder}/m{n}", f"--initial-cluster={members}"]
        command += [f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}"]
        command += [f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}"]
        process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        stack.callback(process.kill)
    wait_for("a leader of etcd", lambda: etcd_leader(urls[:3]), 30)
    return etcd_leader(urls[:3])


def etcd(clients):
    """As motet(). Each client is a stream of one gRPC connection, which costs etcd least."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        leader = start_etcd(stack, folder)
        put = b"\x0a\x01k\x12" + bytes([SIZE]) + b"v" * SIZE
        with open(f"{folder}/put", "wb") as file:
            file.write(struct.pack(">BI", 0, len(put)) + put)
        command = ["h2load", f"--duration={SECONDS}", "--warm-up-time=1", f"-m{clients}", f"--data={folder}/put"]
        command += [f"--log-file={folder}/times", "-Hcontent-type: application/grpc", "-Hte: trailers", f"{leader}/etcdserverpb.KV/Put"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL, timeout=10 * SECONDS)
        with open(f"{folder}/times") as file:
            times = [int(line.split()[2]) for line in file]
        if int(etcd_status(leader)["header"]["revision"]) < len(times):
            sys.exit("etcd has answered more writes than it has made")
        return len(times) / SECONDS, statistics.median(times)


def transfer(mib):
    with Cluster(3) as cluster:
        first, _, third = start_replicas(cluster, "--clients", 4, "--pause-us", 1000, "--state", mib)
        wait_for("the state", lambda: third.last()[1] > 0, 60)
        third.kill()
        shutil.rmtree(cluster.file("rsm3"))
        first.kill()  # what remains of the log does not reach back to its beginning, so the newcomer needs the state
        first = start_replica(cluster.node(1), "--clients", 4, "--pause-us", 1000, "--log-bytes", 4 << 20)
        wait_for("writes", lambda: first.last()[0] == "primary" and first.last()[1] > 25000, 120)
        begun, before = time.monotonic(), len(first.reports())
        third = start_replica(cluster.node(3))
        wait_for("the newcomer", lambda: third.last()[0] == "primary", 600)
        seconds, during = time.monotonic() - begun, first.reports()[before:]
        size = os.path.getsize(cluster.file("rsm3/snapshot")) >> 20
        rate, longest = sum(int(line[2]) for line in during) / seconds, max(int(line[4]) for line in during) / 1e6
        print(f"{size} MiB reach a newcomer in {seconds:.1f} s; meanwhile {rate:.0f} writes a second, the longest {longest:.2f} s")


def main():
    turns, mib = (*map(int, sys.argv[1:]), *(5, 1024)[len(sys.argv) - 1 :])
    engines = [motet, etcd] if shutil.which("etcd") and shutil.which("h2load") else [motet]
    for clients, figure, unit in ((64, 0, "writes a second"), (1, 1, "us for a write")):
        results = [[engine(clients)[figure] for engine in engines] for _ in range(turns)]
        for engine, values in zip(engines, zip(*results)):
            print(f"{clients} clients, {engine.__name__}: {statistics.median(values):.0f} ({min(values):.0f} to {max(values):.0f}) {unit}")
        if ratios := [result[0] / result[1] for result in results if len(result) == 2]:
            print(f"  ratio {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
    transfer(mib)


if __name__ == "__main__":
    main()
