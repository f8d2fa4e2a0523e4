"""Where the clients of Motet fared differently from those of Corosync. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from history import IDLE_T, T, Crash, Cut, Kill, Pause, Stop, names

# What a client can suffer. It is charged with only the first of these that applies.
SERVICE = "is not served"
QUORUM = "has no quorum"
MEMBERS = "lacks members"
MESSAGES = "gets no messages of members"
LAPSE = "lost quorum in between"
LEFT = "lost members in between"
STILL = "stood still for longer"

# With the algorithm lms, corosync-qnetd may withhold its vote until all members have reported a new ring, whichever engine formed it.
DEVICE_BLINK_SECONDS = 0.1
# The margin of a lease, where the token was when the fault came, and a moment for the test's machine.
STILL_SECONDS = 0.25 + (T - IDLE_T) + 0.3


@dataclass(frozen=True)
class Difference:
    node: int
    kind: str
    about: frozenset[int] = frozenset()  # the members that it concerns

    def __str__(self):
        return f"node {self.node} {self.kind}" + (f" {names(self.about)}" if self.about else "")


def shortfalls(step, worlds, ours, theirs):
    """In what the clients of one engine are worse off after a step than those of the other. The last three arguments are pairs:
    before the step and after it. What is left to chance with either engine is no difference."""
    found = []
    for node, their in sorted(theirs[1].items()):
        our = ours[1].get(node)
        if our is None:
            found.append(Difference(node, SERVICE))
        elif our.quorate != their.quorate:
            found += [Difference(node, QUORUM)] if their.quorate else []
        elif not our.quorate and not worlds[1].is_plain():
            continue  # where not all can be one ring and none has quorum, any of the possible rings will do
        elif missing := (their.members & their.heard) - our.members:
            found.append(Difference(node, MEMBERS, missing))
        elif our.silent and not their.silent:
            found.append(Difference(node, MESSAGES, our.silent))
        elif node in ours[0] and node in theirs[0] and node not in step.restarts():
            found += _in_between(step, worlds, node, [views[node] for views in ours], [views[node] for views in theirs])
    return found


def _in_between(step, worlds, node, ours, theirs):
    """Only what both had before the step can have been kept by one and lost by the other."""
    (our_before, our), (their_before, their) = ours, theirs
    if our_before.quorate and their.lapse is None and our.lapse is not None:
        if worlds[1].loaded[node].device != "lms" or our.lapse > DEVICE_BLINK_SECONDS:
            return [Difference(node, LAPSE)]
    if not our.quorate and not worlds[0].is_plain():
        return []
    kept = (our_before.members & their_before.members & their.heard) - their.left - step.restarts()
    if isinstance(step, Pause) and step.seconds >= IDLE_T:  # whether it is given up first depends on where the token was
        kept = kept & step.nodes if node in step.nodes else kept - step.nodes
    if lost := kept & our.left:
        return [Difference(node, LEFT, lost)]
    return [Difference(node, STILL)] if _is_timed(step, worlds, node) and _stood_longer(our, their) else []


def _is_timed(step, worlds, node):
    """One failure, after which neither lost packets nor a device or a window of last_man_standing decide the time."""
    if not isinstance(step, (Stop, Kill, Crash, Cut)) or not all(world.is_plain() for world in worlds):
        return False
    file = worlds[1].loaded.get(node)
    return file is not None and not file.device and "last_man_standing" not in file.options


def _stood_longer(our, their):
    return our.quorate and our.members == their.members and our.stood > their.stood + STILL_SECONDS
