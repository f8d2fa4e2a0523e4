"""From the runs of a history to a verdict on each step, and from two plays to what counts. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from compare import shortfalls
from listed import Case, rule_for
from order import breaches

EQUAL, BETTER, LISTED = "equal", "better", "listed"
UNLISTED = "unlisted"  # or a breach of Order
ONCE = "not repeated"  # unlisted, but not in the replay
STALLED = "stalled"  # unlisted, but a process was not scheduled
ALL = (BETTER, EQUAL, LISTED, ONCE, STALLED, UNLISTED)


@dataclass(frozen=True)
class Verdict:
    """On one step over one transport."""

    word: str
    details: tuple[str, ...] = ()  # if listed, the names of the rules
    repeated: bool = False
    breaks_order: bool = False

    def __str__(self):
        return self.word + (f" ({'; '.join(self.details)})" if self.details else "")

    @property
    def is_against_motet(self):
        return self.word in (UNLISTED, STALLED)


def judge(history, corosync, motet):
    """A verdict for each step. One that is worse for some client and better for another counts as worse."""
    worlds = history.worlds()
    theirs, ours = ([{}, *(scene.views for scene in run.scenes)] for run in (corosync, motet))
    verdicts = []
    for index, step in enumerate(history.steps):
        world, our, their = (states[index : index + 2] for states in (worlds, ours, theirs))
        cases = [Case(each, step, *world, their[1], *our, history.versioned) for each in shortfalls(step, world, our, their)]
        rules = [rule_for(case) for case in cases]
        breach = breaches(history, motet, index)[:1]
        faults = breach + [str(case.difference) for case, rule in zip(cases, rules) if not rule]
        if faults:
            verdicts.append(Verdict(STALLED if motet.scenes[index].stalls else UNLISTED, tuple(faults), breaks_order=bool(breach)))
        elif rules:
            verdicts.append(Verdict(LISTED, tuple(sorted(set(rules)))))
        else:
            gains = shortfalls(step, world, their, our)
            verdicts.append(Verdict(BETTER, tuple(f"Corosync's {gain}" for gain in gains)) if gains else Verdict(EQUAL))
    return verdicts


def confirm(first, replay):
    """What counts of a step that was against Motet in the first play."""
    for verdict in (first, replay):
        if verdict.breaks_order and verdict.word == UNLISTED:  # once is enough to lose data
            return verdict
    if not replay.is_against_motet:
        return Verdict(STALLED if first.word == STALLED else ONCE, first.details)
    return Verdict(UNLISTED if first.word == replay.word == UNLISTED else STALLED, first.details, repeated=True)
