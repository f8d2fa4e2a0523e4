#!/usr/bin/env python3
"""The parts of make check-parity that start no node: what is drawn, and how made-up runs are judged. Each rule is shown a case that it
has to allow and one close by that it must not. docs/reference/quorum.md lists the same rules."""

from __future__ import annotations

import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
from draw import SETUPS, draw
from harness import TOP, Checks
from harness.reasons import REASONS
from harness.witness import Word
from history import T, Both, Crash, Cut, File, Heal, History, Kill, LoseLong, Pause, Reload, Spoil, Start, Step, Stop
from listed import RULES, STOPPED
from order import breaches
from seen import Run, Scene, View, view
from verdicts import BETTER, EQUAL, LISTED, ONCE, STALLED, UNLISTED, Verdict, confirm, judge

checks = Checks()
shown = set()  # the rules that have allowed a case


def nodes(digits):
    return frozenset(map(int, digits))


def file(digits, *options, **more):
    return File({int(digit): 1 for digit in digits}, frozenset(options), **more)


def history(first, *steps, links=1, versioned=False):
    return History(0, 5, first, (Start(frozenset(first.votes)), *steps), links, versioned)


def rings(text, on=None, **more):
    """The views of rings such as "12+ 3-", of which + has quorum. `more` changes those of the nodes `on`, or all."""
    views = {}
    for ring in text.split():
        members = nodes(ring[:-1])
        for node in members:
            changes = more if on is None or node in nodes(on) else {}
            views[node] = View(**{"quorate": ring[-1] == "+", "members": members, "heard": members, **changes})
    return views


def expect(name, wanted, story, corosync, motet, earlier=None, stalls=()):
    """The verdict on the last step is `wanted`, a word or a rule. Before it both had the rings `earlier`, by default one of all."""
    before = rings(earlier or "".join(map(str, story.file.votes)) + "+")

    def run(last):
        views = rings(last) if isinstance(last, str) else last
        return Run([Scene(before)] * (len(story.steps) - 1) + [Scene(views, stalls=list(stalls))])

    verdict = judge(story, run(corosync), run(motet))[-1]
    shown.update(verdict.details if verdict.word == LISTED else ())
    checks.that(f"{wanted}: {name}", verdict == Verdict(LISTED, (wanted,)) if wanted in RULES else verdict.word == wanted, verdict)


def drawing():
    histories = [draw(seed) for seed in range(1, 301)]
    checks.that("a seed draws the same history again", histories[:20] == [draw(seed) for seed in range(1, 21)])
    usual = histories[:40]
    missing = set(Step.__subclasses__()) - {type(step) for story in usual for step in story.steps}
    checks.that("the first 40 histories have every kind of step", not missing, missing)
    traits = {trait for story in usual for trait in (*story.file.options, story.file.device, len(story.file.votes))}
    missing = ({name for name, _ in SETUPS} - {"plain", "votes", "device"} | {"ffsplit", "lms", 2, 3, 4, 5, 6, 7}) - traits
    checks.that("and every option and size", not missing, missing)
    mixed = [story for story in usual if any(len({file.edition for file in world.loaded.values()}) > 1 for world in story.worlds())]
    checks.that("in a quarter of them nodes run with different files", len(mixed) >= 10, len(mixed))
    files = [file for story in histories for world in story.worlds() for file in world.on_disk.values()]
    refused = [
        file
        for file in files
        if ("two_node" in file.options and len(file.votes) != 2)
        or (file.device and file.options - {"wait_for_all"})
        or ("last_man_standing" in file.options and set(file.votes.values()) != {1})
    ]
    checks.that("no file is drawn that an engine refuses", not refused, refused[:1])
    checks.that("no history has more than seven machines or 25 steps", all(h.machines <= 7 and len(h.steps) <= 25 for h in histories))


def worlds():
    new = file("1234", edition=2)
    story = history(file("123"), Cut((nodes("12"), nodes("3"))), Reload(1, new), Heal(), Crash(3), Start(nodes("4"), new))
    _, _, cut, reloaded, healed, _, grown = story.worlds()
    editions = {node: file.edition for node, file in reloaded.loaded.items()}
    checks.that("a node that is cut off misses a reload", editions == {1: 2, 2: 2, 3: 1}, editions)
    checks.that("it meets the new file only after the cut", new not in reloaded.met[3] and new in healed.met[3])
    checks.that("a cut has foreseeable rings, and lists that differ have none", cut.is_plain() and not grown.is_plain())


def views():
    words = [Word(1, 1.0, False, 4, (1,)), Word(1, 2.0, True, 8, (1, 2)), Word(1, 6.0, False, 12, (1,)), Word(1, 7.5, True, 16, (1, 2))]
    seen = view(words, 5.0, 9.0, {1})
    checks.that("a view tells what was lost in between", seen == View(True, nodes("12"), nodes("1"), 1.5, nodes("2")), seen)
    seen = view(words, 8.0, 9.0, {1, 2})
    checks.that("and nothing of earlier steps", seen == View(True, nodes("12"), nodes("12")), seen)


def comparing():
    long = history(file("123"), LoseLong(3, 1.0))
    expect("the same views", EQUAL, long, "123+", "123+")
    expect("quorum that Corosync lacks", BETTER, long, "123-", "123+")
    expect("no quorum", UNLISTED, long, "123+", "123-")
    expect("the same after a stall", STALLED, long, "123+", "123-", stalls=["was not scheduled"])
    expect("a node that has ended", UNLISTED, history(file("123"), Cut((nodes("12"), nodes("3")))), "12+ 3-", "12+")
    expect("a pair that splits", UNLISTED, history(file("12", "two_node"), LoseLong(2, 1.0)), "12+", "1+ 2+")
    expect("messages that do not pass", UNLISTED, long, "123+", rings("123+", on="3", heard=nodes("")))
    expect("quorum lost in between", UNLISTED, long, "123+", rings("123+", on="3", lapse=0.01))
    expect("a member lost in between", UNLISTED, long, "123+", rings("123+", on="12", left=nodes("3")))
    expect("a restarted member lost in between", EQUAL, history(file("123"), Crash(3)), "123+", rings("123+", on="12", left=nodes("3")))
    for seconds, wanted in ((1.4, UNLISTED), (2.2, EQUAL)):
        story = history(file("123"), Pause(nodes("3"), seconds))
        expect(f"a member lost in its pause of {seconds} s", wanted, story, "123+", rings("123+", on="12", left=nodes("3")))
    for seconds, wanted in ((T + 0.4, EQUAL), (1.5 * T, UNLISTED)):
        story = history(file("123"), Kill(nodes("3")))
        expect(f"a death that takes {seconds:.1f} s", wanted, story, rings("12+", stood=T), rings("12+", stood=seconds))
    against, stalled = Verdict(UNLISTED), Verdict(STALLED)
    words = [confirm(*plays).word for plays in ((against, against), (against, Verdict(EQUAL)), (against, stalled), (stalled, against))]
    checks.that("a difference counts only if it comes twice without a stall", words == [UNLISTED, ONCE, STALLED, STALLED], words)
    breach = Verdict(UNLISTED, breaks_order=True)
    words = [confirm(*plays).word for plays in ((breach, Verdict(EQUAL)), (stalled, breach))]
    checks.that("a breach of Order counts at once", words == [UNLISTED, UNLISTED], words)


def rules():
    pause = history(file("123"), Pause(nodes("3"), 2.2))
    expect("a moment without quorum after a pause of T", "leases-ended", pause, "123+", rings("123+", on="3", lapse=0.3))
    paused_pair = history(file("12", "two_node"), Pause(nodes("2"), 2.2))
    expect("the same under two_node", UNLISTED, paused_pair, "12+", rings("12+", on="2", lapse=0.3))
    expect("a long time", UNLISTED, pause, "123+", rings("123+", on="3", lapse=6.0))
    expect("a moment on a node that needs no lease from it", UNLISTED, pause, "123+", rings("123+", on="1", lapse=0.3))
    expect("a moment after a short pause", UNLISTED, history(file("123"), Pause(nodes("3"), 1.4)), "123+", rings("123+", on="3", lapse=0.3))

    lossy = Spoil(3, nodes("12"), 40)
    expect("a lossy node is put out", "bad-link", history(file("123"), lossy), "123+", "12+ 3-")
    expect("though its second link is good", UNLISTED, history(file("123"), lossy, links=2), "123+", "12+ 3-")
    expect("for light loss", UNLISTED, history(file("123"), Spoil(3, nodes("12"), 5)), "123+", "12+ 3-")
    expect("though the others need it", UNLISTED, history(file("1234"), Stop(4), lossy), "123+", "12- 3-", earlier="123+")
    halves = history(file("1234", "auto_tie_breaker"), Cut((nodes("12"), nodes("34"))))
    expect("the wrong half wins after a cut", UNLISTED, halves, "12+ 34-", "12- 34+")

    grown = file("1234", edition=2)
    stale = history(file("123"), Stop(3), Reload(1, grown), Start(nodes("4"), grown), Start(nodes("3")))
    expect("a node that does not list a member stays out", "bad-link", stale, "1234+", "124+ 3-", earlier="124+")
    expect("and nobody has quorum", UNLISTED, stale, "1234+", "123- 4-", earlier="124+")
    back = history(file("1234"), Stop(3), Reload(1, grown), Start(nodes("3")), versioned=True)
    expect("a node with an old version stops", STOPPED, back, "1234+", "124+", earlier="124+")
    expect("without versions", UNLISTED, history(file("1234"), *back.steps[1:]), "1234+", "124+", earlier="124+")
    dead, moment = Spoil(3, nodes("4"), 100), rings("123+", on="12", lapse=0.1)
    needed = history(file("1234"), dead, Stop(4))
    expect("a node that was put out is needed again", "leases-ended", needed, "123+", moment, earlier="124+ 3-")
    expect("a node that never was", UNLISTED, needed, "123+", moment)
    sound = history(file("1234"), Stop(4))
    expect("a node that was out without a fault", UNLISTED, sound, "123+", moment, earlier="124+ 3-")
    moved = history(file("1234"), Cut((nodes("124"), nodes("3"))), Cut((nodes("123"), nodes("4"))))
    expect("a partition gives back one node and takes a needed one", "leases-ended", moved, "123+ 4-", moment | rings("4-"), "124+ 3-")
    swapped = history(file("1234"), Stop(3), Both(Kill(nodes("4")), Start(nodes("3"))))
    expect("a node starts while a needed one dies", "leases-ended", swapped, "123+", moment, earlier="124+")

    tie = history(file("1234", "auto_tie_breaker"), Kill(nodes("234")), Start(nodes("2")))
    expect("half of the votes come together", "tie-lost", tie, "12+", "12-", earlier="1-")
    expect("half of the votes stay together", UNLISTED, halves, "12+ 34-", "12- 34-")
    odd = file("123", "auto_tie_breaker", "wait_for_all")
    expect("one node of three", "too-few-votes", history(odd, Kill(nodes("23"))), "1+", "1-")
    expect("two nodes of three", UNLISTED, history(odd, Kill(nodes("3"))), "12+", "12-")

    standing = file("123", "last_man_standing")
    expect("two of three start", "waits-for-all", history(standing, Kill(nodes("123")), Start(nodes("12"))), "12+", "12-")
    expect("two of three remain", UNLISTED, history(standing, Stop(3)), "12+", "12-")
    expect("one of the last two restarts", "waits-for-all", history(standing, Stop(3), Crash(2)), "12+", "12-", earlier="12+")
    five = history(file("12345", "last_man_standing"), Stop(5), Stop(4), Crash(2))
    expect("one of the last three restarts", UNLISTED, five, "123+", "123-", earlier="123+")

    def restarted_with(new):
        return history(file("123"), Stop(3), Stop(2), Start(nodes("2"), new))

    large = file("12345", edition=2)
    expect("the absent nodes are a quorum by one file", "other-file", restarted_with(large), "12+", "12-", earlier="1-")
    expect("such a ring stands still", UNLISTED, restarted_with(large), "12+", rings("12-", heard=nodes("")), earlier="1-")
    comes = history(file("123"), Stop(3), Start(nodes("3"), file("1234567", edition=2)))
    expect("a side at work loses quorum to such a file", UNLISTED, comes, "123+", "123-", earlier="12+")
    expect("a quorum by both files", UNLISTED, restarted_with(file("12", edition=2)), "12+", "12-", earlier="1-")
    new = file("12", edition=2)
    for between, wanted in (((Start(nodes("2"), new), Stop(1)), "other-file"), ((Stop(1), Start(nodes("2"), new)), UNLISTED)):
        rolled = history(file("12345"), Kill(nodes("1345")), Start(nodes("1"), new), Stop(2), *between, Start(nodes("1")))
        expect(f"{between[0]} first, after the last holder of a file has gone", wanted, rolled, "12+", "12-", earlier="2-")
    waiting = file("123", "wait_for_all", edition=2)
    for first, wanted in ((file("12", "two_node"), "other-file"), (file("123"), UNLISTED)):
        returns = history(first, Stop(3), Stop(2), Start(nodes("2"), waiting), Stop(1), Start(nodes("1"), waiting))
        expect(f"wait_for_all after a ring with {first}", wanted, returns, rings("12-") | {2: rings("12+")[2]}, "12-", earlier="2-")
    stale = history(file("123", device="ffsplit"), Stop(1), Start(nodes("1"), file("12", device="ffsplit", edition=2)), Stop(3))
    expect("a tie while the device's server sees two lists", "other-file", stale, "12+", {**rings("12+"), 2: rings("12-")[2]})
    arbitrated = file("1234", device="ffsplit")
    for gone, wanted in (("234", "no-arbiter-vote"), ("34", UNLISTED)):
        old = [{1: View(quorate, nodes("1234"), nodes(""))} for quorate in (True, False)]
        expect(f"both show the old ring without {gone}", wanted, history(arbitrated, Kill(nodes(gone))), *old)
    checks.that("every rule was shown a case", shown == set(RULES), set(RULES) - shown)

    listed = re.findall(r"^### (\S+)\n\nThis is a reason", pathlib.Path(TOP, "docs/troubleshooting/health.md").read_text(), re.M)
    checks.that("the manual explains the product's reasons, and no other", set(listed) == set(REASONS), listed)
    page = pathlib.Path(TOP, "docs/reference/quorum.md").read_text()
    stricter = re.findall(r"^- `([\w-]+)`", page.partition("\n### Where Corosync may have quorum\n")[2].partition("\n## ")[0], re.M)
    checks.that("and names those of the rules, and no other", set(stricter) == set(RULES) - {STOPPED} <= set(REASONS), stricter)


def order():
    def found(first, *steps, until=9.0):
        """Node 3 reads "quorate" up to `until`, and node 1 from second 5 on, without node 3."""
        words = [Word(3, 1.0, True, 4, (1, 2, 3), still=until), Word(1, 5.0, True, 8, (1, 2), still=9.0)]
        story = history(first, *steps)
        return breaches(story, Run([Scene({}, begin=2.0, acted=8.8, end=9.0)] * len(story.steps), words), len(steps))

    cut, plain, new = Cut((nodes("12"), nodes("3"))), file("123"), file("123", "wait_for_all", edition=2)
    checks.that("Order: a node that is quorate beside a ring without it is found", found(plain, cut))
    checks.that("not if it knew first", not found(plain, cut, until=4.9))
    checks.that("nor while it stands still", not found(plain, Pause(nodes("3"), 4.0)))
    checks.that("nor if it has missed a change", not found(plain, cut, Reload(1, new), LoseLong(1, 1.0)))
    checks.that("but if it has met the new file since", found(plain, cut, Reload(1, new), Heal(), cut))


for part in (drawing, worlds, views, comparing, rules, order):
    part()
checks.end()
