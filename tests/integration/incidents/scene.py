"""A drawn cluster whose machines can lose their power, with all that their disks have not stored yet."""

import copy
import os
import re
import signal
import subprocess
import time
from pathlib import Path

from harness import wait_for
from harness.losses import Loss, lose, single_packets
from harness.outside_voter import SECTION, OutsideVoter, set_quorum
from harness.own_witness import has_vote
from machine import Machine, install_agents, orders_of

STATE = "/var/lib/motet"


class Scene:
    def __init__(self, cluster, draw, timeout, pacemaker):
        self.cluster, self.draw, self.timeout = cluster, draw, timeout
        self.victim, *self.others = draw.sample(cluster.nodes, cluster.n)
        self.struck, self.repairs, self.off = [self.victim], [], set()
        cluster.record.crashes_expected = True
        single_packets(cluster)
        if cluster.n % 2 == 0:
            set_quorum(cluster, SECTION)
        install_agents(cluster)
        self.machines = {node: Machine(node) for node in cluster.nodes}
        self.losses = []
        for node in cluster.nodes:
            self.machines[node].boot()
            self.edit(node, r"totem \{", "totem {\n  config_version: 2")
            self.sh(node, f"mkfs.ext4 -q {node.file('disk')} 16M && mount -o loop {node.file('disk')} {STATE}")
            node.start()
        cluster.wait_members(cluster.n)
        if cluster.n % 2 == 0:
            OutsideVoter(cluster)
            wait_for("the witness's vote", lambda: all(map(has_vote, cluster.nodes)), 30)
        cluster.wait_leases()
        if pacemaker:
            for machine in self.machines.values():
                machine.start_pacemaker(self.victim)
            wait_for("the resource", lambda: time.sleep(0.5) or self.machines[self.victim].runs_database(), 90)
            wait_for("all nodes", lambda: len((self.machines[self.victim].pacemaker.status() or [()])[0]) == cluster.n, 60)
        time.sleep(draw.uniform(1.5, 3))

    def with_victim(self, node):
        """The same scene, for a fault of another node."""
        other = copy.copy(self)
        other.victim, other.others = node, [one for one in self.cluster.nodes if one is not node]
        other.struck = [node]
        return other

    def wait(self, seconds, done=lambda: False):
        """Meanwhile the fence device works. Returns whether `done` has come true."""
        limit = time.monotonic() + seconds
        while not done():
            for order in orders_of(self.cluster).iterdir():
                time.sleep(self.draw.choice((0, 0.5, 2)))
                self.switch_off([self.cluster.node(int(order.name[1:]))])
                order.unlink()
            if time.monotonic() > limit:
                return False
            time.sleep(0.1)
        return True

    def sh(self, node, command):
        self.cluster.must(node.number, "sh", "-ec", command)

    def edit(self, node, old, new):
        """Returns what undoes it."""
        text = Path(node.config).read_text()
        Path(node.config).write_text(re.sub(old, new, text))
        return lambda: Path(node.config).write_text(text)

    def on_bridge(self, command):
        self.cluster.network.on_bridge("sh", "-ec", command)

    def lose(self, inward=0, outward=0, longer_than=0):
        """Between the nodes that are struck and all others."""
        pairs = [(one, other) for one in self.struck for other in self.cluster.nodes if other not in self.struck]
        ways = [(other, one, inward) for one, other in pairs] + [(one, other, outward) for one, other in pairs]
        new = [Loss(a.number, b.number, percent, longer_than=longer_than) for a, b, percent in ways if percent]
        self.losses.extend(new)
        lose(self.cluster, self.losses)
        self.repairs.append(lambda: (self.losses.clear(), lose(self.cluster, [])))

    def is_out(self):
        return "left: " in self.others[-1].log()

    def switch_off(self, nodes):
        """Each disk keeps only what has been written to it."""
        nodes = [node for node in nodes if node not in self.off]
        for node in nodes:
            if node.running():
                node.pause(clients=True)
        for node in nodes:
            subprocess.run(["cp", node.file("disk"), node.file("kept")], check=True, timeout=60)
        for node in nodes:
            self.machines[node].kill()
            node.resume()
        for node in nodes:
            disk = node.file("disk")
            self.sh(node, f"umount -l {STATE}; mv {node.file('kept')} {disk}; mount -o loop {disk} {STATE}; rm -rf /run/motet")
        self.off.update(nodes)

    def start(self, node):
        if node in self.off:
            self.machines[node].boot()
            self.off.remove(node)
        if not node.running():
            node.start()

    def repair(self):
        while self.repairs:
            self.repairs.pop()()

    def flood(self, node):
        """The end of a worker, the start of the next and its readiness are three events."""
        for _ in range(180):
            since = len(node.log())
            os.kill(node.pids()["motet-sam"], signal.SIGKILL)
            wait_for("the next worker", lambda: re.search("motet-sam.* ready", node.log()[since:]), 30)
