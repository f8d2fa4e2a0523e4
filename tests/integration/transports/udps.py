#!/usr/bin/env python3
# Runs first: it has many steps.
"""Transport udps: a ring of three under load, failover between links, new keys, rubbish and replayed packets, restarts and deaths.

udps.py [forming failover keys rubbish deaths moving ageing]: which. MOTET_LONG=1: 100 keys instead of 10, and ageing.
"""
from __future__ import annotations

import os
import signal
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, has_knet, load, need_namespaces, wait_flowing, wait_for
from harness.traffic import check_complete, check_order

LONG = os.environ.get("MOTET_LONG")
ALL = (1, 2, 3)


def up(cluster: Cluster, node: int, peer: int, link: int) -> bool:
    return cluster.node(node).links().get((peer, link), {"connected": False})["connected"]


def rejected(cluster: Cluster, node: int) -> dict[str, int]:
    return cluster.node(node).report("links")["rejected"]


def refused_at_start(cluster: Cluster, node: int) -> dict[str, int]:
    """A peer's first frames can arrive before its session is known. Nothing else is excused."""
    cluster.node(node).wait_published()
    return {kind: count if kind == "unreachable_sender" else 0 for kind, count in rejected(cluster, node).items()}


def conf_of(cluster: Cluster, node: int) -> str:
    return cluster.node(node).file("etc")


# Three nodes, load on all of them: complete, in one order, and nothing refused. Links are shown as knet shows them.
def forming(checks: Checks) -> None:
    with Cluster("mmm", transport="udps") as cluster:
        checks.that("forming: one ring", cluster.wait_members(3, ALL), cluster.log_tails())
        at_start = refused_at_start(cluster, 1)
        done = [m.finish() for m in load(cluster, "all", 3, 1000)]
        check_order(checks, "forming", done)
        check_complete(checks, "forming", done)
        seen = cluster.node(1).links()
        checks.that("forming: a link to each peer, up",
                    sorted(seen) == [(2, 0), (3, 0)] and all(e["connected"] for e in seen.values()), seen)
        checks.that("forming: datagrams as large as Ethernet carries", all(e["mtu"] == 1424 for e in seen.values()), seen)
        checks.that("forming: latency is measured", all(e["latency_ave"] > 0 for e in seen.values()), seen)
        checks.that("forming: nothing is refused", rejected(cluster, 1) == at_start, rejected(cluster, 1))
        told = cluster.node(1).report("status").get("membership", {})
        checks.that("forming: the status says that it is encrypted",
                    '"encrypted": true' in str(told).replace("'", '"').replace("True", "true"), told)


# One of two links is cut under load, and nobody notices but the links' watch.
def failover(checks: Checks) -> None:
    with Cluster("mmm", transport="udps", token=1000, links=2) as cluster:
        checks.that("failover: one ring", cluster.wait_members(3, ALL), cluster.log_tails())
        wait_for("all links up", lambda: all(up(cluster, n, p, lk) for n in ALL for p in ALL if p != n for lk in (0, 1)), 10)
        checks.watch()
        before = [cluster.node(n).ring() for n in ALL]
        running = load(cluster, "one", 60)
        wait_flowing(running)
        for _ in range(2):
            cluster.sh("isolate", 3, 0)
            checks.that("failover: the cut link is shown as down",
                        wait_for("link 0 down", lambda: not up(cluster, 1, 3, 0), 10) and up(cluster, 1, 3, 1), cluster.node(1).links())
            cluster.sh("heal", 3, 0)
            checks.that("failover: it comes back", wait_for("link 0 up", lambda: up(cluster, 1, 3, 0), 15), cluster.node(1).links())
        done = [m.finish(stop=True) for m in running]
        check_order(checks, "failover", done)
        check_complete(checks, "failover", done)
        checks.steady("failover: the ring is the same", [cluster.node(n).ring() for n in ALL] == before, cluster.log_tails(20))


# New keys in a row under load: no packet is refused, no node leaves.
def keys(checks: Checks) -> None:
    with Cluster("mmm", transport="udps") as cluster:
        checks.that("keys: one ring", cluster.wait_members(3, ALL), cluster.log_tails())
        checks.watch()
        before = [cluster.node(n).ring() for n in ALL]
        at_start = [refused_at_start(cluster, n) for n in ALL]
        running = load(cluster, "keys", 120, 1000 if LONG else 300)
        rounds, bad = (100 if LONG else 10), ""
        for _ in range(rounds):
            key = os.urandom(256)
            for n in ALL:
                path = os.path.join(conf_of(cluster, n), "authkey")
                with open(path + ".new", "wb") as f:
                    f.write(key)
                os.chmod(path + ".new", 0o400)
                os.rename(path + ".new", path)
            p = cluster.run(1, binary("corosync-cfgtool"), "-R")
            bad = bad or (p.stdout + p.stderr if p.returncode else "")
        done = [m.finish(stop=True) for m in running]
        checks.that(f"keys: {rounds} reloads succeed", not bad, bad)
        forgotten = lambda: [cluster.log(n).count("the old key is forgotten") for n in ALL]  # noqa: E731
        wait_for("the last key on every node", lambda: min(forgotten()) >= rounds, 10, forgotten)
        checks.that("keys: each was taken", set(forgotten()) == {rounds}, cluster.log_tails(20))
        check_order(checks, "keys", done)
        check_complete(checks, "keys", done)
        checks.steady("keys: the ring is the same", [cluster.node(n).ring() for n in ALL] == before, cluster.log_tails(20))
        checks.that("keys: nothing is refused",
                    [rejected(cluster, n) for n in ALL] == at_start, [rejected(cluster, n) for n in ALL])


# What the sender in rubbish() runs on a node: what the node sends itself, recorded on its interface; the same with a later number and
# other contents; and random bytes.
SENDER = r"""
import os, socket, struct, sys, time
to, sources, seconds = sys.argv[1], sys.argv[2].split(","), float(sys.argv[3])
tap = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.ntohs(3))
tap.settimeout(0.05)
recorded, end = [], time.monotonic() + 1
while time.monotonic() < end and len(recorded) < 2000:
    try:
        packet = tap.recv(65536)
    except OSError:
        continue
    ours = len(packet) <= 1514 and packet[23:24] == b"\x11" and packet[42:46] == b"MTUS" and packet[50:54] == b"\0\0\0\2"
    if ours and packet[54:58] != b"\0\0\0\3":
        recorded.append(packet[42:])
out, sent, end = [], 0, time.monotonic() + seconds
for source in sources:
    s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    s.bind((source, 0))
    out.append(s)
while time.monotonic() < end:
    for i in range(100):
        kind = sent % 3
        data = recorded[sent % len(recorded)] if kind == 0 and recorded else os.urandom(100 + sent % 1300)
        if kind == 2 and recorded:
            front = recorded[sent % len(recorded)][:32]
            data = front[:24] + struct.pack(">Q", struct.unpack(">Q", front[24:])[0] + 100000) + data
        out[sent % len(out)].sendto(data[:1472], (to, 5405))
        sent += 1
print(len(recorded), sent)
"""


# Node 2's machine sends rubbish and replays what it has recorded, from its own address and from one that is in no nodelist.
def rubbish(checks: Checks) -> None:
    with Cluster("mmm", transport="udps") as cluster:
        checks.that("rubbish: one ring", cluster.wait_members(3, ALL), cluster.log_tails())
        checks.watch()
        before = [cluster.node(n).ring() for n in ALL]
        cluster.run(2, "ip", "address", "add", "10.77.0.99/24", "dev", "eth0")
        running = load(cluster, "rubbish", 60)
        p = cluster.run(2, sys.executable, "-c", SENDER, "10.77.0.1", "10.77.0.2,10.77.0.99", 3 if LONG else 1)
        done = [m.finish(stop=True) for m in running]
        seen = rejected(cluster, 1)
        if checks.that("rubbish: the sender ends well", p.returncode == 0, p.stdout + p.stderr):
            checks.in_time("rubbish: packets were recorded and sent", int(p.stdout.split()[0]) > 10, p.stdout)
        for kind in ("unauthenticated", "malformed", "duplicate", "in_kernel"):
            checks.in_time(f"rubbish: {kind} is counted", seen.get(kind, 0) > 100, seen)  # of what could be sent in a second
        check_order(checks, "rubbish", done)
        check_complete(checks, "rubbish", done)
        checks.steady("rubbish: the ring is the same", [cluster.node(n).ring() for n in ALL] == before, cluster.log_tails(20))
        checks.that("rubbish: not a line per packet", cluster.log(1).count("authenticate") < 5, cluster.log_tails(20))


# Membership dies and comes back; a whole node dies and comes back; a node with another key stays outside.
def deaths(checks: Checks) -> None:
    with Cluster("mmm", transport="udps") as cluster:
        checks.that("deaths: one ring", cluster.wait_members(3, ALL), cluster.log_tails())
        for pid in cluster.sh("killpids", 3).split():
            with open(f"/proc/{pid}/comm", encoding="ascii") as f:
                if f.read().startswith("motet-membershi"):
                    os.kill(int(pid), signal.SIGKILL)
        checks.that("deaths: membership comes back into the ring",
                    wait_for("a new life", lambda: cluster.log(3).count("starts on udps") == 2, 10) and cluster.wait_members(3, ALL),
                    cluster.log_tails())
        cluster.sh("kill9", 3)
        checks.that("deaths: a node that died has left", cluster.wait_members(2, (1, 2)), cluster.log_tails())
        cluster.sh("start", 3)
        checks.that("deaths: it comes back", cluster.wait_members(3, ALL), cluster.log_tails())
        cluster.sh("stop", 3)
        cluster.wait_members(2, (1, 2))
        path = os.path.join(conf_of(cluster, 3), "authkey")
        os.unlink(path)
        with open(path, "wb") as f:
            f.write(os.urandom(256))
        os.chmod(path, 0o400)
        cluster.sh("start", 3)
        checks.that("deaths: another key is named as the cause",
                    wait_for("the cause", lambda: "do not authenticate" in cluster.log(1), 10), cluster.log_tails())
        checks.that("deaths: it stays outside", cluster.wait_members(2, (1, 2)) and cluster.wait_members(1, (3,)), cluster.log_tails())


# A ring moves from knet to udps: every node restarts twice, one at a time, and the others stay quorate.
def moving(checks: Checks) -> None:
    both = "transport: knet\n  transport_next: udps"
    after = "transport: udps\n  interface {\n    linknumber: 0\n    mcastport: 5415\n  }"
    with Cluster("mmm", transport="knet", crypto="aes256/sha256") as cluster:
        checks.that("moving: one ring over knet", cluster.wait_members(3, ALL), cluster.log_tails())
        for before, wanted in (("transport: knet", both), (both, after)):
            for n in ALL:
                path = os.path.join(conf_of(cluster, n), "corosync.conf")
                with open(path, encoding="ascii") as f:
                    text = f.read()
                with open(path, "w", encoding="ascii") as f:
                    f.write(text.replace(before, wanted))
            for n in (2, 3, 1):
                others = [other for other in ALL if other != n]
                checks.watch()
                lost = [cluster.log(other).count("not quorate") for other in others]
                cluster.sh("stop", n)
                cluster.sh("start", n)
                name = wanted.split("\n")[-1 if wanted is both else 0].strip()
                checks.that(f"moving: node {n} is back with {name}", cluster.wait_members(3, ALL, 30), cluster.log_tails())
                now = [cluster.log(other).count("not quorate") for other in others]
                checks.steady("moving: the others stayed quorate", now == lost, cluster.log_tails())
        told = [cluster.node(n).report("status").get("membership", {}).get("transport") for n in ALL]
        checks.that("moving: all speak udps only", told == ["udps"] * 3, told)


# Every session ends under load. Node 3 is the release in MOTET_OTHER_BUILD, if there is one.
def ageing(checks: Checks) -> None:
    with Cluster("mmo" if os.environ.get("MOTET_OTHER_BUILD") else "mmm", transport="udps", token=1000) as cluster:
        checks.that("ageing: one ring", cluster.wait_members(3, ALL), cluster.log_tails())
        checks.watch()
        running = load(cluster, "all", 90)
        wait_flowing(running)
        rings, refused = [cluster.node(n).ring() for n in ALL], [rejected(cluster, n) for n in ALL]
        time.sleep(50)
        done = [m.finish(stop=True) for m in running]
        check_order(checks, "ageing", done)
        check_complete(checks, "ageing", done)
        checks.steady("ageing: the ring is the same", [cluster.node(n).ring() for n in ALL] == rings, cluster.log_tails(20))
        checks.steady("ageing: no link went down",
                      not any(e["down_count"] for n in ALL for e in cluster.node(n).links().values()), cluster.log_tails(20))
        now = [rejected(cluster, n) for n in ALL]
        checks.steady("ageing: nothing is refused", now == refused, now)


def main() -> None:
    need_namespaces()
    checks = Checks()
    parts = {"forming": forming, "failover": failover, "keys": keys, "rubbish": rubbish, "deaths": deaths, "moving": moving}
    usual = [*parts, "ageing"] if LONG else list(parts)
    parts["ageing"] = ageing
    for name in sys.argv[1:] or usual:
        if name == "moving" and not has_knet():
            print("skip - moving: built without libknet")
        else:
            parts[name](checks)
    checks.end()


if __name__ == "__main__":
    main()
