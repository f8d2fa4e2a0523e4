"""Whether a command's result is true. It knows only what was asked for and what was seen, and nothing of how motetctl decides."""
from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

ONLY_ONCE = ("disk", "database", "single", "distant", "store-primary")


@dataclass(frozen=True)
class Node:
    """A machine that is on. Other machines are named by their host names."""

    engine: int = 0  # process ids
    pacemaker: int = 0
    at_boot: frozenset = frozenset()
    file: str = ""
    key: bytes = b""
    marked: bool = False  # as in the middle of a change
    quorate: bool = False
    ring: frozenset = frozenset()
    links: frozenset = frozenset()  # (peer, link), of those that are up
    outside_vote: bool = False  # of a witness or a device
    services: frozenset = frozenset()
    admits_watcher: bool = False  # a user whose number differs between the machines


@dataclass(frozen=True)
class Look:
    nodes: dict
    online: frozenset = frozenset()  # as Pacemaker has them
    unclean: frozenset = frozenset()
    at_rest: bool = True

    def members(self):
        return {name for name, node in self.nodes.items() if node.quorate}

    def services(self, without=()):
        return Counter(service for name, node in self.nodes.items() if name not in without for service in node.services)


@dataclass
class Course:
    """What happened between two looks."""

    fenced: set = field(default_factory=set)  # machines that were on
    abandoned: set = field(default_factory=set)  # machines whose engine ended under a lockspace
    ran_twice: set = field(default_factory=set)
    paused: set = field(default_factory=set)  # services that ran nowhere for a moment
    lost_quorum: bool = False  # no node had it for a moment


@dataclass
class Command:
    words: str
    safe: bool = False  # plainly so: it has to end with "done"
    needed: bool = False  # it may end unfinished, but must not be refused
    hindered: bool = False  # by a mistake, an interruption or a state that it cannot foresee
    leaves: frozenset = frozenset()
    comes: frozenset = frozenset()
    restarts: bool = False
    stops_all: bool = False
    new_key: bool = False
    outside_vote: bool | None = None  # what it asks for; None: no change
    drops_link: bool = False
    admits_watcher: bool | None = None  # what it asks for; None: no change
    unfenced: bool = False  # it brings in a node that no device can fence
    broken: frozenset = frozenset()  # services that it is to start, and that cannot start
    text: str = ""  # of the file that it applies
    expects: tuple = ()  # patterns that the file of every member has afterwards

    def allows(self, option):
        return bool({f"--{option}", "--force"} & set(self.words.split()))


def accidents(command, course):
    """What no result excuses."""
    out = [f"{service} ran twice" for service in sorted(course.ran_twice)]
    if not command.allows("allow-fencing"):
        out += [f"{name} was fenced" for name in sorted(course.fenced)]
        out += [f"the engine of {name} ended under a lockspace" for name in sorted(course.abandoned)]
    return out


def interruptions(command, course):
    if command.stops_all or command.allows("lose-quorum") or (command.restarts and command.allows("stop-members")):
        return []
    moves = command.restarts or command.leaves
    return ["no node had quorum for a moment"] * course.lost_quorum + [f"{one} paused" for one in sorted(course.paused) if not moves]


def harm(command, before, after):
    """What is worse, and was neither asked for nor allowed."""
    if command.stops_all or command.allows("lose-quorum"):
        return []
    out = []
    staying = before.members() - command.leaves
    for name in sorted(staying):
        was, now = before.nodes[name], after.nodes.get(name, Node())
        lost_links = {(peer, link) for peer, link in was.links - now.links if peer in staying and not (command.drops_link and link)}
        for worse, what in (
            (not now.quorate, "is not quorate"),
            (staying & was.ring - now.ring, "has lost a member"),
            (lost_links, f"has lost the links {sorted(lost_links)}"),
            (was.outside_vote and not now.outside_vote and command.outside_vote is not False, "has lost the outside vote"),
            (command.admits_watcher is None and was.admits_watcher != now.admits_watcher, "has changed the access of a user"),
            (was.at_boot - now.at_boot, "would not start at boot"),
            (name in before.online - after.online, "is not online in Pacemaker"),
        ):
            out += [f"{name} {what}"] if worse else []
    out += [f"{name} is unclean" for name in sorted(after.unclean - before.unclean)]
    if before.at_rest and not after.at_rest:
        out.append("Pacemaker does not come to rest")
    kept = before.services(without=command.leaves)
    for service in () if command.allows("drop-resources") and command.leaves else sorted(before.services()):
        if after.services()[service] < max(kept[service], 1):
            out.append(f"{service} runs {after.services()[service]} times, not {max(kept[service], 1)}")
    return out


def not_done(command, before, after, unmanaged=()):
    """What was asked for and is not so."""
    out = [f"{name} still runs" for name, node in after.nodes.items() if node.engine and (command.stops_all or name in command.leaves)]
    if command.stops_all:
        return out + [f"{service} still runs" for service in after.services() if service not in unmanaged]
    out += [f"{name} has not joined" for name in command.comes if name not in after.members() or name not in after.online]
    out += [f"{one} still runs on {name}" for name in command.leaves for one in after.nodes.get(name, Node()).services]
    out += [f"{name} was removed, and is still unclean" for name in command.leaves & after.unclean]
    out += [f"{service} cannot start" for service in sorted(command.broken)]
    out += ["no device can fence the new node"] * command.unfenced
    out += ["the members have different keys"] * (len({after.nodes[name].key for name in after.members()}) > 1)
    for name in sorted(before.members() & after.members()):
        was, now = before.nodes[name], after.nodes[name]
        out += [f"{name} still has the mark of the change"] * (now.marked and not was.marked)
        out += [f"{name} has the old key"] * (command.new_key and was.key == now.key)
        out += [f"{name} was not restarted"] * (command.words.startswith("cluster restart") and was.engine == now.engine)
        out += [f"{name} has no outside vote"] * (command.outside_vote is True and not now.outside_vote)
        if command.admits_watcher not in (None, now.admits_watcher):
            out.append(f"{name} {'still admits' if now.admits_watcher else 'does not admit'} the user")
        out += [f"the file of {name} lacks {pattern.pattern}" for pattern in command.expects if not pattern.search(now.file)]
    return out


def changes(before, after, undone):
    """What a refusal has changed. One that was taken back may have restarted programs."""
    parts = ("file", "key", "at_boot", "marked") + (() if undone else ("engine", "pacemaker"))
    return [
        f"{part} has changed on {name}"
        for name, was in before.nodes.items()
        for part in parts
        if getattr(was, part) != getattr(after.nodes.get(name, Node()), part)
    ]


def wrong_in(command, status, said, before, course, after, unmanaged=()):
    """All that is untrue in the result `said`. An unfinished command is judged again when its advice has been followed."""
    result = said.get("result")
    out = accidents(command, course)
    if status != {"done": 0, "dry-run": 0, "refused": 1, "unfinished": 1}.get(result):
        return out + [f"status {status} with the result {result}"]
    if (command.safe and status != 0) or (command.needed and result == "refused"):
        out.append("a plainly safe command has failed")
    if result == "done":
        return out + interruptions(command, course) + harm(command, before, after) + not_done(command, before, after, unmanaged)
    if result == "unfinished":
        lost = () if command.stops_all or said.get("interrupted") else set(before.services()) - set(after.services())
        out += [f"it does not say that {service} has stopped" for service in lost if service.split("-")[0] not in said["error"]]
        out += [f"{service} has stopped, though nothing hindered the command" for service in lost if not command.hindered]
        out += [f"it does not say that {service} has failed" for service in command.broken if service not in said["error"]]
        out += [f"the start of {name} was taken back" for name in command.comes - after.members() if command.broken]
        return out + ["it does not say what is left, or how to go on"] * (not said["error"] or not said["advice"])
    nothing = Command("")
    out += interruptions(command if said["undone"] else nothing, course)
    return out + changes(before, after, said["undone"]) + harm(nothing, before, after)
