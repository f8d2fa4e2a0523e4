#!/usr/bin/env python3
"""With a corosync.conf, a node that Corosync starts also starts on Motet, apart from what corosync.conf(5) lists.

Files in the shapes that tools write are varied, and so is the key. Corosync is started wherever Motet does not run. Where Motet
runs, one node of three has no quorum, and what a check refuses shows under Health. corosync -t agrees with the start.
"""

import argparse
import json
import os
import random
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, binary, need_corosync, need_knet, need_namespaces, verdict

INSIDE = "MOTET_TEST_OWN_MACHINE"
HOME = Path("/run/case")
FILE, KEY = HOME / "corosync.conf", HOME / "authkey"
COMMON = {"totem.version": 2, "totem.cluster_name": "varied", "quorum.provider": "corosync_votequorum", "system.sched_rr": "no"}
COMMON |= {"totem.keyfile": KEY, "logging.to_syslog": "no", "system.move_to_root_cgroup": "no"}
for n in (1, 2, 3):
    COMMON |= {f"nodelist.node#{n}.{name}": value for name, value in (("name", f"n{n}"), ("nodeid", n), ("ring0_addr", f"10.0.0.{n}"))}
SHAPES = {
    "pcs": {"totem.transport": "knet", "totem.crypto_cipher": "aes256", "totem.crypto_hash": "sha256", "logging.timestamp": "on"},
    "pvecm": {"totem.secauth": "on", "totem.config_version": 3, "totem.ip_version": "ipv4-6", "totem.interface.linknumber": 0},
    "role": {"totem.transport": "udpu", "totem.token": 5000, "totem.clear_node_high_bit": "yes", "totem.max_messages": 20},
}
VALUES = ("", "0", "2", "+7", "-20", "200", "70000", "4000000000", "true", "a\tword")
# Changes to a shape. @mode and @bytes are those of the key, and @end is appended to the file.
KNOWN = [
    *({"@mode": mode} for mode in (0o644, 0o444, 0o755, 0o666)),
    *({"@bytes": size} for size in (127, 128, 5000)),
    *({"@end": text} for text in ("# \f\n", "\0\0\n", "totem {\n: x\n}\n", "services {\nname: pacemaker\n}\n")),
    {"quorum.two_node": 1, "quorum.wait_for_all": 0},
    {"quorum.provider": None, "quorum:.provider": "corosync_votequorum"},
    {"quorum.device.model": "disk", "quorum.device.votes": 1},
    {"quorum.device.model": "net", "quorum.auto_tie_breaker": 1},
    {"quorum.device.model": "net", "nodelist.node#1.quorum_votes": 0, "nodelist.node#2.quorum_votes": 2},
    {"quorum.last_man_standing": 1, "nodelist.node#2.quorum_votes": 2},
    {"quorum.auto_tie_breaker": 1, "quorum.auto_tie_breaker_node": "9 1"},
    {"quorum.auto_tie_breaker": 1, "quorum.auto_tie_breaker_node": "n1", "quorum.two_node": 1, "quorum.wait_for_all": 0},
    {f"nodelist.node#{n}.quorum_votes": 0 for n in (1, 2, 3)},
    {f"nodelist.node#{n}.ring1_addr": f"10.0.0.{n}" for n in (1, 2, 3)},
    *({f"nodelist.node#{n}.ring1_addr": f"10.0.1.{n}"} for n in (1, 3)),
    *({"nodelist.node#3.ring0_addr": address} for address in ("10.0.0.1", "10.0.0.2", "0.0.0.0", "239.1.1.1", "10.0.1.1")),
    {"nodelist.node#3.name": "n2"},
    {"nodelist.node#3.ring0_addr": None, "totem.transport": "knet"},
    {"nodelist.node#3.ring0_addr": None, "totem.transport": "udpu", "totem.crypto_cipher": "none", "totem.crypto_hash": "none"},
    {"totem.token_retransmit": 9000, "totem.hold": 9000},
    {"totem.interface.knet_ping_interval": 900, "totem.interface.knet_ping_timeout": 300},
    {"logging.to_logfile": "yes", "logging.logfile": "relative.log"},
    {"system.sched_rr": "yes", "system.priority": -20},
    {"totem.interface.linknumber": 200},
    {"totem.interface.knet_transport": "sctp"},
]
# How Motet words the refusals that corosync.conf(5) lists.
LISTED = ("knet_transport:", "nozzle.name:", "change the cluster's key", "allow_unencrypted", "quorum_votes: expected", "large for knet")
# These rightly let one node act, or would reach beyond the test.
LEFT_OUT = ("provider", "expected_votes", "watchdog_device")


def rendered(keys):
    sections, lines = {}, []
    for path, value in keys.items():
        name, _, rest = path.partition(".")
        if rest:
            sections.setdefault(name, {})[rest] = value
        elif value is not None and name[0] != "@":
            lines.append(f"{name}: {value}\n")
    return "".join(lines + [f"{name.split('#')[0]} {{\n{rendered(inner)}}}\n" for name, inner in sections.items()])


def said(*command):
    environment = os.environ | ({} if command[0] == "/usr/bin/timeout" else {"LD_LIBRARY_PATH": str(LIBRARIES)})
    return subprocess.run(command, capture_output=True, errors="replace", timeout=90, env=environment)


def odd_values():
    text = said(binary("motetctl"), "--json", "config", "explain").stdout
    keys = [key for part in json.loads("[" + text.replace("}\n{", "},{") + "]") for key in part["keys"] if key["name"] not in LEFT_OUT]
    paths = {f"{key['section']}.{key['name']}".replace("node.", "node#3.").replace("<n>", "0").replace("<name>", "x") for key in keys}
    named = {"logging.logger_subsys.subsys": "CPG"}
    return [(named if "logger_subsys" in path else {}) | {path: value} for path in sorted(paths) for value in VALUES]


def motet_status():
    status = json.loads(said(binary("motetctl"), "--json", "status").stdout or "{}")
    if not status or any(child["state"] != "ready" for child in status["supervisor"]["children"]):
        return None
    return status | {"quorate": said(binary("corosync-quorumtool"), "-s", "-i").returncode != 2}


def corosync_status():
    return "Nodes:            1" in said("/usr/bin/timeout", "5", "/usr/sbin/corosync-quorumtool", "-s", "-i").stdout


def start(command, status, seconds):
    """What `status` says once the engine serves, and the log."""
    with open(HOME / "log", "w") as log:
        engine = subprocess.Popen(command, stdout=log, stderr=log, cwd=HOME)
    found, end = None, time.monotonic() + seconds
    while not found and engine.poll() is None and time.monotonic() < end:
        time.sleep(0.1)
        found = status()
    engine.terminate()
    try:
        engine.wait(10 if status is corosync_status else 30)
    except subprocess.TimeoutExpired:
        engine.kill()
        engine.wait()
        if status is not corosync_status:
            raise
    return found, (HOME / "log").read_text(errors="replace")


def fault_with(keys):
    shutil.rmtree(HOME, ignore_errors=True)
    HOME.mkdir()
    FILE.write_text(rendered(keys) + keys.get("@end", ""))
    KEY.write_bytes(os.urandom(keys.get("@bytes", 256)))
    KEY.chmod(keys.get("@mode", 0o400))
    test = subprocess.run(["corosync", "-t", "-c", FILE], executable=binary("motet"), capture_output=True, errors="replace", timeout=90)
    places = ["--config", FILE, "--runtime-dir", HOME / "run", "--state-dir", HOME / "state"]
    status, log = start([binary("motet"), "--foreground", *places], motet_status, 40)
    if not status:
        listed = any(words in line for line in log.splitlines() if " error " in line for words in LISTED)
        if not listed and start(["/usr/sbin/corosync", "-f", "-c", FILE], corosync_status, 10)[0]:
            return f"only Corosync runs: {log[-600:]}"
        return "" if test.returncode else f"corosync -t passes it, and the start fails: {log[-600:]}"
    if test.returncode:
        return f"it starts, and corosync -t says: {test.stderr}"
    if status["quorate"]:
        return "one node of three is quorate"
    check = said(binary("motetctl"), "config", "check", str(FILE))
    warns = any(str(HOME) in trouble for trouble in status["health"]["troubles"])
    return "" if warns == bool(check.returncode) else f"Health and the check disagree: {status['health']} {check.stderr}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=verdict.seed(1))
    parser.add_argument("--cases", type=int, default=20, help="drawn ones, beside the known; 2000 are all odd values of all keys")
    options = parser.parse_args()
    if INSIDE not in os.environ:
        need_namespaces()
        need_corosync()
        need_knet()
        os.environ |= {INSIDE: "1", "MOTET_RUNTIME_DIR": str(HOME / "run")}
        os.execvp("unshare", ["unshare", "--net", "--mount", "--ipc", sys.executable, *sys.argv])
    machine = """ip link set lo up; ip link add eth0 type veth peer eth1; ip link set eth0 up; ip link set eth1 up
        ip addr add 10.0.0.1/24 dev eth0; ip addr add 10.0.1.1/24 dev eth0
        for d in /run /var/lib/corosync /dev/shm; do mount -t tmpfs -o mode=755 none $d; done"""
    subprocess.run(["sh", "-ec", machine], check=True, timeout=30)
    checks, dice, odd = Checks(), random.Random(options.seed), odd_values()
    for change in KNOWN + dice.sample(odd, min(options.cases, len(odd))):
        shape = dice.choice(list(SHAPES)[: 2 if "@mode" in change or "@bytes" in change else 3])
        fault = fault_with(COMMON | SHAPES[shape] | change)
        checks.that(f"{shape} with {change}", not fault, fault)
    checks.end()


if __name__ == "__main__":
    main()
