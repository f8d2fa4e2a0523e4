#!/usr/bin/env python3
# Runs first: each node stops and starts twice.
"""Three corosync nodes become Motet one by one and corosync again, under load: who stays loses nothing, sees one order, and quorum holds.

migration.py [CRYPTO]: aes256/sha256 by default, or none. Only the first node goes there and back; MOTET_LONG=1: all three, with and without encryption.
"""
import os
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, load, need_corosync, need_namespaces, wait_flowing
from harness.traffic import LEFT, PROCDOWN, check_complete, check_order, view_events


LONG = os.environ.get("MOTET_LONG")
NOT_PRIMARY = "within the non-primary component"


def migrate(checks, crypto):
    with Cluster("ccc", transport="knet", crypto=crypto, token=1000) as cluster:
        checks.that(f"{crypto}: three corosync nodes form one ring", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
        for turn, (node, kind) in enumerate([(n, k) for k in "mc" for n in ((1, 2, 3) if LONG else (1,))]):
            name = f"{crypto}, node {node} becomes {'Motet' if kind == 'm' else 'corosync'}"
            stay = [n for n in (1, 2, 3) if n != node]
            lost = {n: cluster.log(n).count(NOT_PRIMARY) for n in stay}
            checks.watch()
            running = load(cluster, f"turn{turn}", 120, on=(1, 2, 3))
            wait_flowing(running)
            cluster.sh("stop", node)
            checks.that(f"{name}: the others go on", cluster.wait_members(2, stay), cluster.log_tails())
            cluster.node(node).become(kind)
            cluster.sh("start", node)
            checks.that(f"{name}: one ring again", cluster.wait_members(3, (1, 2, 3), 30), cluster.log_tails())
            wait_flowing([m for m in running if m.number in stay])
            done = [m.finish(stop=True) for m in running]
            stayed = [m for m in done if m.number in stay]
            check_order(checks, name, done)
            check_complete(checks, name, stayed)
            for m in stayed:
                left = [e for e in view_events(m, done[node - 1]) if e[0] == LEFT]
                checks.steady(f"{name}: node {m.number} is told once that the process there left, in order or with its node", len(left) == 1, left)
                others = [e for o in stayed if o is not m for e in view_events(m, o) if e[0] == LEFT and e[1] != PROCDOWN]
                checks.steady(f"{name}: node {m.number} never loses the other one that stays", not others, others)
            for n in stay:
                if cluster.kinds[n - 1] == "c":
                    checks.steady(f"{name}: node {n} keeps quorum", cluster.log(n).count(NOT_PRIMARY) == lost[n], cluster.log(n)[-800:])
            if checks.bad:
                print(cluster.log_tails(20))
                return


def main():
    need_namespaces()
    need_corosync()
    checks = Checks()
    for crypto in sys.argv[1:] or (("aes256/sha256", "none") if LONG else ("aes256/sha256",)):
        migrate(checks, crypto)
    checks.end()


if __name__ == "__main__":
    main()
