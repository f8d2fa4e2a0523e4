"""Replicas of libmotet-rsm, and whether what their clients saw is linearizable."""

from __future__ import annotations

import dataclasses
import glob
import math
import os
import signal
from collections.abc import Iterable
from typing import Any

from .node import Node
from .processes import alive, name_of, signal_all, tree
from .verdict import wait_for


class Replica:
    """A process of tests/bench/rsmload on a node; `options` are its arguments, and `popen` those of Popen."""

    def __init__(self, node: Node, *options: object, **popen: Any) -> None:
        self.path = node.cluster.file(f"rsmload{node.number}")
        self.reasons_path = node.cluster.write(f"rsmload{node.number}.reasons", "")
        if "user" in popen:
            os.chown(self.reasons_path, popen["user"], -1)
        with open(self.path, "w") as out:
            self.process = node.client("tests/bench/rsmload", *options, "--reasons", self.reasons_path, stdout=out, stderr=out, **popen)

    def told(self) -> list[str]:
        """What rsm_error() has said at each call of its callback status."""
        with open(self.reasons_path) as file:
            return [line.strip() for line in file if line.endswith("\n")]

    def was_told(self, words: str) -> bool:
        return any(words in reason for reason in self.told())

    def reports(self) -> list[list[str]]:
        with open(self.path) as file:
            return [line.split() for line in file if line.endswith("\n")]

    def last(self) -> tuple[str, int]:
        """Its state, and how many writes it has applied."""
        reports = self.reports()
        if reports and not reports[-1][1].isdigit():
            raise RuntimeError(" ".join(reports[-1]))
        return (reports[-1][0], int(reports[-1][1])) if reports else ("", 0)

    def voters_heard(self) -> int:
        return next((int(report[5]) for report in self.reports()[-1:]), 0)

    def signal(self, number: int) -> None:
        signal_all([pid for pid in tree(self.process.pid) if name_of(pid) == "rsmload"], number)

    def kill(self) -> None:
        """In a namespace it is a grandchild, whose last thread may hold the directory after our child has gone."""
        pids = tree(self.process.pid)
        signal_all(pids, signal.SIGKILL)
        self.process.wait()
        wait_for("the replica's end", lambda: not any(alive(pid) or glob.glob(f"/proc/{pid}/task/*")[1:] for pid in pids), 30)


@dataclasses.dataclass
class Operation:
    """A write adds one to a counter and leaves its id there; it and a read both return counter and id."""

    write: bool
    begun: int
    outcome: str = "unknown"
    ended: float = math.inf
    count: int = 0
    last: int = 0


def read_history(lines: Iterable[str]) -> dict[int, Operation]:
    operations = {}
    for word, *numbers in (line.split() for line in lines if line.endswith("\n")):
        number, time, *seen = map(int, numbers)
        if word in ("read", "write"):
            operations[number] = Operation(word == "write", time)
        else:
            operations[number] = Operation(operations[number].write, operations[number].begun, word, time, *seen)
    return operations


def faults(operations: dict[int, Operation]) -> list[str]:
    """Empty if the history is linearizable. Each answer names its place in the order, so that order need not be searched for."""
    found = []
    applied = [op for op in operations.values() if op.outcome == "applied"]
    writer_of: dict[int, int] = {}
    for op in applied:
        write = operations.get(op.last)
        if writer_of.setdefault(op.count, op.last) != op.last:
            found.append(f"two writes have the place {op.count}: one is lost")
        if op.count and (write is None or not write.write or write.outcome == "rejected" or write.begun > op.ended):
            found.append(f"place {op.count} has a write that was rejected or not yet made")
    if len(set(writer_of.values())) < len(writer_of):
        found.append("a write has two places")
    # What has ended before an operation begins lies before it.
    events = sorted([(op.begun, 0, i) for i, op in enumerate(applied)] + [(op.ended, 1, i) for i, op in enumerate(applied)])
    reached = 0
    for _, ends, i in events:
        op = applied[i]
        if ends:
            reached = max(reached, op.count)
        elif op.count < reached + op.write:
            found.append(f"a {'write is placed at' if op.write else 'stale read sees'} {op.count} after {reached} was seen")
    # Every place has its write, also where nobody has seen which.
    begun = sorted(op.begun for op in operations.values() if op.write and op.outcome != "rejected")
    early = [op for op in applied if op.count > len(begun) or (op.count and begun[op.count - 1] > op.ended)]
    return found + [f"{op.count} writes are seen, and fewer were made" for op in early]
