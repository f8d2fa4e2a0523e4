"""What can happen to a cluster, and the state of machines, files and network that follows from it whichever engine runs. Pure."""

from __future__ import annotations

import itertools
from dataclasses import dataclass, field, replace

from harness.losses import ARBITER, Loss

TOKEN = 1.0  # seconds
T = 2.2  # token + consensus
IDLE_T = T - TOKEN / 5  # on an idle ring a node may have been silent for a fifth of token before its fault begins
LAST_MAN_WINDOW = 1.0
DEVICE_TIMEOUT, DEVICE_SYNC_TIMEOUT = 2.0, 5.0
LONG_BYTES = 700  # more than a token, a join message or a heartbeat has


def names(nodes):
    return "{" + " ".join(map(str, sorted(nodes))) + "}"


@dataclass(frozen=True)
class File:
    """What matters to quorum in a corosync.conf."""

    votes: dict[int, int]  # of each node in the list
    options: frozenset[str] = frozenset()  # the keys of the section `quorum` that are 1
    device: str = ""  # the algorithm of the quorum device
    edition: int = 1  # counts the changes

    def __str__(self):
        votes = [f"votes {' '.join(map(str, self.votes.values()))}"] if set(self.votes.values()) != {1} else []
        device = [f"device {self.device}"] if self.device else []
        return f"file {self.edition} ({', '.join([f'nodes {names(self.votes)}', *votes, *sorted(self.options), *device])})"

    def device_votes(self):
        return {"": 0, "ffsplit": 1, "lms": len(self.votes) - 1}[self.device]

    def surplus(self, nodes, device=False):
        """The votes of these nodes less all others: above 0 for a majority, 0 for a tie."""
        present = sum(self.votes.get(node, 0) for node in nodes) + (self.device_votes() if device else 0)
        return 2 * present - sum(self.votes.values()) - self.device_votes()


@dataclass(frozen=True)
class World:
    """A node counts as running from its start to its stop, even if it has ended by itself."""

    machines: tuple[int, ...]
    links: int
    on_disk: dict[int, File]
    started_with: dict[int, File] = field(default_factory=dict)  # of the nodes that run; some options change only at a start
    loaded: dict[int, File] = field(default_factory=dict)  # of the same, after reloads
    met: dict[int, tuple[File, ...]] = field(default_factory=dict)  # the files of others that each could hear since its start
    told: dict[int, tuple[File, ...]] = field(default_factory=dict)  # these, and those that the others had been told of
    losses: tuple[Loss, ...] = ()

    @property
    def running(self):
        return frozenset(self.loaded)

    def lost(self, a, b, link):
        """The share of round trips."""
        passing = 1.0
        for loss in self.losses:
            if {loss.sender, loss.receiver} == {a, b} and loss.link == link:
                passing *= 1 - loss.percent / 100
        return 1 - passing

    def least_lost(self, a, b):
        return min(self.lost(a, b, link) for link in range(self.links))

    def reaches(self, sender, receiver):
        """With any packet at all."""
        return any(Loss(sender, receiver, link=link) not in self.losses for link in range(self.links))

    def list_each_other(self, a, b):
        return a in self.loaded[b].votes and b in self.loaded[a].votes

    def can_meet(self, a, b):
        return a == b or (self.least_lost(a, b) < 1 and self.list_each_other(a, b))

    def around(self, node):
        """The running nodes that it can meet, itself among them."""
        return frozenset(other for other in self.running if self.can_meet(node, other))

    def is_plain(self):
        """Whether the running nodes fall into parts with perfect links inside and none between them, so that the rings are foreseeable."""
        pairs = [pair for pair in itertools.combinations(self.running, 2) if self.can_meet(*pair)]
        return all(self.around(a) == self.around(b) and not any(0 < self.lost(a, b, k) < 1 for k in range(self.links)) for a, b in pairs)

    def own_files(self, node):
        return (self.started_with[node], self.loaded[node])

    def after(self, step):
        world = step.change(self)
        met, told = {}, {}
        for node in world.running:
            files = [*world.met.get(node, ()), *(world.loaded[other] for other in world.around(node) - {node})]
            met[node] = tuple({file.edition: file for file in files}.values())
            files += [file for other in world.around(node) for file in world.told.get(other, ())]
            told[node] = tuple({file.edition: file for file in files}.values())
        return replace(world, met=met, told=told)

    def without(self, nodes):
        def rest(table):
            return {node: value for node, value in table.items() if node not in nodes}

        return replace(self, started_with=rest(self.started_with), loaded=rest(self.loaded), met=rest(self.met), told=rest(self.told))


class Step:
    """One event. Each makes sense in every world, so that steps can be left out of a history to shorten it."""

    def change(self, world):
        return world

    def restarts(self):
        """The nodes whose clients begin anew."""
        return frozenset()

    def has(self, *kinds):
        return isinstance(self, kinds)


@dataclass(frozen=True)
class Start(Step):
    nodes: frozenset[int]
    file: File | None = None  # is copied there first

    def __str__(self):
        return f"start {names(self.nodes)}" + (f" with {self.file}" if self.file else "")

    def change(self, world):
        on_disk = {**world.on_disk, **{node: self.file for node in self.nodes if self.file}}
        new = {node: on_disk[node] for node in self.nodes - world.running if node in on_disk[node].votes}
        return replace(world, on_disk=on_disk, started_with={**world.started_with, **new}, loaded={**world.loaded, **new})

    def restarts(self):
        return self.nodes


@dataclass(frozen=True)
class Stop(Step):
    node: int

    def __str__(self):
        return f"stop {self.node}"

    def change(self, world):
        return world.without({self.node})


@dataclass(frozen=True)
class Kill(Step):
    nodes: frozenset[int]

    def __str__(self):
        return f"kill {names(self.nodes)}"

    def change(self, world):
        return world.without(self.nodes)


@dataclass(frozen=True)
class Crash(Step):
    """The engine is killed, and is back before the others have given it up."""

    node: int

    def __str__(self):
        return f"kill {self.node} and start it at once"

    def change(self, world):
        return Start(self.restarts()).change(world.without({self.node}))

    def restarts(self):
        return frozenset({self.node})


@dataclass(frozen=True)
class Pause(Step):
    """Whole machines stand still while their clocks go on."""

    nodes: frozenset[int]
    seconds: float

    def __str__(self):
        return f"pause {names(self.nodes)} for {self.seconds} s"


@dataclass(frozen=True)
class Cut(Step):
    """Takes the place of all earlier faults of the network."""

    parts: tuple[frozenset[int], ...]
    without_arbiter: frozenset[int] = frozenset()

    def __str__(self):
        blind = f", {names(self.without_arbiter)} also from the arbiter" if self.without_arbiter else ""
        return f"cut {' | '.join(map(names, self.parts))}{blind}"

    def change(self, world):
        pairs = [pair for one, other in itertools.permutations(self.parts, 2) for pair in itertools.product(sorted(one), sorted(other))]
        losses = [Loss(a, b, link=link) for a, b in pairs for link in range(world.links)]
        losses += [loss for node in sorted(self.without_arbiter) for loss in (Loss(node, ARBITER), Loss(ARBITER, node))]
        return replace(world, losses=tuple(losses))


@dataclass(frozen=True)
class Spoil(Step):
    """Links between one node and some others lose packets from now on."""

    node: int
    peers: frozenset[int]
    percent: int
    links: tuple[int, ...] = (0,)
    both_ways: bool = True

    def __str__(self):
        way = f"between {self.node} and {names(self.peers)}" if self.both_ways else f"from {names(self.peers)} to {self.node}"
        return f"lose {self.percent} % {way} on links {names(self.links)}"

    def change(self, world):
        pairs = [(peer, self.node) for peer in sorted(self.peers)] + [(self.node, peer) for peer in sorted(self.peers) if self.both_ways]
        return replace(world, losses=world.losses + tuple(Loss(a, b, self.percent, link) for a, b in pairs for link in self.links))


@dataclass(frozen=True)
class LoseLong(Step):
    """For a while a node gets no long packets."""

    node: int
    seconds: float

    def __str__(self):
        return f"lose long packets to {self.node} for {self.seconds} s"

    def losses(self, world):
        peers = [peer for peer in world.machines if peer != self.node]
        return tuple(Loss(peer, self.node, link=link, longer_than=LONG_BYTES) for peer in peers for link in range(world.links))


@dataclass(frozen=True)
class Jitter(Step):
    """For a while the packets of a node overtake each other on its first link."""

    node: int
    ms: int

    def __str__(self):
        return f"delay the packets of {self.node} by up to {self.ms} ms"


@dataclass(frozen=True)
class BadAdapter(Step):
    """For a while the first of a node's two adapters has one of the faults of harness.adapters."""

    node: int
    fault: str

    def __str__(self):
        return f"the first adapter of {self.node} {self.fault}"


@dataclass(frozen=True)
class Both(Step):
    """Two events, without a wait in between."""

    first: Step
    second: Step

    def __str__(self):
        return f"{self.first}, and {self.second}"

    def change(self, world):
        return self.second.change(self.first.change(world))

    def restarts(self):
        return self.first.restarts() | self.second.restarts()

    def has(self, *kinds):
        return self.first.has(*kinds) or self.second.has(*kinds)


@dataclass(frozen=True)
class Heal(Step):
    def __str__(self):
        return "heal the network"

    def change(self, world):
        return replace(world, losses=())


@dataclass(frozen=True)
class Reload(Step):
    """The file is copied to a node and to those that it can meet, and that node is asked to reload. All others miss the change."""

    node: int
    file: File

    def __str__(self):
        return f"reload at {self.node} with {self.file}"

    def reached(self, world):
        return world.around(self.node) & set(self.file.votes) if self.node in world.running else frozenset()

    def change(self, world):
        new = {node: self.file for node in self.reached(world)}
        return replace(world, on_disk={**world.on_disk, **new}, loaded={**world.loaded, **new})


@dataclass(frozen=True)
class History:
    seed: int
    machines: int  # some may be added to the file only later
    file: File
    steps: tuple[Step, ...]
    links: int = 1
    versioned: bool = False  # the files have their edition as totem.config_version

    def __str__(self):
        traits = [str(self.file), *(["two links"] if self.links == 2 else []), *(["config_version"] if self.versioned else [])]
        return f"seed {self.seed}: {', '.join(traits)}"

    def worlds(self):
        """Before the first step, and after each."""
        machines = tuple(range(1, self.machines + 1))
        first = World(machines, self.links, {node: self.file for node in machines})
        return list(itertools.accumulate(self.steps, World.after, initial=first))

    def only(self, indices):
        return replace(self, steps=tuple(step for index, step in enumerate(self.steps) if index in indices))
