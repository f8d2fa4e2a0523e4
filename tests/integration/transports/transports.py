#!/usr/bin/env python3
# Runs first: three rings one after another.
"""Rings of three Motet nodes over UDP multicast and over IPv6: load, kill and rejoin, partition and heal, order and views.

transports.py [udp udp6 udpu6]: which; all by default.
"""
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, check_traffic, load, need_namespaces, wait_flowing
from harness.traffic import DELIVERED, JOIN, JOINED, LEFT, NODEDOWN, NODEUP, PROCDOWN

KINDS = {"udp": ("udp", 4), "udp6": ("udp", 6), "udpu6": ("udpu", 6)}


def kill_and_rejoin(checks, cluster, name):
    victim = 3
    checks.watch()
    running = load(cluster, "kill", 90, 100, linger=3)
    wait_flowing(running)
    cluster.sh("kill9", victim)
    checks.that(f"{name}: the others form a ring without the killed node", cluster.wait_members(2, (1, 2)), cluster.log_tails())
    cluster.sh("start", victim)
    checks.that(f"{name}: the node is a member again after its start", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
    done = [m.finish(stop=True) for m in running]
    check_traffic(checks, f"{name}, kill and rejoin", done, gone=[done[victim - 1]])
    for m in done[:2]:
        left = [r for r in m.records if r[0] == LEFT and r[1] == victim]
        checks.steady(f"{name}: {m.name} is told once that the killed one left, for NODEDOWN", len(left) == 1 and left[0][3] == NODEDOWN, left)


def partition_and_heal(checks, cluster, name):
    lonely = 3
    checks.watch()
    running = load(cluster, "split", 90, 100, linger=3)
    wait_flowing(running)
    cluster.sh("isolate", lonely)
    apart = cluster.wait_members(2, (1, 2)) and cluster.wait_members(1, (lonely,))
    checks.that(f"{name}: both sides of a partition form a ring", apart, cluster.log_tails())
    for side in (running[:2], running[2:]):
        wait_flowing(side)
    cluster.sh("heal", lonely)
    checks.that(f"{name}: the sides merge when it heals", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
    done = [m.finish(stop=True) for m in running]
    # Both sides go on alone, and everybody sees the other side leave and come back. While apart they deliver different messages;
    # what two members have in common must be in the same order all the same.
    check_traffic(checks, f"{name}, partition and merge", done)
    for m in done:
        others = [o for o in done if (o.node.number == lonely) != (m.node.number == lonely)]
        for o in others:
            events = [(r[0], r[3]) for r in m.records if r[0] in (LEFT, JOINED) and r[1:3] == (o.node.number, o.pid)]
            came = [e for e in events if e not in ((JOINED, JOIN), (LEFT, PROCDOWN))]
            checks.steady(f"{name}: {m.name} sees {o.name} leave with NODEDOWN and return with NODEUP", came == [(LEFT, NODEDOWN), (JOINED, NODEUP)], events)
        apart = False
        wrong = []
        for kind, who, pid, number in m.records:
            if others and (who, pid) == (others[0].node.number, others[0].pid):
                apart = kind == LEFT or (apart and kind != JOINED)
                if kind == DELIVERED and apart:
                    wrong.append(number)
        checks.that(f"{name}: {m.name} is delivered nothing of the other side while apart", not wrong, wrong[:5])


def main():
    need_namespaces()
    checks = Checks()
    for name in sys.argv[1:] or KINDS:
        transport, family = KINDS[name]
        with Cluster("mmm", transport=transport, token=1000, ip=family) as cluster:
            checks.that(f"{name}: three nodes form one ring", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
            kill_and_rejoin(checks, cluster, name)
            partition_and_heal(checks, cluster, name)
            if checks.bad:
                print(cluster.log_tails())
    checks.end()


if __name__ == "__main__":
    main()
