"""From a seed to a history. Pure."""

from __future__ import annotations

import random
from dataclasses import replace

from harness.adapters import FAULTS
from history import BadAdapter, Both, Crash, Cut, File, Heal, History, Jitter, Kill, LoseLong, Pause, Reload, Spoil, Start, Stop

NODES_MAX = 7
STEPS_MIN = 9  # the episode that reaches this many is the last
EPISODES_MAX = 100  # some that are drawn do not fit the state of the cluster, and add no step
# Below token, between token and T, about T, and above.
PAUSES = (0.6, 1.4, 2.1, 2.2, 2.25, 2.3, 4.0)
# What a cluster is set up with, and the sizes for which that is usual.
SETUPS = (
    ("plain", (2, 3, 3, 4, 5)),
    ("plain", (5, 6, 6, 7, 7)),
    ("two_node", (2,)),
    ("wait_for_all", (3, 4)),
    ("auto_tie_breaker", (2, 4, 4, 6)),
    ("last_man_standing", (3, 4, 5)),
    ("votes", (2, 3, 4)),
    ("device", (2, 2, 3, 4)),
)


def draw(seed):
    rng = random.Random(seed)
    # In turn, so that a few seeds in a row have them all.
    setup, sizes = SETUPS[seed % len(SETUPS)]
    return _Author(rng, seed, _first_file(rng, setup, rng.choice(sizes))).write()


def _first_file(rng, setup, size):
    votes = {node: 1 for node in range(1, size + 1)}
    if setup == "votes":
        return File({**votes, rng.randint(1, size): rng.randint(2, 3)})
    if setup == "device":
        return File(votes, device="lms" if size % 2 else rng.choice(("ffsplit", "ffsplit", "lms")))
    if setup == "last_man_standing" and rng.random() < 0.6:  # as votequorum(5) advises
        return File(votes, frozenset({setup, "wait_for_all"}))
    if setup == "two_node" and rng.random() < 0.5:  # It adds nothing to a pair, but real files have it.
        return File(votes, frozenset({setup, "last_man_standing"}))
    return File(votes, frozenset({setup} - {"plain"}))


def _without_spare_machine(history):
    """Unless a file has come to list it."""
    highest = max(node for world in history.worlds() for file in world.on_disk.values() for node in file.votes)
    used = frozenset(range(1, highest + 1))
    steps = [replace(step, parts=tuple(part & used for part in step.parts)) if isinstance(step, Cut) else step for step in history.steps]
    return replace(history, machines=highest, steps=tuple(steps))


class _Author:
    """Strings episodes together, each of which fits the state that the earlier ones have left."""

    def __init__(self, rng, seed, file):
        self.rng, self.file = rng, file
        machines = min(len(file.votes) + 1, NODES_MAX)
        self.history = History(seed, machines, file, (), links=rng.choice((1, 1, 2)), versioned=rng.random() < 0.2)

    def write(self):
        listed = frozenset(self.file.votes)
        self.add(Start(listed - {self.one(listed)} if self.rng.random() < 0.15 else listed))
        episodes = {self.outage: 3, self.comeback: 4, self.crash: 1, self.cold_start: 1, self.pause: 4, self.cut: 3, self.bad_link: 3}
        episodes.update({self.long_packets: 3, self.reload: 2, self.rolling_restart: 2, self.missed_change: 2})
        episodes.update({self.jitter: 2, self.two_faults: 4})
        for _ in range(EPISODES_MAX):
            if len(self.history.steps) >= STEPS_MIN:
                break
            # A cluster without quorum has little to lose, so it is not left in that state for long.
            lame = self.file.surplus(self.running(), device=True) < 0 and self.rng.random() < 0.7
            (episode,) = self.rng.choices(list(episodes), list(episodes.values()))
            (self.comeback if lame or not self.running() else episode)()
        # The server of a quorum device is reached over the first link alone.
        if self.history.links == 2 and len(self.running()) > 1 and not self.file.device:
            self.add(BadAdapter(self.one(self.running()), self.one(FAULTS)))
        return _without_spare_machine(self.history)

    def add(self, *steps):
        self.history = replace(self.history, steps=self.history.steps + steps)

    def world(self):
        return self.history.worlds()[-1]

    def running(self):
        return self.world().running

    def one(self, nodes):
        return self.rng.choice(sorted(nodes))

    def some(self, nodes, most):
        return frozenset(self.rng.sample(sorted(nodes), self.rng.randint(1, most)))

    def outage(self):
        if len(self.running()) > 1:
            node = self.one(self.running())
            self.add(self.rng.choice((Stop(node), Kill(frozenset({node})), Kill(self.some(self.running(), len(self.running()) // 2)))))

    def comeback(self):
        """With the file that it has, if that lists it."""
        if down := set(self.file.votes) - self.running():
            node = self.one(down)
            self.add(Start(frozenset({node}), None if node in self.world().on_disk[node].votes else self.file))

    def crash(self):
        self.add(Crash(self.one(self.running())))

    def cold_start(self):
        nodes = self.running()
        self.add(Kill(nodes), Start(nodes - {self.one(nodes)} or nodes))

    def pause(self):
        nodes = self.running() if self.rng.random() < 0.3 else frozenset({self.one(self.running())})
        self.add(Pause(nodes, self.rng.choice(PAUSES)))

    def cut(self):
        if len(self.running()) < 2:
            return
        for _ in range(self.rng.choice((1, 1, 2))):
            side = self.some(self.running(), len(self.running()) // 2)
            blind = side if self.file.device and self.rng.random() < 0.5 else frozenset()
            self.add(Cut((side, frozenset(self.world().machines) - side), blind))
        self.rng.choice((self.nothing, self.nothing, self.nothing, self.outage, self.crash, self.reload))()
        self.add(Heal())

    def bad_link(self):
        if len(self.running()) < 2:
            return
        node = self.one(self.running())
        peers = self.rng.choice((self.running() - {node}, frozenset({self.one(self.running() - {node})})))
        links = (0, 1) if self.history.links == 2 and self.rng.random() < 0.2 else (0,)
        self.add(Spoil(node, peers, self.rng.choice((5, 20, 20, 40, 40, 100, 100)), links, both_ways=self.rng.random() < 0.6))
        self.rng.choice((self.nothing, self.nothing, self.outage, self.crash))()
        self.add(Heal())

    def jitter(self):
        if len(self.running()) > 1:
            self.add(Jitter(self.one(self.running()), self.rng.choice((30, 60))))

    def two_faults(self):
        if len(self.running()) < 3:
            return
        one, two, three = self.rng.sample(sorted(self.running()), 3)
        down = {node for node in set(self.file.votes) - self.running() if node in self.world().on_disk[node].votes}
        seconds = [Stop(three), Kill(frozenset({three})), *([Start(frozenset({self.one(down)}))] * 2 if down else [])]
        if self.rng.random() < 0.5:
            self.add(Both(Kill(frozenset({one})), self.rng.choice(seconds)))
        else:
            seconds.append(Spoil(three, frozenset({self.one(self.running() - {three})}), 100))
            self.add(Both(Spoil(one, frozenset({two}), self.rng.choice((20, 100))), self.rng.choice(seconds)), Heal())

    def long_packets(self):
        if len(self.running()) > 1:
            self.add(LoseLong(self.one(self.running()), self.rng.choice((0.7, 1.3))))

    def nothing(self):
        pass

    def reload(self):
        before = self.file
        self.change_file()
        if staying := self.running() & set(self.file.votes) & set(before.votes):
            self.add(Reload(self.one(staying), self.file))
        self.start_added(before)

    def rolling_restart(self):
        before = self.file
        self.change_file()
        nodes = sorted(self.running() & set(self.file.votes))
        self.rng.shuffle(nodes)
        for node in nodes:
            self.add(Stop(node), Start(frozenset({node}), self.file))
        self.start_added(before)

    def missed_change(self):
        """A node comes back with its old file, and then something happens to the others."""
        if len(self.running()) < 3:
            return
        away = self.one(self.running())
        self.add(Stop(away))
        self.reload()
        self.add(Start(frozenset({away})))
        if others := self.running() - {away}:
            node = self.rng.choice((max(others), self.one(others)))
            self.add(Stop(node), Start(frozenset({node})))

    def start_added(self, before):
        if added := frozenset(self.file.votes) - set(before.votes):
            self.add(Start(added, self.file))

    def change_file(self):
        """Only to files that both engines accept. A node that is removed is stopped first."""
        file, votes, options = self.file, dict(self.file.votes), set(self.file.options)
        spare = set(self.world().machines) - set(votes)
        changes = ["option"] + ["add"] * 2 * bool(spare) + ["remove"] * (len(votes) > 2)
        changes += ["votes"] * (not file.device and not options & {"last_man_standing", "two_node"})
        change = self.rng.choice(changes)
        if change == "option":
            tie = ["auto_tie_breaker"] if not file.device and not options & {"last_man_standing", "two_node"} else []
            options ^= {self.rng.choice(["wait_for_all", "wait_for_all", *tie])}
        elif change == "votes":
            node = self.one(votes)
            votes[node] = self.rng.choice([count for count in (1, 2, 3) if count != votes[node]])
        elif change == "add":
            votes[min(spare)] = 1
            options.discard("two_node")
        else:
            node = self.one(votes)
            del votes[node]
            if node in self.running():
                self.add(Stop(node))
            if list(votes.values()) == [1, 1] and not file.device and options <= {"wait_for_all"}:  # as pcs does
                options.add("two_node")
        self.file = File(dict(sorted(votes.items())), frozenset(options), file.device, file.edition + 1)
