#!/usr/bin/env python3
"""libmotet-rsm beside libraft: three replicas on loopback with their directories on one disk, writes of 104 bytes at the leader and at a
follower, in turns. etcd's figures follow. Then a large state is handed to a newcomer while writes go on, and a smaller one over slow links
while another group sends.

Usage: rsm.py [TURNS [MIB]]   (MOTET_BUILD as in make bench; TMPDIR chooses the disk; libraft needs libraft-dev and libuv1-dev, and etcd
needs etcd-server and nghttp2-client)"""

import contextlib
import functools
import json
import os
import shutil
import signal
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

SECONDS, SIZE = 4, 104
LEADER, FOLLOWER = 1, 2


def start_replicas(cluster, *options, at=LEADER):
    """Node 1 leads, since logs are equal and its id is the lowest. Only one node gets the options."""
    return [start_replica(node, *(options if node.number == at else ())) for node in cluster.nodes]


def start_replica(node, *options):
    return Replica(node, "--directory", node.cluster.file(f"rsm{node.number}"), *options)


def one_turn(reports):
    """Writes a second, and their median time in microseconds."""
    wait_for("writes", lambda: reports() and int(reports()[-1][2]) > 0, 30)
    skipped = len(reports()) + 1
    wait_for("the turn", lambda: len(reports()) >= skipped + SECONDS, 10 * SECONDS)
    seconds = reports()[skipped:][:SECONDS]
    return statistics.mean(int(line[2]) for line in seconds), statistics.median(int(line[3]) for line in seconds)


def motet(clients, at):
    with Cluster(3) as cluster:
        return one_turn(start_replicas(cluster, "--clients", clients, "--size", SIZE, at=at)[at - 1].reports)


def libraft(program, batch, clients, at):
    with contextlib.ExitStack() as stack:
        folder, port = stack.enter_context(tempfile.TemporaryDirectory()), 20000 + os.getpid() % 2000 * 4

        def reports(replica):
            with open(f"{folder}/{replica}.out") as file:
                return [line.split() for line in file if line.endswith("\n")]

        for replica in (1, 3, 2):
            if replica == FOLLOWER:  # it connects to a leader
                wait_for("a leader of libraft", lambda: any(line[0] == "primary" for line in reports(LEADER)), 30)
            os.mkdir(f"{folder}/{replica}")
            words = [program, replica, f"{folder}/{replica}", port, clients if replica == at else 0, int(batch)]
            out = stack.enter_context(open(f"{folder}/{replica}.out", "w"))
            stack.callback(stack.enter_context(subprocess.Popen(list(map(str, words)), stdout=out, stderr=out)).kill)
        time.sleep(2)  # the last replica catches up
        return one_turn(lambda: reports(at))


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
    """As one_turn(). Each client is a stream of one gRPC connection, which costs etcd least."""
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


def slow_links():
    """What another group's message waits on the donor's node."""
    def delay(node):
        done = node.run("tests/bench/cpgload", "latency", "-g", "other", "-s", 64, "-r", 100, "-t", 3)
        return "{p50:.0f} us, 99th percentile {p99:.0f} us".format(**json.loads(done.stdout)["lat"])

    with Cluster(3, namespaces=True) as cluster:
        cluster.wait_members(3)
        first, _, third = start_replicas(cluster, "--clients", 1, "--size", 65536, "--state", 64, "--log-bytes", 1 << 20)
        wait_for("a short log", lambda: first.last()[1] > 100, 60)
        first.signal(signal.SIGUSR1)
        third.kill()
        shutil.rmtree(cluster.file("rsm3"))
        for node in cluster.nodes:
            cluster.must(node.number, *"tc qdisc add dev eth0 root tbf rate 100mbit burst 6400 limit 32m".split())
        quiet, begun = delay(cluster.node(2)), time.monotonic()
        third = start_replica(cluster.node(3))
        wait_for("the first piece", lambda: os.path.exists(cluster.file("rsm3/snapshot.received")), 60)
        during = delay(cluster.node(2))
        wait_for("the newcomer", lambda: third.last()[0] == "primary", 300)
        print(f"At 100 Mbit/s 64 MiB take {time.monotonic() - begun:.0f} s. Another group's message takes {during}; otherwise {quiet}")


def spread(values, digits=0):
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


def compare(turns, folder):
    engines = {"libmotet-rsm": motet}
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "raftload.cpp")
    compiler = ["c++", "-std=c++23", "-O2", "-static-libstdc++"]
    if subprocess.run([*compiler, source, "-o", f"{folder}/raftload", "-lraft", "-luv"], check=False).returncode == 0:
        engines["libraft"] = functools.partial(libraft, f"{folder}/raftload", False)
        engines["libraft, batched"] = functools.partial(libraft, f"{folder}/raftload", True)
    for clients, figure, unit in ((64, 0, "writes a second"), (1, 1, "us for a write")):
        for at, place in ((LEADER, "the leader"), (FOLLOWER, "a follower")):
            print(f"{clients} clients at {place}, {unit}:")
            results = [[engine(clients, at)[figure] for engine in engines.values()] for _ in range(turns)]
            for number, name in enumerate(engines):
                ratio = f"; libmotet-rsm has {spread([turn[0] / turn[number] for turn in results], 2)} times that" if number else ""
                print(f"  {name}: {spread([turn[number] for turn in results])}{ratio}", flush=True)
        if shutil.which("etcd") and shutil.which("h2load"):
            print(f"{clients} clients of etcd, which does other work: {spread([etcd(clients)[figure] for _ in range(turns)])} {unit}")


def main():
    turns, mib = (*map(int, sys.argv[1:]), *(5, 1024)[len(sys.argv) - 1 :])
    with tempfile.TemporaryDirectory() as folder:
        compare(turns, folder)
    transfer(mib)
    slow_links()


if __name__ == "__main__":
    main()
