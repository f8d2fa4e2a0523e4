"""The cases in which Motet may be worse than Corosync, by the reason that it gives. docs/reference/quorum.md has them too. Pure."""

from __future__ import annotations

from dataclasses import dataclass

from compare import LAPSE, LEFT, MEMBERS, QUORUM, SERVICE, Difference
from history import IDLE_T, T, Both, Cut, Heal, Kill, Pause, Start, Step, Stop, World
from seen import View

BAD_SHARE = 0.35  # of round trips lost, from which docs/reference/promises.md lets a node be put out
LEASE_SECONDS = IDLE_T - 0.08 * T  # of silence, from which it lets a node lose quorum for a moment


@dataclass(frozen=True)
class Case:
    """A difference against Motet, and the step that shows it."""

    difference: Difference
    step: Step
    world_before: World
    world: World
    corosync: dict[int, View]  # after the step
    before: dict[int, View]  # Motet's
    after: dict[int, View]
    versioned: bool

    @property
    def view(self):
        return self.after[self.difference.node]

    @property
    def file(self):
        return self.world.loaded[self.difference.node]

    def lacks_only_quorum(self):
        """In a ring that carries messages and is no smaller than Corosync's."""
        return self.difference.kind == QUORUM and not self.view.silent and self.view.members >= self.corosync[self.difference.node].members

    def has_option(self, option):
        return any(option in file.options for file in self.world.own_files(self.difference.node))

    def brought_quorum(self, node):
        return node in self.before and self.before[node].quorate and node not in self.step.restarts()


def lease_ran_out(case):
    step, difference = case.step, case.difference
    if not (isinstance(step, Pause) and step.seconds >= LEASE_SECONDS and difference.kind == LAPSE):
        return False
    if difference.node in step.nodes:
        return case.view.lapse <= 2 * T and "two_node" not in case.file.options
    needs_them = case.file.surplus(case.view.members - step.nodes) <= 0
    return needs_them and case.view.lapse <= step.seconds - LEASE_SECONDS + 2 * T


def _is_put_out(case, has_cause):
    """Whether the difference is about one node that is outside a ring at work, and `has_cause(node, ring)`."""
    difference = case.difference
    if difference.kind not in (QUORUM, MEMBERS, LAPSE, LEFT):
        return False
    for out in ({difference.node} | (difference.about if len(difference.about) == 1 else set())) & case.world.running:
        for ring in (view.members - {out} for node, view in case.after.items() if node != out and view.quorate):
            works = all(node in case.after and case.after[node].quorate and case.after[node].heard >= ring for node in ring)
            is_cut_off = not any(case.world.reaches(out, node) or case.world.reaches(node, out) for node in ring)
            if works and not is_cut_off and has_cause(out, ring):
                return True
    return False


def bad_link(case):
    difference, world = case.difference, case.world
    if difference.kind == LEFT and not case.before[difference.node].quorate and difference.about <= case.view.members:
        ends = difference.about | {difference.node}
        if any(not world.list_each_other(end, other) for end in ends for other in world.running - ends):
            return True

    def has_bad_link(out, ring):
        return any(world.least_lost(out, node) >= BAD_SHARE or not world.list_each_other(out, node) for node in ring)

    return _is_put_out(case, has_bad_link)


def called_back(case):
    node = case.difference.node
    if not (case.difference.kind == LAPSE and case.step.has(Stop, Kill, Cut) and case.view.lapse <= 2 * T):
        return False
    stayed = case.view.members & case.before[node].members
    # A node returns only if a fault has kept it out: a bad link, a partition, or the other event of this step.
    was_apart = not (case.view.members - stayed) & case.world_before.around(node)
    if case.world_before.is_plain() and not was_apart and not isinstance(case.step, Both):
        return False
    return stayed != case.view.members and case.file.surplus(stayed) <= 0


def device_awaited(case):
    node = case.difference.node
    theirs = case.corosync[node]
    if case.difference.kind != QUORUM or not case.file.device or theirs.heard or theirs.members != case.view.members:
        return False
    was_lost = node in case.before and not case.before[node].quorate and not case.before[node].heard
    return was_lost or case.file.surplus(theirs.members & case.world.around(node), device=True) <= 0


def tie_not_gained(case):
    if not (case.lacks_only_quorum() and case.has_option("auto_tie_breaker") and case.file.surplus(case.view.members) == 0):
        return False
    return not all(case.brought_quorum(node) and case.before[node].members >= case.view.members for node in case.view.members)


def odd_tie(case):
    return case.lacks_only_quorum() and case.has_option("auto_tie_breaker") and case.file.surplus(case.view.members) == -1


def last_man_waits(case):
    if not (case.lacks_only_quorum() and case.has_option("last_man_standing")):
        return False
    return not case.view.members >= set(case.file.votes) and not any(map(case.brought_quorum, case.view.members))


def last_man_merge(case):
    if not (case.lacks_only_quorum() and case.has_option("last_man_standing")):
        return False
    staying = {node for node in case.view.members if case.brought_quorum(node)}
    rings = [case.before[node].members for node in staying]
    return any(len(ring) < len(case.file.votes) and 2 * len(ring & staying) <= len(ring) for ring in rings)


def other_file(case):
    if not case.lacks_only_quorum():
        return False
    members = case.view.members & case.world.running
    files = [file for node in members for file in (*case.world.own_files(node), *case.world.told[node])]
    if len({file.edition for file in files}) == 1:
        return False
    if not _may_be_quorum(case.file, members):
        return True
    # Corosync ends wait_for_all when the votes add up, also if a node is missing: another one brings more votes by a newer file, or
    # a member expects fewer since it met a quorate one with another file.
    missing = set(case.file.votes) - members
    if case.has_option("wait_for_all") and missing:
        present = sum(case.world.loaded[node].votes.get(node, 0) for node in members)
        met = [file for node in members for file in case.world.met[node]]
        if any(present >= sum(file.votes.values()) for file in (case.file, *met)):
            return True
    # corosync-qnetd gives no vote by ffsplit while its clients' node lists differ.
    lists = {frozenset(file.votes) for file in case.world.loaded.values()}
    if case.file.device == "ffsplit" and len(lists) > 1 and case.file.surplus(members) <= 0:
        return True
    # A side at work keeps quorum when nodes without quorum come.
    at_work = {case.before[node].members for node in members if case.brought_quorum(node)}
    if len(at_work) == 1 and isinstance(case.step, (Start, Heal)) and case.brought_quorum(case.difference.node):
        return False
    return any(file.surplus(members) <= 0 and _may_be_quorum(file, set(file.votes) - members) for file in files)


def outdated_node(case):
    gone = {case.difference.node} if case.difference.kind == SERVICE else case.difference.about
    newest = max(file.edition for file in case.world.loaded.values())
    return case.versioned and bool(gone) and all(node not in case.after and case.world.loaded[node].edition < newest for node in gone)


def _may_be_quorum(file, nodes):
    surplus = file.surplus(nodes, device=True)
    return surplus > 0 or (surplus == 0 and bool(file.options & {"two_node", "auto_tie_breaker"}))


STOPPED = "stopped"  # no lack of quorum: the node does not run
RULES = {
    "leases-ended": (lease_ran_out, called_back),
    "bad-link": (bad_link,),
    "no-arbiter-vote": (device_awaited,),
    "tie-lost": (tie_not_gained,),
    "too-few-votes": (odd_tie,),
    "waits-for-all": (last_man_waits, last_man_merge),
    "other-file": (other_file,),
    STOPPED: (outdated_node,),
}


def rule_for(case):
    """The name of the first rule that allows it, or None."""
    return next((name for name, rules in RULES.items() if any(allows(case) for allows in rules)), None)
