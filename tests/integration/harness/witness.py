"""quorum_witness on the nodes of a cluster, and the promises about quorum judged by what it wrote. All nodes share one monotonic clock."""

from __future__ import annotations

import math
import signal
import time
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from . import verdict
from .cluster import Cluster
from .processes import children, signal_all, tree
from .traffic import stop_sending

PAUSE = 1.0  # seconds without a delivery after which a ring does not count as carrying messages


@dataclass
class Word:
    """A notification of quorum."""

    node: int
    read: float
    quorate: bool
    ring: int
    members: tuple[int, ...]
    still: float = -math.inf  # there was no newer one after this time
    asked: float = -math.inf  # nor after a call that was made at this time had been answered

    def __repr__(self) -> str:
        return f"{self.read:.3f} node {self.node}: {'quorate' if self.quorate else 'not quorate'}, ring {self.ring} of {self.members}"


@dataclass
class Delivery:
    """A message, and how many members its group had."""

    at: float
    group_size: int
    sender: int


class Witness:
    """One client on one node. `send_ms`: it is also a member of a group, and sends that often. `probe_bytes`: it is a member that costs
    next to no processor time, as it never asks, seldom looks, and sends a message of that length only at probe()."""

    def __init__(self, cluster: Cluster, node: int, ask: bool = True, send_ms: int = 0, probe_bytes: int = 0) -> None:
        self.node, self.path = node, cluster.file(f"witness-{node}-{time.monotonic_ns()}")
        self.words: list[Word] = []
        self.deliveries: list[Delivery] = []
        self.group_size = self.offset = 0
        self.gone = False
        open(self.path, "wb").close()
        mode = ("probe", probe_bytes) if probe_bytes else ("ask" if ask else "listen", send_ms)
        self.process = cluster.node(node).client("quorum_witness", self.path, *mode)

    def probe(self) -> None:
        """Does nothing before its first word, as it may not be able to handle the signal yet."""
        if self.read() and self.process.poll() is None:
            signal_all([pid for pid in tree(self.process.pid) if not children(pid)], signal.SIGUSR2)

    def begin_to_ask(self) -> None:
        stop_sending(self.process)

    def read(self) -> list[Word]:
        with open(self.path, "rb") as file:
            file.seek(self.offset)
            text = file.read()
        text = text[: text.rfind(b"\n") + 1]
        self.offset += len(text)
        for kind, at, *rest in map(str.split, text.decode().splitlines()):
            last = self.words[-1] if self.words else None
            if kind == "told":
                self.words.append(Word(self.node, float(at), rest[0] == "1", int(rest[1]), tuple(sorted(map(int, rest[2:])))))
            elif kind in ("still", "asked") and last:
                setattr(last, kind, float(at))
            elif kind == "view":
                self.group_size = int(rest[0])
            elif kind == "message":
                self.deliveries.append(Delivery(float(at), self.group_size, int(rest[0])))
            elif kind == "gone":
                self.gone = True
        return self.words

    def last(self) -> Word | None:
        return self.words[-1] if self.read() else None


def story(witnesses: Iterable[Witness], since: float = 0.0) -> list[Word]:
    return sorted((word for w in witnesses for word in w.read() if word.read >= since), key=lambda word: word.read)


def together(witnesses: Sequence[Witness]) -> bool:
    """Whether their nodes, and no others, are one quorate ring."""
    members, words = tuple(sorted(w.node for w in witnesses)), [w.last() for w in witnesses]
    return all(w and w.quorate and w.members == members for w in words) and len({w.ring for w in words if w}) == 1


def wait_together(witnesses: Sequence[Witness], seconds: float = 40) -> float:
    """Returns when the last of them read it."""
    what = f"a quorate ring of {[w.node for w in witnesses]}"
    verdict.wait_for(what, lambda: together(witnesses), seconds, lambda: [w.last() for w in witnesses])
    return max(w.words[-1].read for w in witnesses)


def wait_not_quorate(witness: Witness, seconds: float = 40) -> None:
    verdict.wait_for(f"node {witness.node} to lose quorum", lambda: (word := witness.last()) and not word.quorate, seconds, witness.last)


def overlaps(witnesses: Iterable[Witness], since: float = 0.0, proof: str = "asked") -> list[tuple[float, Word, Word]]:
    """Breaches of Order, the longest first: for how many seconds a node's "quorate" stood, that word, and the word of a later quorate
    ring without the node that had been read elsewhere. Quorate rings share a node, so the later one has the higher number.

    By `asked` no slow machine explains one: the node's quorum service has run since. By `still` it may have been kept waiting."""
    quorate = [word for word in story(witnesses) if word.quorate]
    found = []
    for old in quorate:
        new = next((w for w in quorate if w.read >= since and w.ring > old.ring and old.node not in w.members), None)
        if new and getattr(old, proof) > new.read:
            found.append((round(getattr(old, proof) - new.read, 3), old, new))
    return sorted(found, key=lambda breach: -breach[0])


def longest_overlap(witnesses: Iterable[Witness], since: float = 0.0) -> float:
    """As subscribers see it: a service that answers no call, as Corosync may, must not come off better for that."""
    return max((seconds for seconds, _, _ in overlaps(witnesses, since, "still")), default=0.0)


def upsets(witnesses: Sequence[Witness], since: float) -> list[Word]:
    """The words by which these nodes have lost quorum or one another."""
    healthy = {w.node for w in witnesses}
    return [word for word in story(witnesses, since) if not word.quorate or not healthy <= set(word.members)]


def carrying(witnesses: Sequence[Witness], begin: float, end: float) -> float:
    """For how many seconds of that span somebody in a group of more than half of them was delivered messages without a PAUSE."""
    spans = []
    for witness in witnesses:
        witness.read()
        times = [d.at for d in witness.deliveries if d.group_size * 2 > len(witnesses) and begin - PAUSE <= d.at <= end + PAUSE]
        spans += [(a, min(b, end)) for a, b in zip(times, times[1:]) if b - a <= PAUSE]
    total, reached = 0.0, begin
    for a, b in sorted(spans):
        total += max(0.0, b - max(a, reached))
        reached = max(reached, b)
    return total
