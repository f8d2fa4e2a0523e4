#!/usr/bin/env python3
"""How replicas of libmotet-rsm come by their state, and what they say meanwhile: a founder with a new disk, donors with damaged
snapshots, backups of a replica that keeps replacing its files, and a recovery from one with all replicas started at once."""

import json
import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, wait_for
from harness.rsm import Replica

NODES = (1, 2, 3)
MEMBER, STRANGER = 54322, 54320
BACKUPS = 60


class Group:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.replicas: dict[int, Replica] = {}

    def directory(self, number: int) -> Path:
        return Path(self.cluster.file(f"replica{number}"))

    def start(self, number: int, *more: object) -> Replica:
        options = ["--nodes", len(NODES), "--directory", self.directory(number), "--log-bytes", 2000, "--timeout-ms", 800]
        self.replicas[number] = Replica(self.cluster.node(number), *options, *more)
        return self.replicas[number]

    def lose(self, number: int) -> None:
        self.replicas[number].kill()
        shutil.rmtree(self.directory(number))

    def wait_told(self, number: int, words: str) -> None:
        replica = self.replicas[number]
        wait_for(f"'{words}' on node {number}", lambda: replica.was_told(words), 30, replica.told)

    def whole(self) -> int:
        """Waits until all vote and have applied the same number of writes, which it returns."""

        def reached() -> bool:
            states = {replica.last() for replica in self.replicas.values()}
            voters = {replica.voters_heard() for replica in self.replicas.values()}
            return len(states) == 1 and states.pop()[0] == "primary" and voters == {len(NODES)}

        wait_for("a whole group", reached, 60, lambda: [(one.last(), one.told()[-1:]) for one in self.replicas.values()])
        return self.replicas[1].last()[1]

    def ctl(self, *words: object) -> tuple[int, list[dict[str, Any]], str]:
        done = self.cluster.node(1).ctl("--json", "rsm", *words, timeout=60)
        return done.returncode, json.loads(done.stdout)["directories"] if done.stdout else [], done.stderr


def grows(group: Group) -> int:
    group.start(2)
    group.wait_told(2, "none runs on nodes 1, 3")
    group.start(3)
    group.wait_told(2, "none runs on node 1")
    founder = group.start(1, "--nodes", 1, "--voters", 3, "--clients", 4, "--pause-us", 2000)
    wait_for("writes", lambda: founder.last()[1] > 100, 60, founder.told)
    founder.signal(signal.SIGUSR1)
    return group.whole()


def founder_is_wiped(group: Group, writes: int) -> None:
    group.lose(1)
    for number in (2, 3):
        group.replicas[number].signal(signal.SIGSTOP)
    group.start(1, "--nodes", 1, "--voters", 3)
    group.wait_told(1, "does not answer, as that may have one")
    for number in (2, 3):
        group.replicas[number].signal(signal.SIGCONT)
    checks.that("a founder with a new disk takes the state", group.whole() >= writes)
    _, shown, _ = group.ctl("show", *map(group.directory, NODES))
    checks.that("and all directories show one origin", len(shown) == 3 and len({one["origin"] for one in shown}) == 1, shown)


def damage_snapshot(directory: Path) -> None:
    """In place, as the replica has the file open."""
    with open(directory / "snapshot", "r+b") as file:
        file.seek(515)
        file.write(b"rust")


def donors_are_damaged(group: Group, writes: int) -> None:
    damage_snapshot(group.directory(3))
    status, shown, said = group.ctl("show", group.directory(3))
    checks.that("motetctl shows the damage", status == 1 and shown[0]["condition"] == "damaged" and "damaged" in said, (shown, said))
    status, _, said = group.ctl("backup", group.directory(3), group.cluster.file("refused"))
    checks.that("and takes no backup of it", status == 1 and not os.path.exists(group.cluster.file("refused")), said)
    # A donor saves anew if its snapshot is too old for the newcomer. That one is recent enough for the next.
    for _ in range(5):
        group.lose(3)
        for number in (1, 2):
            damage_snapshot(group.directory(number))
        newcomer = group.start(3)
        checks.that("a newcomer gets a sound snapshot", group.whole() >= writes)
        if newcomer.was_told("has failed its check"):
            break
    checks.that("and was told of the damaged one", newcomer.was_told("has failed its check"), newcomer.told())
    checks.that("as was its donor", any(group.replicas[number].was_told("snapshot was damaged") for number in (1, 2)))


def backs_up(group: Group) -> tuple[Path, int]:
    """The last backup, and how many writes it has at least."""
    group.replicas[3].kill()
    writer = group.start(3, "--clients", 8)
    before = group.replicas[1].last()[1]
    wait_for("writes", lambda: writer.last()[1] > before + 100, 60, writer.told)
    writes, faults, indexes = 0, [], []
    for number in range(BACKUPS):
        writes = writer.last()[1]
        _, [live], _ = group.ctl("show", group.directory(3))
        status, shown, said = group.ctl("backup", group.directory(3), group.cluster.file(f"backup{number}"))
        if status != 0 or live["condition"] != "sound" or not live["in_use"] or shown[0]["index"] < writes or shown[0]["in_use"]:
            faults.append((live, shown, said))
        indexes += [one["index"] for one in shown]
    checks.that(f"{BACKUPS} backups of a replica under load are sound", not faults, faults[:3])
    checks.in_time("and it has gone on meanwhile", len(set(indexes)) > BACKUPS / 4, indexes)
    return Path(group.cluster.file(f"backup{BACKUPS - 1}")), writes


def recovers(group: Group, backup: Path, writes: int) -> None:
    for number in NODES:
        group.lose(number)
    shutil.copytree(backup, group.directory(1))
    (group.directory(1) / "recover").touch()
    for number in reversed(NODES):
        group.start(number)
    checks.that("all start at once, and go on from the backup", group.whole() >= writes)


def refusals(group: Group) -> None:
    as_member: dict[str, Any] = {"user": MEMBER, "group": MEMBER, "extra_groups": []}
    if os.geteuid() != 0 or subprocess.run(["test", "-x", binary("tests/bench/rsmload")], check=False, **as_member).returncode != 0:
        print("skip - as an ordinary user: the build tree is not readable, or the test is not root's")
        return
    for user, words in ((MEMBER, 'may not join the group "rsmload"'), (STRANGER, "list it under uidgid")):
        group.replicas[1] = Replica(group.cluster.node(1), user=user, group=user, extra_groups=[])
        group.wait_told(1, words)
        checks.that(f"user {user} is told: {words}", words in group.replicas[1].told()[-1], group.replicas[1].told())
        group.replicas[1].kill()


def names_a_stranger(cluster: Cluster) -> None:
    stranger = Replica(cluster.node(3), "--nodes", 2)
    wait_for("its reason", lambda: stranger.was_told("not in `nodes`"), 30, stranger.told)
    done = cluster.node(3).ctl("rsm", "found", "rsmload")
    checks.that("a node that is not listed cannot be named", done.returncode == 1 and "does not list" in done.stderr, done)
    stranger.kill()


def exceptions(cluster: Cluster) -> None:
    for callback in ("apply", "save", "restore", "done", "status"):
        said = cluster.node(1).run("rsm_throws", callback, cluster.file(f"throws-in-{callback}")).stdout
        stopped = f"CS_ERR_FAILED_OPERATION: a callback has thrown an exception: {callback}\n"
        checks.that(f"an exception from {callback} reaches the caller, and stops the replica", said == f"caught\n{stopped}", said)
    said = cluster.node(1).run("rsm_throws", "apply", cluster.file("lacks-memory"), "memory").stdout
    checks.that("so does a lack of memory in one", said == "caught\nCS_ERR_FAILED_OPERATION: out of memory\n", said)


checks = Checks()
with Cluster(len(NODES), extra=f"uidgid:\n  - {{uid: {MEMBER}, role: member, cpg_groups: another}}\n") as nodes:
    replicas = Group(nodes)
    refusals(replicas)
    exceptions(nodes)
    names_a_stranger(nodes)
    written = grows(replicas)
    founder_is_wiped(replicas, written)
    donors_are_damaged(replicas, written)
    recovers(replicas, *backs_up(replicas))
checks.end()
