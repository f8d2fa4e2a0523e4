#!/usr/bin/env python3
# Runs first: many clusters, some of which wait for time-outs.
"""What fencing relies on, with real processes and real faults.

Order: when a client reads "quorate" for a ring without a node, that node's clients can already read "not quorate".
Patience: a short outage costs no member, and the side that keeps quorum never says otherwise.
Progress: whichever links are dead, a quorum that reaches each other has a ring within twice token + consensus, and it stays.
Availability: nodes that reach each other and are a quorum are quorate.

Without arguments each case runs over one transport; with MOTET_LONG=1 over both.
"""

from __future__ import annotations

import argparse
import contextlib
import math
import os
import shutil
import signal
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, Member, binary, freeze, has_knet, need_namespaces, skip, tree, verdict, wait_for
from harness.cases import side_by_side
from harness.qdevice import start_arbiter, start_device, voting
from harness.quorum import field, tool
from harness.witness import Witness, overlaps, story, together, upsets, wait_not_quorate, wait_together

TRANSPORTS = ("udps", "knet")
MEMBERSHIP, QUORUM = "motet-membership", "motet-quorum"
SLOW_DEVICE = (
    "device {; model: net; votes: 1; timeout: 40000; sync_timeout: 40000; net {; host: 10.77.0.200; tls: off; "
    "algorithm: ffsplit; tie_breaker: lowest; connect_timeout: 1000; }; }"
)
LAST_MAN_DEVICE = "device {; model: net; net {; host: 10.77.0.200; tls: off; algorithm: lms; connect_timeout: 1000; }; }"


class Trial:
    """One case on a cluster of its own."""

    def __init__(self, name: str, transport: str, kind: str) -> None:
        self.name, self.transport, self.kind = f"{name}, {transport}", transport, kind
        self.checks = Checks()
        self.all: list[Witness] = []
        self.struck = 0.0

    @contextlib.contextmanager
    def ring(self, size: int, token: int = 1000, ask: bool = True, send_ms: int = 0, **options: object) -> Iterator[list[Witness]]:
        """Every case ends with the same question about Order; verdict.py asks it of a case that is late."""
        self.token, self.timeout = token / 1000, 2.2 * token / 1000
        with Cluster(self.kind * size, self.transport, token=token, token_coefficient=0, **options) as self.cluster:
            self.all = [Witness(self.cluster, node, ask, send_ms) for node in range(1, size + 1)]
            # With two_node both sides are rightly quorate when the machine keeps one of them waiting for too long.
            strict = "two_node" not in str(options.get("quorum"))
            if strict:
                verdict.invariants.append((f"{self.name}: Order", lambda: list(map(str, overlaps(self.all)))))
            wait_together(self.all)
            self.settle()
            self.checks.watch()
            self.struck = time.monotonic()
            try:
                yield self.all
                (self.that if strict else self.steady)("Order", not overlaps(self.all), overlaps(self.all))
                self.that("no client loses its connection", not any(w.gone for w in self.all), [w.node for w in self.all if w.gone])
                self.that("no process crashes", not self.cluster.record.crashes(), self.cluster.record.crashes())
            finally:
                if self.checks.bad or sys.exc_info()[0]:
                    print(f"# {self.name}: the fault came at {self.struck:.3f}", *story(self.all), sep="\n#   ")
            if self.checks.bad:
                print(self.cluster.log_tails(30))

    def settle(self) -> None:
        """Faults are to meet a ring that stands, not one that is still finding its links."""
        for node in self.cluster.nodes:
            wait_for("all links", lambda: all(link["connected"] for link in node.links().values()), 30, node.links)
        self.cluster.wait_leases()
        self.cluster.node(1).wait_standing()

    def that(self, what: str, condition: object, evidence: object) -> None:
        self.checks.that(f"{self.name}: {what}", condition, evidence)

    def in_time(self, what: str, condition: object, evidence: object) -> bool:
        return self.checks.in_time(f"{self.name}: {what}", condition, evidence)

    def steady(self, what: str, condition: object, evidence: object) -> None:
        self.checks.steady(f"{self.name}: {what}", condition, evidence)

    def patience(self, healthy: list[Witness]) -> None:
        found = upsets(healthy, self.struck)
        self.steady(f"nodes {[w.node for w in healthy]} keep quorum and each other", not found, found[:5])

    def progress(self, healthy: list[Witness], out: Witness, watch: float = 2) -> None:
        """To be called when the fault is in place. `watch`: for how many time-outs the ring then has to stay."""
        complete = time.monotonic()
        formed = wait_together(healthy)
        print(f"# {self.name}: the others went on after {formed - self.struck:.2f} s; token + consensus is {self.timeout:.1f} s")
        self.in_time("the others go on within twice the time-out", formed - complete <= 2 * self.timeout, formed - complete)
        wait_not_quorate(out)
        time.sleep(watch * self.timeout)
        changes = [word for word in story(healthy, formed) if word.read > formed]
        self.steady("their ring stays", not changes, changes[:5])
        self.patience(healthy)

    def firewall(self, node: int, rules: str) -> None:
        self.cluster.must(node, "nft", table(rules))

    def cut(self, *links: tuple[int, int]) -> None:
        for node in sorted({end for link in links for end in link}):
            others = ", ".join(f"10.77.0.{sum(link) - node}" for link in links if node in link)
            self.firewall(node, f"ip saddr {{ {others} }} drop")

    def heal(self, *which: int) -> None:
        for node in which:
            self.cluster.must(node, "nft", "delete table ip test")

    def pid(self, node: int, program: str) -> int:
        for pid in self.cluster.sh("pids", node).split():
            with contextlib.suppress(OSError):
                if os.path.basename(os.readlink(f"/proc/{pid}/exe")).endswith(program):
                    return int(pid)
        raise RuntimeError(f"node {node} has no {program}")

    def reload(self, old: str, new: str) -> bool:
        """Changes the file of every node; whether the reload is accepted."""
        for witness in self.all:
            with open(self.cluster.node(witness.node).config, "r+", encoding="ascii") as file:
                text = file.read()
                assert old in text
                file.seek(0)
                file.write(text.replace(old, new))
                file.truncate()
        return bool(self.cluster.run(1, binary("corosync-cfgtool"), "-R").returncode == 0)

    def replace_membership(self, node: int) -> None:
        before = self.all[0].words[-1].ring
        os.kill(self.pid(node, MEMBERSHIP), signal.SIGKILL)
        wait_for("a new ring of all", lambda: together(self.all) and self.all[0].words[-1].ring > before, 40)


def table(rules: str) -> str:
    """For what comes in: a rule on the way out would tell the sender."""
    return f"table ip test {{ chain in {{ type filter hook input priority 0; {rules}; }}; }}"


def reject(t: Trial) -> None:
    """A firewall begins to reject the ring's port on a node that lives."""
    with t.ring(3) as (*others, victim):
        t.firewall(3, "iif eth0 udp dport 5405 reject")
        t.progress(others, victim)
        t.heal(3)
        wait_together(t.all)
        t.patience(others)


def harmless_reject(t: Trial) -> None:
    """It does so for a moment; then it lets the ring's frames pass and rejects everything else."""
    with t.ring(3, token=3000):
        t.cluster.must(3, "sh", "-ec", f"nft '{table('iif eth0 udp dport 5405 reject')}'; sleep 0.3; nft delete table ip test")
        took = time.monotonic() - t.struck
        t.firewall(3, "udp sport 5405 udp dport 5405 accept; iif eth0 meta l4proto udp reject")
        time.sleep(t.timeout + 1)
        if t.in_time("the rule was gone within half of the token time", took < t.token / 2, took):
            t.patience(t.all)


def outage(t: Trial) -> None:
    """The link between two nodes is away for a moment, and just then a third is stopped in order."""
    with t.ring(4, token=10000) as everybody:
        t.firewall(2, "ip saddr 10.77.0.3 drop")
        t.firewall(3, "ip saddr 10.77.0.2 drop")
        os.kill(t.pid(4, "motet"), signal.SIGTERM)
        everybody.pop()
        time.sleep(1.5)
        t.heal(2, 3)
        took = time.monotonic() - t.struck
        wait_together(everybody, 60)
        if t.in_time("the link was back within half of the token time", took < t.token / 2, took):
            t.patience(everybody)


def lossy(t: Trial) -> None:
    """The node with the lowest id loses four of five packets, both ways."""
    with t.ring(5) as (victim, *others):
        lose = "meta l4proto udp numgen random mod 100 < 80 drop"
        t.firewall(1, f"iif eth0 {lose}")
        for other in others:
            t.firewall(other.node, f"ip saddr 10.77.0.1 {lose}")
        t.progress(others, victim, watch=4)


def votes(t: Trial) -> None:
    """Votes 1, 1 and 2, and a dead link between the first and the last: only the last two have a quorum."""
    with t.ring(3) as (victim, *others):
        t.that("the votes are accepted", t.reload("nodeid: 3\n", "nodeid: 3\n    quorum_votes: 2\n"), t.cluster.log_tails())
        wait_for("four votes", lambda: all(total_votes(t, node) == "4" for node in (1, 2, 3)), 30)
        wait_together(t.all)
        t.checks.watch()
        t.struck = time.monotonic()
        t.firewall(1, "ip saddr 10.77.0.3 drop")
        t.firewall(3, "ip saddr 10.77.0.1 drop")
        t.progress(others, victim)


def dead_links(t: Trial) -> None:
    """Five links die, and only the last three nodes are a quorum that reaches each other. Every node can say so."""
    with t.ring(5) as (first, second, *others):
        t.cut((1, 4), (1, 5), (2, 3), (2, 4), (2, 5))
        t.progress(others, first)
        wait_not_quorate(second)
        found = "dead or lossy links between nodes: 1-4, 1-5, 2-3, 2-4, 2-5; the part that was chosen: 3 4 5"
        for number in (2, 4):
            node = t.cluster.node(number)
            for command in ("links", "why"):
                said = " ".join(node.ctl(command).stdout.split())
                t.steady(f"{command} on node {number} names the links and the part", found in said, said)
            t.steady(f"and so does the log of node {number}", found in t.cluster.log(number), t.cluster.log(number)[-1500:])
        t.heal(1, 2, 3, 4, 5)
        wait_together(t.all)
        wait_for("links without a part", lambda: t.cluster.node(4).report("links")["parts"] is None, 30)
        t.patience(others)


def tie_after_blackout(t: Trial) -> None:
    """One of four nodes is off, and the network comes back without the link 1-2. Nodes 1 and 3 win the tie."""
    with t.ring(4, quorum="auto_tie_breaker: 1") as everybody:
        t.cluster.node(4).stop()
        everybody.pop()
        wait_together(everybody)
        for witness in everybody:
            t.cluster.node(witness.node).cable(plugged=False)
        t.cut((1, 2))
        wait_for("three lone nodes", lambda: all((word := w.last()) and word.members == (w.node,) for w in everybody), 40)
        t.checks.watch()
        for witness in everybody:
            t.cluster.node(witness.node).cable(plugged=True)
        complete = time.monotonic()
        t.struck = wait_together([everybody[0], everybody[2]])
        t.in_time("they have a quorate ring within twice the time-out", t.struck - complete <= 2 * t.timeout, t.struck - complete)
        time.sleep(2 * t.timeout)
        t.patience([everybody[0], everybody[2]])


def tie_after_restart(t: Trial) -> None:
    """One of four nodes is off and the link 1-2 is dead. Nodes 3 and 1 restart in turn, and win the tie again each time."""
    with t.ring(4, quorum="auto_tie_breaker: 1") as everybody:
        t.cluster.node(4).stop()
        everybody.pop()
        wait_together(everybody)
        t.cut((1, 2))
        t.cluster.node(2).stop()
        wait_together([everybody[0], everybody[2]])
        for node in (2, 3, 1):
            if node != 2:
                t.cluster.node(node).stop()
            t.cluster.node(node).start()
            everybody[node - 1] = Witness(t.cluster, node)
            t.struck = wait_together([everybody[0], everybody[2]])
        time.sleep(2 * t.timeout)
        t.patience([everybody[0], everybody[2]])


def after_blackout(t: Trial) -> None:
    """The network comes back after every node has been alone, except for two links of one node. No quorate ring keeps that one out.
    If it is in the first quorate ring, that ring stays; otherwise the other four make one."""
    with t.ring(5) as (sick, *others):
        for node in (2, 3):
            t.firewall(node, "ip saddr 10.77.0.1 drop")
        t.firewall(1, "ip saddr { 10.77.0.2, 10.77.0.3 } drop")
        for witness in t.all:
            t.cluster.node(witness.node).cable(plugged=False)
        wait_for("five lone nodes", lambda: all((word := w.last()) and word.members == (w.node,) for w in t.all), 40)
        t.checks.watch()
        t.struck = time.monotonic()
        for witness in t.all:
            t.cluster.node(witness.node).cable(plugged=True)
        complete = time.monotonic()
        rings = (others, [sick, *others[2:]])
        wait_for("a quorate ring", lambda: any(map(together, rings)), 40, lambda: story(t.all, t.struck))
        others = next((ring for ring in rings if together(ring)), others)
        formed = wait_together(others)
        print(f"# {t.name}: the others had a quorate ring after {formed - complete:.2f} s; token + consensus is {t.timeout:.1f} s")
        t.in_time("the others have a quorate ring within twice the time-out", formed - complete <= 2 * t.timeout, formed - complete)
        t.struck = formed
        time.sleep(2 * t.timeout)
        t.patience(others)


def total_votes(t: Trial, node: int) -> object:
    return field(tool(t.cluster, node, "-s", program=binary("corosync-quorumtool")).stdout, "Total votes")


def hang(t: Trial) -> None:
    """Membership stands still while the workers run. Nothing wakes the quorum worker but its own clock."""
    with t.ring(3, ask=False) as (*others, victim):
        membership = t.pid(3, MEMBERSHIP)
        freeze(membership)
        wait_together(others)
        time.sleep(0.5)
        victim.begin_to_ask()
        wait_for("an answer on node 3", lambda: victim.read()[-1].asked > t.struck, 30)
        unasked = overlaps(t.all, proof="still")
        t.in_time("its subscribers are told first, without asking", not unasked, unasked)
        verdict.resuming()
        with contextlib.suppress(ProcessLookupError):  # the supervisor may have replaced it
            os.kill(membership, signal.SIGCONT)
        wait_together(t.all)
        t.patience(others)


def stopped_worker(t: Trial) -> None:
    """The quorum worker stands still for longer than a lease: first while the ring goes on, then while its node is cut off."""
    with t.ring(3) as (*others, victim):
        worker = t.pid(3, QUORUM)
        freeze(worker)
        time.sleep(t.timeout + 0.3)
        os.kill(worker, signal.SIGCONT)
        woke = time.monotonic()
        wait_for("an answer on node 3", lambda: victim.read()[-1].asked > woke, 30)
        t.patience(t.all)
        worker = t.pid(3, QUORUM)
        freeze(worker)
        t.cluster.node(3).cable(plugged=False)
        wait_together(others)
        time.sleep(0.3)
        with contextlib.suppress(ProcessLookupError):  # the supervisor may have replaced it
            os.kill(worker, signal.SIGCONT)
        wait_not_quorate(victim)  # Order says that the question which waited for the worker is not answered with "quorate"
        t.cluster.node(3).cable(plugged=True)
        wait_together(t.all)
        t.patience(others)


def pair(t: Trial) -> None:
    """two_node, and membership dies: were the node's clients told "alone and quorate", they would fence the healthy one."""
    with t.ring(2, token=3000, quorum="two_node: 1") as (healthy, victim):
        for _ in range(3):
            t.replace_membership(2)
            time.sleep(1.5)
        alone = [word for word in story([victim], t.struck) if word.quorate and word.members == (2,)]
        t.steady("the node is never alone and quorate", not alone, alone)
        t.patience([healthy])


def lone_message(t: Trial) -> None:
    """A message that a client gets as the only member, before "not quorate", is a write that it confirms and the majority never sees.
    It is a race, so the quorum worker is put at a disadvantage."""
    with t.ring(3, ask=False, send_ms=10) as (*_, victim):
        processor = {min(os.sched_getaffinity(0))}
        for pid in t.cluster.sh("pids", 3).split():
            os.sched_setaffinity(int(pid), processor)
        os.setpriority(os.PRIO_PROCESS, t.pid(3, QUORUM), 10)

        def cut() -> None:
            t.cluster.node(3).cable(plugged=False)
            wait_for("a message to node 3 alone", lambda: victim.read() and victim.deliveries[-1].group_size == 1, 40)
            t.cluster.node(3).cable(plugged=True)
            wait_together(t.all)

        early = []
        for fault in [cut, lambda: t.replace_membership(3)] * 3:
            begin = time.monotonic()
            fault()
            for _turn in range(2):  # a whole turn of the client lies between two looks: nothing of this round is left for the next
                mark = time.monotonic()
                wait_for("a group of all", lambda: victim.read()[-1].still > mark and victim.group_size == 3, 40)
            told = min((word.read for word in victim.words if word.read > begin and not word.quorate), default=math.inf)
            early += [d for d in victim.deliveries if begin < d.at < told and d.group_size == 1]
            time.sleep(0.5)
        t.that('no message of a lone ring comes before "not quorate"', not early, early[:3])


def address(t: Trial) -> None:
    """A running node gets another address by a reload. Pacemaker fences who leaves, so it stays in the ring or the reload is refused."""
    with t.ring(3):
        t.cluster.must(3, "ip", "address", "add", "10.77.0.33/32", "dev", "eth0")
        accepted = t.reload("ring0_addr: 10.77.0.3\n", "ring0_addr: 10.77.0.33\n")
        print(f"# {t.name}: the reload is {'accepted' if accepted else 'refused'}")
        time.sleep(2 * t.timeout + 1)
        t.patience(t.all)
        wait_together(t.all)


def need_device() -> None:
    for program in ("corosync-qdevice", "corosync-qnetd", "corosync-quorumtool"):
        if shutil.which(program) is None:
            skip(f"{program} is not installed")


def end_misses_device(t: Trial) -> None:
    """The link 1-2 dies, and node 1 loses the quorum device too. Quorate alone, node 2 would fence the healthy node 3."""
    need_device()
    with t.ring(3, quorum=LAST_MAN_DEVICE, token=1500) as (_, *others):
        start_arbiter(t.cluster)
        for node in (1, 2, 3):
            start_device(t.cluster, node)
        wait_for("the votes of the device", lambda: all(voting(t.cluster, node) for node in (1, 2, 3)), 40)
        t.checks.watch()
        t.struck = time.monotonic()
        t.firewall(1, "ip saddr { 10.77.0.2, 10.77.0.200 } drop")
        t.firewall(2, "ip saddr 10.77.0.1 drop")
        formed = wait_together(others, 60)
        time.sleep(2 * t.timeout)
        alone = [word for word in story(others, t.struck) if word.quorate and len(word.members) == 1]
        t.steady("no node is quorate alone", not alone, alone)
        t.struck = formed
        t.patience(others)


def slow_device(t: Trial) -> None:
    """A quorum device takes longer over a new ring than a worker may take over anything else."""
    need_device()
    with t.ring(2, quorum=SLOW_DEVICE) as everybody:
        start_arbiter(t.cluster)
        device, _ = [start_device(t.cluster, node) for node in (1, 2)]
        wait_for("the votes of the device", lambda: voting(t.cluster, 1) and voting(t.cluster, 2), 40)
        processes = tree(device.pid)
        t.checks.watch()
        t.struck = time.monotonic()
        os.kill(processes[-1], signal.SIGSTOP)
        t.cluster.sh("stop", 2)
        everybody.pop()
        time.sleep(12)
        waited = not together(everybody)
        for pid in reversed(processes):  # nsenter stops with what it has started
            os.kill(pid, signal.SIGCONT)
        t.that("the ring waits for the device", waited, story(everybody, t.struck))
        t.that("no worker is replaced for waiting", "is cut off" not in t.cluster.log(1), t.cluster.log(1)[-800:])
        wait_for("the device's vote in the new ring", lambda: together(everybody), 40, Path(t.cluster.file("qdevice-1")).read_text)
        t.patience(everybody)


def restart(t: Trial) -> None:
    """A node is cut off. The one whose lease it holds is restarted, and makes a new majority with the third."""
    with t.ring(3, token=2000) as (first, second, victim):
        t.cluster.node(1).cable(plugged=False)
        wait_together([second, victim])
        wait_not_quorate(first)
        t.cluster.node(3).cable(plugged=False)
        t.cluster.node(1).cable(plugged=True)
        t.all.remove(second)
        t.cluster.node(2).stop()
        t.cluster.node(2).start()
        wait_for("a new majority", lambda: (word := first.last()) and word.quorate and word.members == (1, 2), 40)
        wait_not_quorate(victim)


def long_packets(t: Trial) -> None:
    """A node gets the token and no long packets: first for less than the token time, then for good."""
    with t.ring(3, token=2000) as (*others, _):
        Member(t.cluster.node(1), "node 1", seconds=60, rate=20, big_every=2)
        drop = table("iif eth0 meta length > 600 drop")
        t.cluster.must(3, "sh", "-ec", f"nft '{drop}'; sleep 1.2; nft delete table ip test")
        took = time.monotonic() - t.struck
        time.sleep(1)
        if t.in_time("the packets were back within the token time", took < t.token, took):
            t.patience(t.all)
        if t.transport != "udpu":  # the others get through with short packets
            return
        t.cluster.must(3, "nft", drop)
        for node in (3, 1):
            wait_for(f"node {node} to tell why", lambda: "Cause     long-packets-lost" in t.cluster.node(node).ctl("why").stdout, 40)
        t.patience(others)


def paused(t: Trial) -> None:
    """All machines stand still for about the length of a lease, as under a snapshot."""
    with t.ring(3):
        pids = [int(pid) for node in (1, 2, 3) for pid in t.cluster.sh("pids", node).split()]
        for length in (t.timeout, t.timeout + 0.1):
            for number in (signal.SIGSTOP, signal.SIGCONT):
                if number == signal.SIGCONT:
                    verdict.resuming()
                for pid in pids:
                    os.kill(pid, number)
                time.sleep(length)
            wait_together(t.all)
        alone = [node for node in (1, 2, 3) if "stays alone" in t.cluster.log(node)]
        t.that("no node takes that for a hung membership process", not alone, alone)


def new_file(t: Trial) -> None:
    """A file with wait_for_all and other votes is copied to all nodes, and they are restarted one after the other."""
    with t.ring(3):
        for node in (1, 2, 3):
            file = Path(t.cluster.node(node).config)
            waiting = file.read_text().replace("quorum {\n", "quorum {\n  wait_for_all: 1\n")
            file.write_text(waiting.replace("    nodeid:", "    quorum_votes: 2\n    nodeid:"))
        for node in (1, 2, 3):
            t.checks.watch()
            t.struck = time.monotonic()
            t.all.pop(0)
            t.cluster.node(node).stop()
            t.cluster.node(node).start()
            t.cluster.wait_members(3)
            t.all.append(Witness(t.cluster, node, True, 0))
            wait_together(t.all)
            t.patience(t.all[:2])
        t.that("the new file counts", total_votes(t, 1) == "6", total_votes(t, 1))


# The longest first, each with the transport of the short run.
CASES: dict[str, tuple[Callable[[Trial], None], str]] = {
    "slow-device": (slow_device, "udps"),
    "end-misses-device": (end_misses_device, "knet"),
    "lone-message": (lone_message, "udps"),
    "lossy": (lossy, "udps"),
    "after-blackout": (after_blackout, "udps"),
    "dead-links": (dead_links, "knet"),
    "tie-after-blackout": (tie_after_blackout, "udps"),
    "tie-after-restart": (tie_after_restart, "knet"),
    "outage": (outage, "knet"),
    "reject": (reject, "knet"),
    "harmless-reject": (harmless_reject, "knet"),
    "votes": (votes, "udps"),
    "pair": (pair, "knet"),
    "hang": (hang, "udps"),
    "stopped-worker": (stopped_worker, "knet"),
    "address": (address, "udps"),
    "restart": (restart, "udps"),
    "long-packets": (long_packets, "udpu"),
    "paused": (paused, "knet"),
    "new-file": (new_file, "knet"),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE[:TRANSPORT]", help=" ".join(CASES))
    parser.add_argument("--kind", choices="mo", default="m", help="o: the nodes run the build that MOTET_OTHER_BUILD names")
    parser.add_argument("--jobs", type=int, default=5)
    args = parser.parse_args()
    need_namespaces()
    if shutil.which("nft") is None:
        skip("nft is not installed")
    if not has_knet() and not args.cases:
        print("skip - the cases over knet: built without libknet")
    wanted = []
    for name, _, transport in (case.partition(":") for case in args.cases or CASES):
        usual = TRANSPORTS if os.environ.get("MOTET_LONG") else [CASES[name][1] if has_knet() else "udps"]
        wanted += [(name, each) for each in ([transport] if transport else usual)]
    if len(wanted) > 1:
        sys.exit(side_by_side([[f"{name}:{transport}", "--kind", args.kind] for name, transport in wanted], args.jobs)[0])
    name, transport = wanted[0]
    trial = Trial(name, transport, args.kind)
    CASES[name][0](trial)
    trial.checks.end()


if __name__ == "__main__":
    main()
