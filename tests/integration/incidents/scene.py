"""A drawn cluster whose nodes have disks that can lose their power, and the faults that cost it a node."""

import os
import random
import re
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from harness import freeze, load, tree, wait_for
from harness.losses import Loss, lose, single_packets
from harness.namespaces import address
from harness.outside_voter import SECTION, OutsideVoter, set_quorum
from harness.own_witness import has_vote

STATE = "/var/lib/motet"
BACKUP = """
import socket, sys, time
out = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
out.setsockopt(socket.SOL_SOCKET, 32, 1 << 23)  # SO_SNDBUFFORCE
for _ in range(100000):
    out.sendto(bytes(1400), (sys.argv[1], 9))
    time.sleep(0.001)
"""


class Scene:
    def __init__(self, cluster, draw, timeout):
        self.cluster, self.draw, self.timeout = cluster, draw, timeout
        self.victim, *self.others = draw.sample(cluster.nodes, cluster.n)
        self.struck, self.repairs, self.off = [self.victim], [], set()
        cluster.record.crashes_expected = True
        single_packets(cluster)
        if cluster.n == 2:
            set_quorum(cluster, SECTION)
        for node in cluster.nodes:
            self.edit(node, r"totem \{", "totem {\n  config_version: 2")
            self.sh(node, f"mkfs.ext4 -q {node.file('disk')} 16M && mount -o loop {node.file('disk')} {STATE}")
            node.start()
        cluster.wait_members(cluster.n)
        if cluster.n == 2:
            OutsideVoter(cluster)
            wait_for("the witness's vote", lambda: all(map(has_vote, cluster.nodes)), 30)
        cluster.wait_leases()
        time.sleep(draw.uniform(1.5, 3))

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
        ways = [(one, self.victim, inward) for one in self.others] + [(self.victim, one, outward) for one in self.others]
        lose(self.cluster, [Loss(a.number, b.number, percent, longer_than=longer_than) for a, b, percent in ways if percent])
        self.repairs.append(lambda: lose(self.cluster, []))

    def is_out(self):
        return "left: " in self.others[0].log()

    def switch_off(self, nodes):
        """Each disk keeps only what has been written to it."""
        nodes = [node for node in nodes if node not in self.off]
        running = [node for node in nodes if node.running()]
        for node in running:
            node.pause()
        for node in nodes:
            subprocess.run(["cp", node.file("disk"), node.file("kept")], check=True, timeout=60)
        for node in running:
            node.kill()
            node.resume()
        for node in nodes:
            disk = node.file("disk")
            self.sh(node, f"umount -l {STATE}; mv {node.file('kept')} {disk}; mount -o loop {disk} {STATE}; rm -rf /run/motet")
        self.off.update(nodes)

    def repair(self):
        while self.repairs:
            self.repairs.pop()()

    def flood(self, node):
        """The end of a worker, the start of the next and its readiness are three events."""
        for _ in range(180):
            since = len(node.log())
            os.kill(node.pids()["motet-sam"], signal.SIGKILL)
            wait_for("the next worker", lambda: re.search("motet-sam.* ready", node.log()[since:]), 30)


def power(scene):
    scene.switch_off([scene.victim])


def power_of_all(scene):
    scene.struck = scene.cluster.nodes
    scene.switch_off(scene.struck)


def membership_killed(scene):
    os.kill(scene.victim.pids()["motet-membership"], scene.draw.choice((signal.SIGKILL, signal.SIGSEGV)))


def engine_killed(scene):
    scene.victim.pause()
    scene.victim.kill()
    scene.victim.resume()


def hung(scene):
    freeze(scene.victim.pids()["motet-membership"])


def paused(scene):
    asleep(scene)
    wait_for("the loss of the node", scene.is_out, 60)
    time.sleep(scene.draw.uniform(0, 2))
    scene.victim.resume()


def asleep(scene):
    scene.victim.pause()
    scene.repairs.append(scene.victim.resume)


def starved(scene):
    """Its processes get a processor for moments, one after the other, and ever more rarely."""
    draw = random.Random(scene.draw.random())
    pids = tree(scene.victim.daemon())
    for turn in range(1, 20):
        scene.victim.pause()
        time.sleep(scene.timeout * draw.uniform(0.3, 0.5) * turn)
        for pid in draw.sample(pids, len(pids)):
            os.kill(pid, signal.SIGCONT)
            time.sleep(draw.uniform(0, 0.01))
        scene.victim.resume()
        if scene.is_out():
            return


def carrier(scene):
    scene.on_bridge(f"ip link set h{scene.victim.number} down")
    scene.repairs.append(lambda: scene.on_bridge(f"ip link set h{scene.victim.number} up"))
    if scene.draw.random() < 0.3:  # as a network manager does
        no_address(scene)


def no_address(scene):
    words = f"{address(scene.victim.number)}/24 dev eth0"
    scene.sh(scene.victim, f"ip addr del {words}")
    scene.repairs.append(lambda: scene.sh(scene.victim, f"ip addr add {words}"))


def switch(scene):
    """Its ports may have their carrier back before they forward."""

    def ports(words):
        scene.on_bridge("; ".join(f"ip link set h{node.number} {words}" for node in scene.struck))

    scene.struck = scene.cluster.nodes
    ports("down nomaster")
    early = threading.Timer(scene.timeout * scene.draw.uniform(0.7, 2), ports, ["up"])
    early.start()
    scene.repairs += [lambda: ports("up master br0"), early.cancel]


def firewall(hooks):
    def strike(scene):
        chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; meta l4proto udp drop; }}; " for hook in hooks)
        scene.sh(scene.victim, f"nft 'table ip wall {{ {chains} }}'")
        scene.repairs.append(lambda: scene.sh(scene.victim, "nft delete table ip wall"))

    return strike


def lossy(scene):
    heavy, both = scene.draw.randint(80, 92), scene.draw.randint(60, 75)
    scene.lose(*scene.draw.choice(((heavy, 0), (0, heavy), (both, both))))


def full(scene):
    port = f"dev h{scene.victim.number}"
    scene.on_bridge(
        f"ip addr replace 10.77.0.200/24 dev br0; tc qdisc add {port} root handle 1: tbf rate 1mbit burst 3000 limit 75000; "
        f"tc qdisc add {port} parent 1:1 pfifo limit {scene.draw.choice((10, 50))}"
    )
    backup = subprocess.Popen([*scene.cluster.network.bridge_entry(), sys.executable, "-c", BACKUP, address(scene.victim.number)])
    scene.cluster.clients.append(backup)
    scene.repairs += [lambda: scene.on_bridge(f"tc qdisc del {port} root"), backup.kill]


def long_packets(scene):
    senders = load(scene.cluster, "long", 120, rate=50)
    scene.cluster.record.deliveries.clear()  # other tests judge these
    scene.lose(100, scene.draw.choice((0, 100)), longer_than=scene.draw.randint(700, 1200))
    scene.repairs += [lambda one=one: one.finish(stop=True) for one in senders]


def restart_with(scene, undo):
    scene.victim.stop()
    scene.victim.start()
    time.sleep(scene.timeout + 2)
    scene.repairs += [undo, scene.victim.stop]


def other_key(scene):
    file = Path(scene.victim.file("etc/authkey"))
    key = file.read_bytes()
    file.write_bytes(scene.draw.randbytes(len(key)))
    restart_with(scene, lambda: file.write_bytes(key))


def other_file(scene):
    port = "totem {\n  interface {\n    linknumber: 0\n    mcastport: 5505\n  }"
    restart_with(scene, scene.edit(scene.victim, *scene.draw.choice(((r"totem \{", port), ("config_version: 2", "config_version: 1")))))


def stop(scene):
    scene.victim.stop()


# What is done, the name of the true cause, and when the victim's record can tell that from all other causes.
ALWAYS, UNLESS_FENCED, NEVER = range(3)
FAULTS = {
    "power": (power, "machine-down", NEVER),
    "power-of-all": (power_of_all, "machine-down", NEVER),
    "membership-killed": (membership_killed, "engine-killed", ALWAYS),
    "engine-killed": (engine_killed, "engine-killed", UNLESS_FENCED),
    "hung": (hung, "engine-hung", ALWAYS),
    "paused": (paused, "machine-paused", ALWAYS),
    "asleep": (asleep, "machine-paused", UNLESS_FENCED),
    "starved": (starved, "machine-paused", ALWAYS),
    "carrier": (carrier, "carrier-lost", ALWAYS),
    "address": (no_address, "address-lost", ALWAYS),
    "switch": (switch, "switch-down", ALWAYS),
    "firewall": (firewall(("input", "output")), "firewall", ALWAYS),
    "firewall-out": (firewall(("output",)), "firewall", ALWAYS),
    "firewall-in": (firewall(("input",)), "one-way-link", ALWAYS),
    "firewall-between": (lambda scene: scene.lose(100, 100), "firewall", NEVER),
    "one-way-between": (lambda scene: scene.lose(0, 100), "one-way-link", ALWAYS),
    "lossy": (lossy, "link-lossy", ALWAYS),
    "full": (full, "link-lossy", ALWAYS),
    "long-packets": (long_packets, "long-packets-lost", ALWAYS),
    "key": (other_key, "key-differs", ALWAYS),
    "file": (other_file, "file-differs", ALWAYS),
    "stop": (stop, "orderly-stop", ALWAYS),
}
