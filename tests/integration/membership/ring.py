#!/usr/bin/env python3
"""Three nodes form a ring and deliver in one order, also while one of them stops and comes back; over each encrypted transport."""

import sys

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, Member, check_traffic, has_knet, load, wait_flowing
from harness.traffic import JOIN, JOINED, LEFT, drain, view_events

checks = Checks()
if not has_knet():
    print("skip - the ring over knet: built without libknet")
for transport in ("udps", "knet") if has_knet() else ("udps",):
    with Cluster(3, transport, **UNHURRIED) as cluster:
        *stayers, leaver = members = load(cluster, "ring", seconds=600, linger=600)
        wait_flowing(members)

        checks.that(f"{transport}: a node stops in order", cluster.node(3).stop() == 0, cluster.log_tails())
        cluster.wait_members(2, on=(1, 2))
        wait_flowing(stayers)
        cluster.node(3).start()
        cluster.wait_members(3)
        living = [*stayers, Member(cluster.node(3), "node 3 again", 600, 100, "ring", linger=600)]
        wait_flowing(living)

        drain(living)
        for member in living:
            member.process.terminate()
        check_traffic(checks, transport, [member.finish() for member in (*living, leaver)], gone=[leaver])
        for member in stayers:
            gone, come = view_events(member, leaver), view_events(member, living[2])
            told = gone[-1][0] == LEFT and come[0] == (JOINED, JOIN)
            checks.that(f"{transport}: {member.name} is told who left and who came", told, (gone, come))
checks.end()
