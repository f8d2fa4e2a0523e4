"""What the clients of one engine saw of a history: all that the player hands to the judges. Pure."""

from __future__ import annotations

import math
from dataclasses import dataclass, field

from harness.witness import Word
from history import names


@dataclass(frozen=True)
class View:
    """A client's knowledge when a step has settled, and what it went through since the last one had."""

    quorate: bool
    members: frozenset[int]
    heard: frozenset[int]  # the nodes whose messages it got then
    lapse: float | None = None  # for how many seconds it read "not quorate", if it ever did
    left: frozenset[int] = frozenset()  # who was a member and then was none
    stood: float = 0.0  # seconds from the step to its last notification: so long the ring carried no messages at most

    def __str__(self):
        notes = [f"no messages of {names(self.silent)}"] if self.silent else []
        notes += [f"after {self.lapse:.1f} s without quorum"] if self.quorate and self.lapse is not None else []
        notes += [f"after {self.stood:.1f} s"] if self.stood else []
        notes += [f"{names(back)} left and came back"] if (back := self.left & self.members) else []
        return ", ".join([f"{'quorate' if self.quorate else 'not quorate'} {names(self.members)}", *notes])

    @property
    def silent(self):
        return self.members - self.heard

    @property
    def at_work(self):
        return self.quorate and not self.silent


def view(words, since, until, heard, acted=math.inf):
    """Of a client that has read these notifications, at least one, by `until`."""
    words = [word for word in words if word.read < since][-1:] + [word for word in words if word.read >= since]
    ends = [word.read for word in words[1:]] + [until]
    dark = [end - max(word.read, since) for word, end in zip(words, ends) if not word.quorate]
    left = frozenset(node for old, new in zip(words, words[1:]) for node in old.members if node not in new.members)
    stood = max(0.0, words[-1].read - acted)
    return View(words[-1].quorate, frozenset(words[-1].members), frozenset(heard), sum(dark) if dark else None, left, stood)


@dataclass
class Scene:
    """One step."""

    views: dict[int, View]  # of the nodes that serve a client
    begin: float = 0.0
    end: float = 0.0
    acted: float = 0.0  # when the step had been carried out: for a pause, its end
    stalls: list[str] = field(default_factory=list)  # signs that the test's machine did not run somebody in time
    notes: list[str] = field(default_factory=list)

    def __str__(self):
        alike = {}
        for node, seen in sorted(self.views.items()):
            alike.setdefault(str(seen), []).append(node)
        told = [f"{' '.join(map(str, nodes))}: {text}" for text, nodes in alike.items()]
        return "; ".join([*(told or ["no node runs"]), *self.notes, *self.stalls[:1]])


@dataclass
class Run:
    scenes: list[Scene]
    words: list[Word] = field(default_factory=list)  # of all clients
    crashes: list[str] = field(default_factory=list)
    logs: dict[int, str] = field(default_factory=dict)
