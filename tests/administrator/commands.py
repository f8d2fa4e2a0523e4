"""Draws a command, with what it asks for and whether it is plainly safe. A function returns None where its command makes no sense."""
import json
import re

import files
from cluster import THIRD
from judge import Command
from lab import run

GIVEN = "/var/tmp/given"  # the file that is applied
# For keys whose description gives no value that a person would write. All paths and hosts are inside the machines.
VALUES = {
    "keyfile": "/etc/motet/other-key",
    "key": "k" * 130,
    "logfile": "/var/log/corosync/other.log",
    "state_dir": "/var/lib/motet/other",
    "watchdog_device": "off",
    "listen": "127.0.0.1:9664",
    "mcastaddr": "239.192.7.7",
    "mcastport": 5415,
    "netmtu": 1400,
    "knet_mtu": 1200,
    "consensus": 9000,
    "host": "10.77.0.99",
    "model": "net",
    "algorithm": "lms",
    "tie_breaker": "highest",
    "auto_tie_breaker_node": "highest",
    "exec_x": "/usr/bin/false",
    "memberaddr": "10.77.0.2",
    "uid": "nobody",
    "gid": "nogroup",
    "priority": 10,
    "subsys": "CPG",
    "max": 99,
}


def schema_of(machine):
    """Every key that the installed release explains."""
    said = run(machine, "motetctl --json config explain; motetctl --json config explain allow_unencrypted")
    keys = [key for part in re.split(r"(?m)^(?={)", said) if part for key in json.loads(part)["keys"]]
    return {f"{key['section']}.{key['name']}".lstrip(".").replace("<n>", "1").replace("<name>", "x"): key for key in keys}


def value_for(name, key, random):
    if name in VALUES:
        return VALUES[name]
    if "unit" not in key:
        return random.choice([word for word in re.split(", | or ", key["value"]) if word != key["default"]])
    if str(key["default"]).isdigit():
        return max(2 * int(key["default"]), 1)
    return 1000 if key["unit"] == "ms" else 1 if key["value"].endswith(" to 1") else random.choice((1, 2, 7))


def name_of(cluster, machine):
    return f"{machine}-new" if f"{machine}-new" in cluster.text() else machine


def newcomer(cluster):
    """A machine that is on and no node, and the word for it."""
    for machine in sorted(cluster.on - set(cluster.listed)):
        number = cluster.number[machine]
        return machine, f"{machine}=10.77.0.{number}" + f",10.78.0.{number}" * ("ring1_addr" in cluster.text())
    return None, ""


def vote_with(cluster, count):
    """A witness has no vote among an odd number of nodes."""
    return False if count % 2 and "witness" in cluster.text() else None


def rotate(cluster, state, random):
    # A dead half of a pair could be quorate by its old files.
    return Command("key rotate", safe=not state.dead or len(cluster.listed) > 2, new_key=True)


def restart(cluster, state, random):
    words = "cluster restart" + " --drop-resources" * (state.may_restart and random.random() < 0.3)
    return Command(words, safe=state.may_restart and cluster.login != "no ssh", restarts=True)


def stop(cluster, state, random):
    reaches = cluster.login != "no ssh"
    return Command("cluster stop", safe=state.may_stop and reaches, needed=state.unclean and reaches, stops_all=True)


def bringing_in(cluster, command):
    if cluster.unfenced in command.comes:
        command.unfenced, command.safe, command.needed = True, False, False
    return command


def add(cluster, state, random):
    machine, word = newcomer(cluster)
    safe, vote = not state.dead and machine != cluster.remote, vote_with(cluster, len(cluster.listed) + 1)
    return machine and bringing_in(cluster, Command(f"node add {word}", safe=safe, comes=frozenset([machine]), outside_vote=vote))


def remove(cluster, state, random):
    machine = state.dead if state.dead in cluster.listed and random.random() < 0.7 else random.choice(cluster.listed)
    safe = state.may_remove or (machine == state.dead and not state.unclean)
    words = f"node remove {name_of(cluster, machine)}"
    command = Command(words, safe=safe, needed=machine == state.dead, leaves=frozenset([machine]), new_key=True)
    command.outside_vote = vote_with(cluster, len(cluster.listed) - 1)
    return command if len(cluster.listed) > 2 else None


def replace(cluster, state, random):
    old, (new, word) = state.dead if state.dead in cluster.listed else random.choice(cluster.listed), newcomer(cluster)
    safe = new != cluster.remote and (state.may_remove or (old == state.dead and not state.unclean))
    needed = new != cluster.remote and old == state.dead
    words = f"node replace {name_of(cluster, old)} {word}"
    command = Command(words, safe=safe, needed=needed, leaves=frozenset([old]), comes=frozenset([new]), new_key=True)
    return new and bringing_in(cluster, command)


def witness(cluster, state, random):
    if THIRD not in cluster.number or len(cluster.listed) != 2:
        return None
    if "witness" in cluster.text() and random.random() < 0.5:
        return Command("witness remove", safe=not state.dead, outside_vote=False)
    prefer = f" --prefer {name_of(cluster, cluster.listed[-1])}" * (random.random() < 0.5)
    return Command(f"witness add {THIRD}{prefer}", safe=not state.dead and cluster.login != "no ssh", outside_vote=True)


def wrong_place(cluster, state, random):
    """Commands for a new machine, typed on a member; and a name that is taken."""
    taken = f"node add {name_of(cluster, cluster.listed[0])}=10.77.0.99,10.78.0.99"
    return Command(random.choice(("node reset", f"create --start {' '.join(cluster.living())}", taken)))


def applying(text, random, **about):
    restarts = random.random() < 0.4
    return Command(f"apply {GIVEN}" + " --restart" * restarts, text=text, restarts=restarts, admits_watcher="uid: watcher" in text, **about)


def users(cluster, state, random):
    """A role is given, changed or taken away."""
    role = random.choice((None, None, "admin") if "uid: watcher" in cluster.text() else ("read", "member"))
    return applying(files.with_watcher(cluster.text(), role), random, safe=True)


def harmless_key(cluster, state, random):
    key, value = random.choice((("totem.token", random.randrange(3100, 4000)), ("ipc.connections_max", random.randrange(500, 4000))))
    expects = (re.compile(f"{key.split('.')[1]}: {value}"),)
    return applying(files.with_key(cluster.text(), key, value), random, safe=True, expects=expects)


def rename(cluster, state, random):
    machine = random.choice(cluster.listed)
    return applying(files.with_node_key(cluster.text(), cluster.number[machine], "name", f"{machine}-new"), random)


def links(cluster, state, random):
    """The second link goes or comes, or the first moves to the second's network."""
    text = cluster.text()
    if "ring1_addr" not in text:
        return applying(re.sub(r"( *)ring0_addr: \W?10.77(.0.\d+).*\n", r"\g<0>\1ring1_addr: 10.78\2\n", text), random)
    text = re.sub(r" *ring1_addr: .*\n", "", text)
    moves = "link" in state.name
    return applying(text.replace("10.77.", "10.78.") if moves else text, random, safe=not moves and not state.dead, drops_link=True)


def any_key(cluster, path, key, random):
    name = path.split(".")[-1]
    if not path.startswith("nodelist."):
        texts = [files.with_key(cluster.text(), path, value_for(name, key, random)) for _ in range(5)]
        return applying(next((text for text in texts if text != cluster.text()), texts[0]), random)
    machine = random.choice(cluster.listed)
    vote = vote_with(cluster, len(cluster.listed) + (name == "quorum_votes"))
    value = {"name": f"{machine}-new", "nodeid": 20 + cluster.number[machine], "ring1_addr": "10.78.0.99"}.get(name, 2)
    return applying(files.with_node_key(cluster.text(), cluster.number[machine], name, value), random, outside_vote=vote)


COMMANDS = (rotate, rotate, restart, stop, stop, add, add, remove, remove, replace, witness, witness)
COMMANDS += (wrong_place, harmless_key, rename, links, users, users)


def draw(cluster, state, random, first):
    """Most states matter only to a command that stops a node, so the first in a state is often a restart."""
    if first and not state.may_remove and random.random() < 0.4:
        return restart(cluster, state, random)
    command = next(filter(None, (one(cluster, state, random) for one in random.sample(COMMANDS, len(COMMANDS)))))
    if random.random() < 0.07 and cluster.login != "no ssh":
        command.words += " --dry-run"
    return command
