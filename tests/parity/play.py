"""Plays a history on one engine, with real processes in namespaces. It judges nothing."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
import time

from harness import Cluster, jitter, stalls, tree
from harness.adapters import set_fault
from harness.cluster import crashes
from harness.losses import KNET_PORT, UDPS_PORT, close_ports, lose, single_packets
from harness.namespaces import address
from harness.processes import signal_all
from harness.qdevice import start_arbiter, start_device
from harness.witness import Witness
from history import DEVICE_SYNC_TIMEOUT, DEVICE_TIMEOUT, IDLE_T, LAST_MAN_WINDOW, LONG_BYTES, TOKEN, T
from history import BadAdapter, Both, Crash, Cut, Heal, Jitter, Kill, LoseLong, Pause, Reload, Spoil, Start, Stop
from seen import Run, Scene, view

CFGTOOL = "/usr/sbin/corosync-cfgtool"  # the distribution's, which on Motet's nodes loads Motet's library
PROBE_BYTES = LONG_BYTES + 300
LOOK_SECONDS = 0.15
QUIET_SECONDS = 0.8  # without a notification, before a step counts as settled
START_SECONDS = 20
# knet with udps beside it, where one node gets nothing at this port.
CLOSED = {"knet-closed": KNET_PORT, "udps-closed": UDPS_PORT}


def config_text(history, file, transport):
    def section(name, *lines):
        return [f"{name} {{", *(f"  {line}" for line in lines), "}"]

    totem = ["version: 2", "cluster_name: parity", f"token: {TOKEN * 1000:.0f}", "token_coefficient: 0"]
    totem += ["transport: udps"] if transport == "udps" else ["transport: knet", "crypto_cipher: aes256", "crypto_hash: sha256"]
    totem += ["transport_next: udps"] if transport == "both" else []
    totem += [f"config_version: {file.edition}"] if history.versioned else []
    nodes = []
    for node, votes in file.votes.items():
        addresses = [f"ring{link}_addr: {address(node, link)}" for link in range(history.links)]
        nodes += section("node", f"nodeid: {node}", f"name: n{node}", f"quorum_votes: {votes}", *addresses)
    quorum = ["provider: corosync_votequorum", *(f"{option}: 1" for option in sorted(file.options))]
    quorum += [f"last_man_standing_window: {LAST_MAN_WINDOW * 1000:.0f}"] if "last_man_standing" in file.options else []
    if file.device:
        times = [f"timeout: {DEVICE_TIMEOUT * 1000:.0f}", f"sync_timeout: {DEVICE_SYNC_TIMEOUT * 1000:.0f}"]
        net = section("net", "host: 10.77.0.200", "tls: off", f"algorithm: {file.device}", "tie_breaker: lowest", "connect_timeout: 1000")
        quorum += section("device", "model: net", *(["votes: 1"] if file.device == "ffsplit" else []), *times, *net)
    lines = section("totem", *totem) + section("nodelist", *nodes) + section("quorum", *quorum)
    lines += section("logging", "to_stderr: yes", "to_syslog: no", "timestamp: hires")
    # A ring that spins with real-time priority would stall all the others on the machine.
    lines += section("system", "sched_rr: no", "move_to_root_cgroup: no")
    return "\n".join(lines) + "\n"


def play(history, kind, transport):
    """`kind` is a letter of Cluster."""
    closed = CLOSED.get(transport)
    with Cluster(kind * history.machines, "both" if closed else transport, links=history.links, start=False) as cluster:
        if closed:
            close_ports(cluster, [(history.seed % history.machines + 1, closed)], history.links)
        return _Player(cluster, history).play()


class _Player:
    def __init__(self, cluster, history):
        self.cluster, self.history = cluster, history
        self.witnesses, self.devices = {}, {}  # of the nodes that run
        self.all_witnesses = []
        self.log_lengths = {node.number: 0 for node in cluster.nodes}
        self.scene = Scene({})

    def play(self):
        single_packets(self.cluster, self.history.links)
        if self.history.file.device:
            start_arbiter(self.cluster)
        worlds, scenes = self.history.worlds(), []
        for step, before, after in zip(self.history.steps, worlds, worlds[1:]):
            self.scene = Scene({}, begin=scenes[-1].end if scenes else time.monotonic())
            self.act(step, before, after)
            self.scene.acted = time.monotonic()
            self.settle(step, after)
            self.look()
            self.note_stalls(step)
            scenes.append(self.scene)
        logs = {node.number: node.log() for node in self.cluster.nodes}
        words = [word for witness in self.all_witnesses for word in witness.read()]
        return Run(scenes, words, [line for log in logs.values() for line in crashes(log)] + self.cluster.record.hangs(), logs)

    def act(self, step, before, after):
        for node in self.cluster.nodes:
            with open(node.log_path, "a") as log:
                print(f"=== {time.monotonic():.3f} {step}", file=log)
        if isinstance(step, Start):
            self.start(after.running - before.running, after)
        elif isinstance(step, Stop):
            self.stop(step.node)
        elif isinstance(step, Kill):
            self.kill(step.nodes)
        elif isinstance(step, Crash):
            begin = time.monotonic()
            self.kill({step.node})
            self.start({step.node} & after.running, after)
            self.note_length(begin, IDLE_T - 0.5)  # else the others may rightly give it up before its links are back
        elif isinstance(step, Pause):
            self.pause(step)
        elif isinstance(step, LoseLong):
            self.lose_long(step, after)
        elif isinstance(step, Jitter):
            self.cluster.network.on_bridge(sys.executable, "-I", jitter.__file__, f"h{step.node}", step.ms, 3 * T)
        elif isinstance(step, BadAdapter):
            set_fault(self.cluster, step.node, step.fault, True)
            self.probe()
            time.sleep(2 * T)
            set_fault(self.cluster, step.node, step.fault, False)
        elif isinstance(step, Both):
            self.act(step.first, before, between := before.after(step.first))
            self.act(step.second, between, after)
        elif isinstance(step, Reload):
            self.reload(step, before)
        elif isinstance(step, (Cut, Spoil, Heal)):
            lose(self.cluster, after.losses)
        else:
            raise TypeError(step)

    def give(self, number, file):
        with open(self.cluster.node(number).config, "w") as config:
            config.write(config_text(self.history, file, self.cluster.transport))

    def start(self, numbers, world):
        for number in sorted(numbers):
            node = self.cluster.node(number)
            self.give(number, world.on_disk[number])
            try:
                node.start()
            except RuntimeError:
                if not self.history.versioned:
                    raise
                os.unlink(node.file("pid"))  # It has ended before its process was seen. The comparison judges whether it may.
            self.witnesses[number] = Witness(self.cluster, number, probe_bytes=PROBE_BYTES)
            self.all_witnesses.append(self.witnesses[number])
        # A node may end by itself, as with an old config_version. One that never serves shows as a node without a view.
        self.wait(START_SECONDS, lambda: all(self.witnesses[n].read() or not self.cluster.node(n).running() for n in numbers))
        if self.history.file.device:
            self.devices.update({number: start_device(self.cluster, number) for number in sorted(numbers)})

    def end_clients(self, number, how):
        witness = self.witnesses.pop(number, None)
        for client in (witness and witness.process, self.devices.pop(number, None)):
            if client and client.poll() is None:
                signal_all(tree(client.pid)[1:], how)  # nsenter ends with its child
                self.wait(2, lambda: client.poll() is not None)

    def stop(self, number):
        self.end_clients(number, signal.SIGTERM)
        if self.cluster.node(number).running():
            self.cluster.node(number).stop()

    def kill(self, numbers):
        """All at one instant, which Node.kill() is too slow for."""
        nodes = [node for node in map(self.cluster.node, numbers) if node.running()]
        trees = [tree(node.daemon()) for node in nodes]
        # A membership process that outlives its supervisor by a moment would leave the ring in order.
        signal_all([pid for pids in trees for pid in pids[1:]], signal.SIGSTOP)
        signal_all([pid for pids in trees for pid in pids], signal.SIGKILL)
        for number in numbers:
            self.end_clients(number, signal.SIGKILL)
        self.wait(5, lambda: not any(node.running() for node in nodes))

    def pause(self, step):
        nodes = [node for node in map(self.cluster.node, sorted(step.nodes)) if node.running()]
        begin = time.monotonic()
        for node in nodes:
            node.pause(clients=True)
        time.sleep(step.seconds)
        for node in nodes:
            node.resume()
        self.note_length(begin, step.seconds + 0.15)

    def lose_long(self, step, world):
        lose(self.cluster, world.losses + step.losses(world))
        begin = time.monotonic()
        self.probe()
        time.sleep(step.seconds)
        lose(self.cluster, world.losses)
        self.note_length(begin, step.seconds + 0.5)  # nft alone can take tenths of a second

    def note_length(self, begin, most):
        if (seconds := time.monotonic() - begin) > most:
            self.scene.stalls.append(f"the machine was slow, and the fault lasted {seconds:.2f} s")

    def reload(self, step, world):
        for number in step.reached(world):
            self.give(number, step.file)
        # The node that was to be asked may have ended by itself.
        serving = sorted(step.reached(world) & set(self.words()), key=lambda number: number != step.node)
        try:
            if serving and (done := self.cluster.run(serving[0], CFGTOOL, "-R", timeout=15)).returncode != 0:
                self.scene.notes.append(f"the reload failed: {' '.join(done.stderr.split())}")
        except subprocess.TimeoutExpired:
            self.scene.notes.append("the reload got no answer")

    def wait(self, seconds, condition):
        """Unlike wait_for() it does not mind waiting in vain: what the clients know then is the result."""
        end = time.monotonic() + seconds
        nap = 0.01
        while not condition() and time.monotonic() < end:
            time.sleep(nap)
            nap = min(2 * nap, LOOK_SECONDS)

    def probe(self):
        for witness in self.witnesses.values():
            witness.probe()

    def words(self):
        """The last one of each client that is served."""
        return {number: word for number, witness in self.witnesses.items() if (word := witness.last()) and not witness.gone}

    def settle(self, step, world):
        """Until nothing more is to be expected, or else for as long as an engine may take: T to notice a fault and 2 T to get over it."""
        file = self.history.file
        least = T + 0.5 if step.has(Kill, Cut, Spoil) else 0.0
        quiet = QUIET_SECONDS + (LAST_MAN_WINDOW if "last_man_standing" in file.options else 0) + (DEVICE_TIMEOUT if file.device else 0)
        most = 3 * T + quiet + (DEVICE_SYNC_TIMEOUT if file.device else 0)
        probed = 0.0

        def settled():
            nonlocal probed
            now, words = time.monotonic(), self.words()
            if world.losses and now > probed + 1:  # an idle ring has little to lose
                self.probe()
                probed = now
            news = max([self.scene.acted, *(word.read for word in words.values())])
            return not words or (now > self.scene.acted + least and now > news + quiet and _as_foreseen(world, words))

        self.wait(most, settled)

    def look(self):
        """Each client sends a message, and a new one if the ring changes before all have arrived."""
        begin, rings = time.monotonic(), None

        def heard(number):
            return {delivery.sender for delivery in self.witnesses[number].deliveries if delivery.at >= begin}

        def all_heard():
            nonlocal rings
            words = self.words()
            if rings != (rings := [word.ring for word in words.values()]):
                self.probe()
            return all(heard(number) >= set(word.members) for number, word in words.items())

        self.wait(2 * T, all_heard)
        serving, scene = self.words(), self.scene
        scene.end = time.monotonic()
        scene.views = {n: view(self.witnesses[n].words, scene.begin, scene.end, heard(n), scene.acted) for n in serving}

    def note_stalls(self, step):
        for node in self.cluster.nodes:
            log = node.log()
            if not (isinstance(step, Pause) and node.number in step.nodes):
                lines = log[self.log_lengths[node.number] :].splitlines()
                self.scene.stalls += [f"node {node.number}: {line}" for line in lines if "was not scheduled" in line]
            self.log_lengths[node.number] = len(log)
        if self.scene.stalls and not stalls.measured(self.scene.begin, time.monotonic()):  # a node that hangs says the same
            self.scene.stalls.clear()


def _as_foreseen(world, words):
    """Whether every ring is as large as it can be and has quorum if it has a majority. This only ends a wait early."""
    if not world.is_plain():
        return False
    nobody_is_quorate = not any(word.quorate for word in words.values())
    for number, word in words.items():
        majority = world.loaded[number].surplus(word.members, device=nobody_is_quorate) > 0
        if set(word.members) != world.around(number) & set(words) or (majority and not word.quorate):
            return False
    return True
