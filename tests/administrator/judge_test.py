#!/usr/bin/env python3
"""The judge of make check-administrator finds each kind of untrue result, and no fault in a true one."""
import sys
from dataclasses import replace
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent.parent / "integration"))
from files import with_key, with_watcher
from harness import Checks
from judge import Command, Course, Look, Node, wrong_in

PAIR = frozenset("ab")
NODE = Node(engine=1, pacemaker=2, at_boot=frozenset(["corosync"]), quorate=True, ring=PAIR, outside_vote=True, services=frozenset(["web"]))
WELL = Look({"a": replace(NODE, links=frozenset([("b", 0)])), "b": NODE}, online=PAIR)
DONE, REFUSED = {"result": "done"}, {"result": "refused", "undone": False}


def with_a(**changes):
    return replace(WELL, nodes=WELL.nodes | {"a": replace(WELL.nodes["a"], **changes)})


def faults(after=WELL, said=DONE, course=None, command=None, before=WELL):
    return wrong_in(command or Command("apply"), int(said is not DONE), said, before, course or Course(), after)


def main():
    checks = Checks()
    checks.that("nothing is wrong where nothing is worse", not faults() and not faults(said=REFUSED))
    worse = {part: with_a(**{part: frozenset()}) for part in ("quorate", "ring", "links", "outside_vote", "at_boot", "services")}
    worse |= {part: replace(WELL, **{part: value}) for part, value in (("online", PAIR - {"a"}), ("unclean", PAIR), ("at_rest", False))}
    for part, look in worse.items():
        checks.that(f"{part}: harm is found, unless it was there before", faults(look) and not faults(look, before=look))
    for course in (Course(fenced={"a"}), Course(abandoned={"a"}), Course(ran_twice={"x"}), Course(paused={"x"}), Course(lost_quorum=True)):
        checks.that(f"{course} is found", faults(course=course))
    fencing = Command("apply --allow-fencing")
    checks.that("an option excuses its harm", not faults(course=Course(fenced={"c"}), command=fencing))
    checks.that("and no other", faults(worse["ring"], command=fencing))
    checks.that("a refusal changes nothing", all(faults(with_a(**{part: 7}), REFUSED) for part in ("file", "key", "engine")))
    checks.that("a safe command is not refused", faults(said=REFUSED, command=Command("apply", safe=True)))
    checks.that("what was asked for is done", faults(command=Command("key rotate", new_key=True)))
    checks.that("a failure gives advice", faults(said={"result": "unfinished", "error": "why", "advice": []}))
    outage = replace(WELL, nodes={name: replace(node, services=frozenset()) for name, node in WELL.nodes.items()})
    admitted = {"result": "unfinished", "error": "web has stopped", "advice": ["motetctl apply"]}
    checks.that("admitting an outage does not excuse it", faults(outage, admitted))
    checks.that("a hindrance does", not faults(outage, admitted, command=Command("apply", hindered=True)))
    admitting = with_a(admits_watcher=True)
    checks.that("a revoked role ends everywhere", faults(admitting, command=Command("apply", admits_watcher=False), before=admitting))
    checks.that("no role comes or goes unasked", faults(admitting) and faults(before=admitting))
    checks.that("a node that cannot be fenced is not added", faults(command=Command("node add", unfenced=True)))
    start = Command("cluster start", comes=PAIR, broken=frozenset(["web"]))
    checks.that("a start names what has failed", faults(command=start) and not faults(said=admitted, command=start))
    checks.that("by its name", faults(said=admitted | {"error": "something"}, command=start))
    checks.that("and is not taken back", faults(with_a(quorate=False), admitted, command=start))
    for text in ("totem:\n  token: 1\n", "totem {\n  token: 1\n}\n"):
        given = with_watcher(text, "read")
        checks.that("a user comes and goes", "uid: watcher" in given and with_watcher(given, None) == text, given)
    edited = with_key("totem:\n  token: 1\nquorum:\n", "totem.interface.ttl", 2)
    checks.that("a list is made", edited == "totem:\n  token: 1\n  interface:\n    - linknumber: 0\n      ttl: 2\nquorum:\n", edited)
    checks.that("a key is replaced", with_key("totem {\n  token: 1\n}\n", "totem.token", 2) == "totem {\n  token: 2\n}\n")
    checks.end()


if __name__ == "__main__":
    main()
