"""The faults that cost a scene a node, and the troubles that a ring survives."""

import os
import random
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path

from harness import freeze, load, tree, wait_for
from harness.namespaces import address
from harness.processes import signal_all
from scene import STATE

BACKUP = """
import socket, sys, time
out = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
out.setsockopt(socket.SOL_SOCKET, 32, 1 << 23)  # SO_SNDBUFFORCE
for _ in range(100000):
    out.sendto(bytes(1400), (sys.argv[1], 9))
    time.sleep(0.001)
"""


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


def out_of_memory(scene):
    scene.machines[scene.victim].kernel_says(4, "java invoked oom-killer: gfp_mask=0x140cca, order=0, oom_score_adj=0")
    scene.machines[scene.victim].kernel_says(3, "Out of memory: Killed process 812 (motet) total-vm:24412kB")
    engine_killed(scene)


def failed_stop(scene):
    scene.sh(scene.victim, "touch /run/db-busy /run/db-sick")


def hung(scene):
    freeze(scene.victim.pids()["motet-membership"])


def paused(scene):
    asleep(scene)
    wait_for("the loss of the node", scene.is_out, 60)
    time.sleep(scene.draw.uniform(0, 2))
    scene.victim.resume()


def asleep(scene):
    scene.victim.pause(clients=True)
    scene.repairs.append(scene.victim.resume)


def starved(scene):
    """Its processes get a processor for moments, one after the other, and ever more rarely."""
    draw = random.Random(scene.draw.random())
    # The nsenter around the node stands until the end. Each time that it went on, it would wake the supervisor.
    scene.victim.pause()
    for turn in range(1, 20):
        pids = tree(scene.victim.daemon())
        signal_all(pids, signal.SIGSTOP)
        time.sleep(scene.timeout * draw.uniform(0.3, 0.5) * turn)
        for pid in draw.sample(pids, len(pids)):
            signal_all([pid], signal.SIGCONT)
            time.sleep(draw.uniform(0, 0.01))
        if scene.is_out():
            break
    scene.victim.resume()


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


def rooms(inward):
    """The line between two rooms fails. The room that the witness does not choose forms a ring of its own."""

    def strike(scene):
        scene.struck = [scene.victim, scene.others[0]]
        scene.lose(inward, 100)
        wait_for("two rings", lambda: all(node.members() == 2 for node in scene.cluster.nodes), 60)
        wait_for("the witness's choice", lambda: sum(node.report("quorum").get("quorate", False) for node in scene.cluster.nodes) == 2, 60)
        scene.struck = [node for node in scene.cluster.nodes if not node.report("quorum").get("quorate")]
        scene.victim = scene.struck[0]
        scene.others = [node for node in scene.cluster.nodes if node is not scene.victim]

    return strike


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
    # After a power cut, the nsenter around a sender may still stand.
    scene.repairs += [lambda one=one: one.process.send_signal(signal.SIGCONT) for one in senders]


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
    scene.machines[scene.victim].stop_pacemaker()
    scene.victim.stop()


def mild_loss(scene):
    percent = scene.draw.randint(20, 40)
    scene.lose(*scene.draw.choice(((percent, 0), (percent, 0), (0, percent))))
    scene.wait(3 * scene.timeout, lambda: scene.is_out() or any(one.get("lossy") for one in scene.victim.events()))
    if scene.draw.random() < 0.5:
        scene.repair()


def short_pause(scene):
    scene.victim.pause(clients=True)
    time.sleep(scene.timeout * scene.draw.uniform(0.6, 0.85))
    scene.victim.resume()
    time.sleep(scene.timeout * scene.draw.uniform(0.3, 1.5))


def short_outage(scene):
    scene.lose(100, 100)
    time.sleep(scene.timeout * scene.draw.uniform(0.4, 0.6))
    scene.repair()
    time.sleep(scene.timeout * scene.draw.uniform(0.4, 1.5))


def full_disk(scene):
    """It stays full until the node has lost its power, or is back."""
    scene.sh(scene.victim, f"for size in 1M 1k; do dd if=/dev/zero of={STATE}/fill.$size bs=$size 2>/dev/null || :; sync -f {STATE}; done")
    scene.repairs.append(lambda: scene.sh(scene.victim, f"rm -f {STATE}/fill.*"))


# What is done, the name of the true cause, and when the victim's record can tell that from all other causes.
ALWAYS, UNLESS_FENCED, NEVER = range(3)
FAULTS = {
    "power": (power, "machine-down", NEVER),
    "power-of-all": (power_of_all, "machine-down", NEVER),
    "membership-killed": (membership_killed, "engine-killed", ALWAYS),
    "engine-killed": (engine_killed, "engine-killed", UNLESS_FENCED),
    "out-of-memory": (out_of_memory, "engine-killed", UNLESS_FENCED),
    "failed-stop": (failed_stop, "fenced-as-member", NEVER),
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
    "rooms": (rooms(100), "firewall", NEVER),
    "rooms-one-way": (rooms(0), "one-way-link", ALWAYS),
    "lossy": (lossy, "link-lossy", ALWAYS),
    "full": (full, "link-lossy", ALWAYS),
    "long-packets": (long_packets, "long-packets-lost", ALWAYS),
    "key": (other_key, "key-differs", ALWAYS),
    "file": (other_file, "file-differs", ALWAYS),
    "stop": (stop, "orderly-stop", ALWAYS),
}
# What comes before a fault, and the cause if it costs the node by itself.
TROUBLES = {
    "loss": (mild_loss, "link-lossy"),
    "pause": (short_pause, "machine-paused"),
    "outage": (short_outage, "firewall"),
    "full-disk": (full_disk, "disk-failed"),
}
# These strike at once and need no care, so that a second fault can come beside them or behind them.
OF_THE_NETWORK = ("carrier", "firewall", "firewall-in", "firewall-between", "lossy")
SUDDEN = (*OF_THE_NETWORK, "power", "membership-killed", "out-of-memory", "asleep")
# Words of the kernel, of Pacemaker or of the victim that tell the cause.
TELLING = {
    "out-of-memory": "Out of memory: Killed process",
    "failed-stop": "will be fenced: db failed there",
    "paused": "later: this process was not scheduled",
    "rooms": "Cause The evidence fits each of these: switch-down",
    "carrier": "has lost its carrier",
    "address": "is gone",
    "firewall": "sending fails: Operation not permitted",
    "firewall-out": "sending fails: Operation not permitted",
}
