#!/usr/bin/env python3
# Runs first: it waits for many rings.
"""A fault inside one node costs at most that node, and no stall becomes an outage. Members of the groups of DLM, Pacemaker and sbd
stand in for these programs; `make check-kernels` has the real ones."""

import os
import shutil
import signal
import struct
import subprocess
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, freeze, verdict, wait_for
from harness.witness import Witness, story, upsets, wait_not_quorate, wait_together

DLM, PACEMAKER, SBD = "dlm:controld", "stonith-ng", "sbd:cluster"
MEMBERSHIP = "motet-membership"
TOKEN_SECONDS = 1


def cluster_of(count, **options):
    return Cluster(count, extra=f"quorum: {{provider: corosync_votequorum, two_node: {int(count == 2)}}}\n", **options)


def watch(cluster):
    witnesses = [Witness(cluster, node.number, ask=False) for node in cluster.nodes]
    wait_together(witnesses)
    return witnesses


def join(cluster, group):
    """Returns the client of the last node, which has seen all others."""
    for node in cluster.nodes:
        client = node.client("silent", "--group", group, "--nul", 1, "--seconds", 200)
        assert client.stdout.readline().startswith("joined")
    return client


def kill(node, _witnesses):
    os.kill(node.pids()[MEMBERSHIP], signal.SIGKILL)


def kill_with_cpg(node, _witnesses):
    pids = node.pids()
    for name in ("motet-cpg", MEMBERSHIP):
        os.kill(pids[name], signal.SIGKILL)


def hang(node, witnesses):
    pid = node.pids()[MEMBERSHIP]
    freeze(pid)
    wait_together(witnesses[:-1])
    wait_not_quorate(witnesses[-1])
    wait_for("the end of its own lease, after those of the others", lambda: node.report("quorum").get("leases") == [], 30, node.leases)
    verdict.resuming()
    os.kill(pid, signal.SIGCONT)


def under(checks, group, count, fault, ends):
    name = f"{fault.__name__}, {count} nodes, {group}"
    with cluster_of(count, options=("--hang-ms", "60000")) as cluster:
        cluster.record.crashes_expected = ends
        witnesses, client, node = watch(cluster), join(cluster, group), cluster.node(count)
        struck, ring = time.monotonic(), witnesses[-1].last().ring
        checks.watch()
        fault(node, witnesses)
        if ends:
            checks.that(f"{name}: the node ends with a failure", node.process.wait(timeout=30) == 4, node.log()[-800:])
            waited = wait_together(witnesses[:-1]) - struck
            checks.steady(f"{name}: the others wait as for a dead node, which sbd needs", waited > TOKEN_SECONDS, waited)
            rings = [word for word in story(witnesses[-1:], struck) if word.ring != ring]
            checks.that(f"{name}: its clients have seen no other ring", not rings, rings)
        elif group == SBD and fault is hang:
            wait_for("the node to stay alone", lambda: node.report("status")["membership"].get("stays_alone"), 30)
        else:
            wait_for("a new ring", lambda: witnesses[-1].last().ring != ring, 30)
            wait_together(witnesses)
            checks.that(f"{name}: the node is back with its clients", client.poll() is None and "stays alone" not in node.log())
        checks.steady(f"{name}: the others keep quorum", not upsets(witnesses[:-1], struck), story(witnesses, struck))


def last_of_a_pair(checks):
    with cluster_of(2) as cluster:
        witness, client = watch(cluster)[1], join(cluster, DLM)
        cluster.node(1).stop()
        wait_together([witness])
        ring = witness.last().ring
        kill(cluster.node(2), None)
        wait_for("quorum in a new ring", lambda: witness.last().ring != ring and witness.last().quorate, 30)
        checks.that("the last node of a pair keeps its quorum and its DLM", client.poll() is None)


def beside_a_device(checks):
    """With lms one node and the device are a quorum. The device need not run for that."""
    quorum = "quorum: {provider: corosync_votequorum, device: {model: net, net: {host: 127.0.0.200, algorithm: lms}}}\n"
    with Cluster(3, extra=quorum) as cluster:
        cluster.record.crashes_expected = True
        watch(cluster)
        join(cluster, PACEMAKER)
        node = cluster.node(3)
        kill(node, None)
        checks.that("a node that could act alone ends under Pacemaker", node.process.wait(timeout=30) == 4, node.log()[-800:])


def groups_before_quorum(checks):
    """The lockspace's member never reads, so quorum comes when the wait for it has run out."""
    with cluster_of(3) as cluster:
        witness = Witness(cluster, 1, ask=False, send_ms=100)
        others = [Witness(cluster, number, ask=False, send_ms=100) for number in (2, 3)]
        wait_for("a group of all", lambda: witness.read() and witness.group_size == 3, 30)
        join(cluster, "dlm:ls:data")
        checks.watch()
        cluster.node(3).kill()
        wait_for("the smaller group", lambda: witness.read() and witness.group_size == 2, 30)
        seen = time.monotonic()
        waited = wait_together([witness, others[0]]) - seen
        checks.steady("quorum tells of a lost node only after DLM has had time to stop its lockspaces", waited > 1, waited)
        checks.steady("the others keep quorum meanwhile", not upsets([witness, others[0]], seen), story([witness], seen))


def crash_and_return(cluster, witnesses, ahead):
    node = cluster.node(3)
    node.kill()
    wait_together(witnesses[:2])
    with open(f"{node.state_dir}/ringid_3", "r+b") as file:
        os.pwrite(file.fileno(), struct.pack("Q", struct.unpack("Q", file.read())[0] + ahead), 0)
    node.start().wait_members(3, 30)


def hang_disk(node):
    """It works again when the returned process is killed."""
    delay = "strace -f -o /dev/null -e trace=pwrite64 -e inject=pwrite64:delay_enter=100s -p".split()
    tracer = subprocess.Popen([*delay, str(node.pids()[MEMBERSHIP])], stderr=subprocess.PIPE)
    node.cluster.clients.append(tracer)
    assert b"attached" in tracer.stderr.readline()
    return tracer


def without_disk_and_quorum(checks):
    """The count does not wait for the disk, but sbd's queries do. The node keeps a peer, and sbd comes only afterwards."""
    with cluster_of(4) as cluster:
        node, witness = cluster.node(4), watch(cluster)[3]
        join(cluster, PACEMAKER)
        tracer = hang_disk(node)
        for number in (1, 2):
            cluster.node(number).kill()
        wait_for("a ring of the two", lambda: witness.last().members == (3, 4), 30)
        wait_for("an answer while there is no sbd", lambda: answers_sbd(cluster, node), 30)
        for number in (3, 4):
            sbd = cluster.node(number).client("silent", "--group", SBD, "--nul", 1, "--seconds", 200)
            assert sbd.stdout.readline().startswith("joined")
        node.wait_log("its state directory takes no write")
        wait_for("no answer on the node without disk and quorum", lambda: not answers_sbd(cluster, node), 10)
        checks.that("a node without quorum whose disk works answers sbd", answers_sbd(cluster, cluster.node(3)))
        tracer.kill()
        wait_for("an answer to sbd's query", lambda: answers_sbd(cluster, node), 30)


def majority_without_quorum(checks):
    """By the file two of three are a quorum, but more votes are expected now."""
    with cluster_of(3) as cluster:
        node, witness = cluster.node(3), watch(cluster)[2]
        join(cluster, SBD)
        cluster.node(1).run("corosync-quorumtool", "-e", 5)
        tracer = hang_disk(node)
        checks.that("a quorate node without a disk answers sbd", answers_sbd(cluster, node))
        cluster.node(1).kill()
        wait_for("a ring of the two", lambda: witness.last().members == (2, 3), 30)
        wait_not_quorate(witness)
        wait_for("no answer once quorum has gone", lambda: not answers_sbd(cluster, node), 10)
        tracer.kill()
        wait_for("an answer to sbd's query", lambda: answers_sbd(cluster, node), 30)


def answers_sbd(cluster, node):
    ask = "import ctypes as c; v, h = c.CDLL('libvotequorum.so.8'), c.c_uint64(); assert v.votequorum_initialize(c.byref(h), None) == 1; "
    return cluster.must(node.number, sys.executable, "-c", ask + "print(v.votequorum_getinfo(h, 0, c.create_string_buffer(4096)))") == "1\n"


def slow_disks(checks):
    with cluster_of(3) as cluster:
        witnesses, struck = watch(cluster), time.monotonic()
        checks.watch()
        crash_and_return(cluster, witnesses, ahead=10**7)
        tracers = [hang_disk(cluster.node(n)) for n in (1, 2)]
        crash_and_return(cluster, witnesses, ahead=5000)
        checks.steady("a crashed node returns to disks that hang", not upsets(witnesses[:2], struck), story(witnesses, struck))
        early = cluster.node(3).ctl("lock", "--timeout", 3, "job", "--", "true")
        for tracer in tracers:
            tracer.kill()
        late = cluster.node(3).ctl("lock", "--timeout", 30, "job", "--", "true", timeout=40)
        checks.that("a lock waits until its token would outlast a power cut", early.returncode != 0 == late.returncode, (early, late))


def slow_start(checks):
    with Cluster(1, start=False, token=300, options=("--hang-ms", "1000")) as cluster:
        node = cluster.node(1)
        node.before = "strace -D -f -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_enter=3s".split()
        node.start().before = []
        node.wait_members(1, 40)
        checks.that("a start on a slow disk is not taken for a hang", "motet-membership has been silent" not in node.log(), node.log())


def main():
    checks = Checks()
    for group, count, ends in ((DLM, 2, True), (DLM, 3, True), (PACEMAKER, 2, True), (PACEMAKER, 3, False), ("pve_dcdb_v1", 2, False)):
        for fault in (kill, hang):
            under(checks, group, count, fault, ends)
    under(checks, DLM, 2, kill_with_cpg, True)
    under(checks, SBD, 3, hang, False)
    last_of_a_pair(checks)
    beside_a_device(checks)
    groups_before_quorum(checks)
    if shutil.which("strace") and os.geteuid() == 0:
        slow_disks(checks)
        slow_start(checks)
        without_disk_and_quorum(checks)
        majority_without_quorum(checks)
    else:
        print("skip - slow disks: needs root and strace")
    checks.end()


if __name__ == "__main__":
    main()
