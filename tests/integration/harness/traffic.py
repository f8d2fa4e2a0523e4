"""Load from ordercheck clients, and what must hold of the messages that they were delivered."""

from __future__ import annotations

import itertools
import os
import signal
import struct
import subprocess
import time
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING

from .processes import children, signal_all, tree
from .verdict import wait_for

if TYPE_CHECKING:
    from .cluster import Cluster
    from .node import Node
    from .verdict import Checks

DELIVERED, DAMAGED, ACCEPTED, LEFT, JOINED, VIEW, GAP = 1, 2, 3, 4, 5, 6, 7  # the kinds of record in clients/ordercheck.c
JOIN, NODEDOWN, NODEUP, PROCDOWN = 1, 3, 4, 5  # cpg_reason_t
RATE = 300 if os.environ.get("MOTET_LONG") else 100  # messages a second of each member; Corosync needs much processor time for them

Records = list[tuple[int, ...]]  # kind, node id, pid, number


def stop_sending(process: subprocess.Popen[str]) -> None:
    """Ends the sending of an ordercheck client, which then lingers and ends. nsenter around it does not pass signals on."""
    if process.poll() is None:
        signal_all([pid for pid in tree(process.pid) if not children(pid)], signal.SIGUSR1)


class Member:
    """An ordercheck client: it sends numbered messages to a group and records everything that it is delivered."""

    def __init__(
        self,
        node: Node,
        name: str,
        seconds: float,
        rate: float,
        group: str = "load",
        big_every: int = 0,
        safe_every: int = 0,
        linger: float = 2,
        wait: bool = True,
    ) -> None:
        """Without `wait` it may not have joined before wait_joined()."""
        self.node, self.number, self.name, self.limit = node, node.number, name, seconds + linger + 60
        self.path = node.cluster.file(f"{name}-{time.monotonic_ns()}.log")
        self.records: Records = []
        sending = ("--seconds", seconds, "--rate", rate, "--big-every", big_every, "--safe-every", safe_every)
        self.process = node.client("ordercheck", "--log", self.path, "--group", group, "--linger", linger, *sending)
        if wait:
            self.wait_joined()

    def wait_joined(self) -> Member:
        """The client gives up by itself if it cannot join."""
        self.joined = self.process.stdout.readline().strip()
        self.pid = int(self.joined.split()[2]) if self.joined.startswith("joined") else 0  # as its node sees it
        return self

    def finish(self, stop: bool = False) -> Member:
        """Waits for its end and reads its records. `stop`: it sends no more, even if its time is not over."""
        if stop:
            stop_sending(self.process)
        self.out, self.err = self.process.communicate(timeout=self.limit)
        self.records = read_log(self.path)
        return self


def drain(members: Sequence[Member]) -> None:
    """Ends their sending and waits until each has its last message back. Whoever leaves from then on leaves after all messages."""
    for member in members:
        stop_sending(member.process)
    for member in members:
        member.process.stdout.readline()


def load(
    cluster: Cluster, group: str, seconds: float, rate: float = RATE, on: Iterable[int] | None = None, linger: float = 1.5
) -> list[Member]:
    """A member on each of these nodes, by default on all. Some of the messages need fragments."""
    nodes = [cluster.node(n) for n in on] if on else cluster.nodes
    started = [Member(node, f"node {node.number}", seconds, rate, group, big_every=97, linger=linger, wait=False) for node in nodes]
    return [member.wait_joined() for member in started]


def wait_flowing(members: Sequence[Member]) -> None:
    """Until each has been delivered a message of each from now on. Those that have ended with their node do not count."""
    living = [member for member in members if member.process.poll() is None]
    begins = {member: os.path.getsize(member.path) // 16 for member in living}

    def unheard() -> list[tuple[str, str]]:
        heard = {m: {r[1:3] for r in read_log(m.path, begins[m]) if r[0] == DELIVERED} for m in living}
        return [(m.name, other.name) for m in living for other in living if (other.number, other.pid) not in heard[m]]

    wait_for("messages between all members", lambda: not unheard(), 30, unheard)


def read_log(path: str, first: int = 0) -> Records:
    with open(path, "rb") as f:
        f.seek(first * 16)
        data = f.read()
    return [struct.unpack_from("4I", data, at) for at in range(0, len(data) - len(data) % 16, 16)]


def order_faults(logs: Mapping[str, Records]) -> list[str]:
    """What is wrong with the deliveries of several members: damage, duplicates, broken order of one sender, two members that
    deliver two common messages in opposite orders."""
    faults = []
    sequences = {}
    for name, records in logs.items():
        seen: dict[tuple[int, int, int], int] = {}
        for at, (kind, node, pid, number) in enumerate(records):
            if kind == DAMAGED:
                faults.append(f"{name}: damaged message of {node}/{pid}")
            if kind not in (DELIVERED, DAMAGED):
                continue
            if (node, pid, number) in seen:
                faults.append(f"{name}: {node}/{pid} number {number} delivered twice")
            seen[node, pid, number] = at
        last: dict[tuple[int, int], int] = {}
        for node, pid, number in seen:
            if number <= last.get((node, pid), -1):
                faults.append(f"{name}: {node}/{pid} number {number} after {last[node, pid]}")
            last[node, pid] = number
        sequences[name] = seen
    names = list(sequences)
    for i, a in enumerate(names):
        for b in names[i + 1:]:
            order = [sequences[b][m] for m in sequences[a] if m in sequences[b]]
            if any(x > y for x, y in zip(order, order[1:])):
                faults.append(f"{a} and {b} deliver common messages in different orders")
    return faults[:10]


def final_order_faults(logs: Mapping[str, Records]) -> list[str]:
    """The same of members that have ended. Logs with nothing to compare show no order."""
    delivered = [{r[1:] for r in records if r[0] == DELIVERED} for records in logs.values()]
    compared = any(a & b for a, b in itertools.combinations(delivered, 2)) if len(delivered) > 1 else any(delivered)
    return order_faults(logs) if compared else [f"no message is in two of the logs {list(logs)}"]


def holes(records: Records, node: int, pid: int) -> list[tuple[int, int]]:
    """Numbers of a sender missing between two deliveries while it stayed in view."""
    missing = []
    last: int | None = None
    for kind, n, p, number in records:
        if (n, p) != (node, pid):
            continue
        if kind in (LEFT, JOINED):
            last = None
        elif kind == DELIVERED:
            if last is not None and number > last + 1:
                missing.append((last, number))
            last = number
    return missing


def missed(records: Records, receiver: tuple[int, int], theirs: Records, sender: tuple[int, int]) -> list[tuple[int, int]]:
    """The holes, and with the sender's own records also what is missing before its process left, or that nothing came at all."""
    got = [r for r in records if r[0] in (DELIVERED, LEFT) and r[1:3] == sender]
    own = [r for r in theirs if r[:3] in ((DELIVERED, *sender), (JOINED, *receiver))]
    count = max((r[3] + 1 for r in own if r[0] == DELIVERED), default=0)
    if all(r[0] == LEFT for r in got):
        return [(-1, count)] if own and own[-1][0] == DELIVERED else []  # unless the receiver joined after the last one
    cut_short = [r[0] for r in got[-2:]] == [DELIVERED, LEFT] and got[-1][3] == PROCDOWN and got[-2][3] + 1 < count
    return holes(records, *sender) + ([(got[-2][3], count)] if cut_short else [])


def _missed(member: Member, of: Member) -> list[tuple[int, int]]:
    return missed(member.records, (member.number, member.pid), of.records, (of.number, of.pid))


def check_traffic(checks: Checks, name: str, members: Sequence[Member], gone: Sequence[Member] = ()) -> None:
    """Finished members of one group: all in one order, nothing lost or doubled, everybody served to the end. `gone` ended early."""
    stayed = [m for m in members if m not in gone]
    faults = final_order_faults({m.name: m.records for m in members})
    checks.that(f"{name}: all deliver in one order", not faults, faults)
    for m in stayed:
        checks.that(f"{name}: {m.name} is served to the end", m.process.returncode == 0, (m.process.returncode, m.joined, m.err[-300:]))
        delivered = {r[1:] for r in m.records if r[0] == DELIVERED}
        own = [r for r in m.records if r[0] == ACCEPTED]
        lost = [r for r in own if r[1:] not in delivered]
        checks.that(f"{name}: {m.name} is delivered its own {len(own)} messages", own and not lost, (len(lost), lost[:3]))
        missing = {other.name: gaps[:3] for other in stayed if (gaps := _missed(m, other))}
        checks.that(f"{name}: {m.name} misses nothing of {len(stayed)} members", not missing, list(missing.items())[:5])


def check_order(checks: Checks, name: str, done: Sequence[Member]) -> None:
    faults = final_order_faults({f"node {m.number} ({m.pid})": m.records for m in done})
    checks.that(f"{name}: all members deliver in one order, nothing twice, nothing damaged", not faults, faults)


def check_complete(checks: Checks, name: str, done: Sequence[Member]) -> None:
    """For members that stayed together from the beginning to the end."""
    for m in done:
        for other in done:
            missing = _missed(m, other)
            checks.that(f"{name}: node {m.number} misses nothing of node {other.number}", not missing, missing[:5])
        delivered = {r[1:] for r in m.records if r[0] == DELIVERED}
        own = [r for r in m.records if r[0] == ACCEPTED]
        lost = [r for r in own if r[1:] not in delivered]
        checks.that(f"{name}: node {m.number} is delivered everything it sent", own and not lost, (len(own), len(lost), lost[:5]))
        checks.that(f"{name}: node {m.number} is served to the end", m.process.returncode == 0, (m.process.returncode, m.err[-300:]))


def view_events(member: Member, of: Member) -> list[tuple[int, int]]:
    """[(LEFT or JOINED, reason), ...] that `member` was told about the process of `of`."""
    return [(r[0], r[3]) for r in member.records if r[0] in (LEFT, JOINED) and r[1:3] == (of.number, of.pid)]
