#!/usr/bin/env python3
"""The way back works from every file that Motet accepts, or `motetctl config convert --for-corosync` names what has to change.

Each of Motet's own keys is tried in both syntaxes, and so are drawn values of all other keys. The real Corosync has to start with
whatever the command prints, and must admit nobody who is not an admin under Motet.
"""

from __future__ import annotations

import argparse
import os
import random
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, binary, need_corosync, need_knet, need_namespaces, schema, verdict
from harness.build import corosync_must_encrypt

Keys = dict[str, object]

INSIDE = "MOTET_TEST_OWN_MACHINE"
HOME, THEIRS = Path("/run/case"), Path("/etc/corosync")
CONF, YAML = THEIRS / "corosync.conf", HOME / "motet.yaml"
KNET: Keys = {"totem.version": 2, "totem.cluster_name": "back", "quorum.provider": "corosync_votequorum", "logging.to_syslog": "no"}
KNET |= {"system.sched_rr": "no", "system.move_to_root_cgroup": "no", "totem.keyfile": HOME / "authkey"}
for n in range(3):
    KNET |= {f"nodelist.node.{n}.name": f"n{n}", f"nodelist.node.{n}.nodeid": n + 1, f"nodelist.node.{n}.ring0_addr": f"10.0.0.{n + 1}"}
SHAPES = {"knet": KNET | {"totem.crypto_cipher": "aes256", "totem.crypto_hash": "sha256"}}
SHAPES |= {name: KNET | {"totem.transport": name} for name in ("udpu", "udp")}
SECOND_LINK: Keys = {f"nodelist.node.{n}.ring1_addr": f"10.0.1.{n + 1}" for n in range(3)}
WITNESS: Keys = {"quorum.witness.host": "10.0.0.9"}
MEMBER: Keys = {"uidgid.uid": "nobody", "uidgid.role": "member"}
SERVICE: Keys = {"services.name": "counter", "services.program": "/bin/true", "services.id": 33}

# A change of the shape knet, and what the command has to name for it; "" if Corosync is to start. @ keys are for setup().
KNOWN: list[tuple[Keys, str]] = [
    *(({"totem.transport": word}, "totem.transport") for word in ("udps", "rdma", "iba")),
    ({"totem.transport_next": "udps"}, "totem.transport_next"),
    *(({"quorum.provider": word}, "quorum.provider") for word in ("majority", "all")),
    *((WITNESS | {f"quorum.witness.{name}": 1}, "quorum.witness") for name in ("port", "id", "prefer")),
    ({"uidgid.uid": "nobody", "uidgid.role": "read"}, "remove the whole item"),
    ({"uidgid.gid": "nogroup", "uidgid.role": "read"}, "remove the whole item"),
    *((MEMBER | {f"uidgid.{name}": "app"}, "remove the whole item") for name in ("cpg_groups", "cmap_prefixes")),
    (MEMBER | {"@end": "uidgid {\ngid: nogroup\n}\n"}, "while running as the group nogroup"),
    ({"uidgid.uid": "nobody", "@admitted": "uid.65534"}, ""),
    ({"allow_unencrypted": "yes", "totem.outdated_node": "stay", "totem.ip_dscp": "ef", "x-rack": 7}, ""),
    ({"totem.rdma_multicast": "no", "totem.rdma_mtu": 1024, "totem.rdma_recv_depth": 64}, ""),
    ({"totem.rdma_send_depth": 8, "totem.rdma_poll_us": 5, "workers.spin_us": 0}, ""),
    ({"sam.restart_burst": 1, "sam.restart_window": 1, "sam.restart_delay_max": 1, "sam.restarts_max": 1}, ""),
    ({"ipc.connections_max": 16, "ipc.connections_per_user_max": 1, "ipc.client_backlog_bytes": 65536}, ""),
    (SERVICE | {"services.user": "nobody", "@warning": "services"}, ""),
    ({"metrics.listen": "/run/metrics.sock", "@warning": "metrics.listen"}, ""),
    # Corosync's keys, with values that only Motet starts with.
    ({"nodelist.node.2.ring0_addr": "nowhere.invalid"}, "ring0_addr"),
    *(({"logging.logfile": path}, "logging.logfile") for path in ("/run/none/log", "/run")),
    *(({"totem.keyfile": path}, "totem.keyfile") for path in ("/run/none", "run/case/authkey")),
    ({"totem.interface.0.ttl": 2}, "ttl"),
    *(({"totem.ip_version": "ipv4", "totem.interface.0.mcastaddr": group}, "mcastaddr") for group in ("group", "ff15::1")),
    ({"totem.interface.1.mcastport": 5500}, "totem.interface.1"),
    ({"totem.key": "k" * 128}, "totem.keyfile"),
    ({"totem.key": "k" * 128, "totem.keyfile": None}, ""),
    ({"quorum.auto_tie_breaker": 1, "quorum.last_man_standing": 1}, "wait_for_all"),
    ({"quorum.auto_tie_breaker": 1, "quorum.last_man_standing": 1, "quorum.wait_for_all": 1}, ""),
    ({"x-": 1}, "3 to 255"),
    ({"nodelist.node.0.ring0_addr": "10.0.0.7"}, "no node is this machine"),
    (SECOND_LINK | {"nodelist.node.0.ring0_addr": "10.0.0.7"}, "host name"),
    ({"system.state_dir": "/run/none"}, "system.state_dir"),
    (SECOND_LINK, ""),
    (SECOND_LINK | {"nodelist.node.2.name": None}, "name"),
    (SECOND_LINK | {f"nodelist.node.{n}.ring0_addr": None for n in range(3)}, "host name"),
    (SECOND_LINK | {f"nodelist.node.{n}.ring0_addr": None for n in range(3)} | {"nodelist.node.0.name": "here"}, ""),
    ({"nodelist.node.2.quorum_votes": 600}, "votes"),
]
# The same for a corosync.conf alone, which stays as it is.
KNOWN_IN_CONF: list[tuple[Keys, str]] = [
    ({"system.sched_rr": "auto"}, "system.sched_rr"),
    ({"totem.knet_compression_model": "none"}, "knet_compression_model"),
    ({"uidgid.uid": "nobody", "uidgid.role": "admin"}, "remove this line"),
    ({"quorum.two_node": 1}, "quorum.two_node"),
    ({"logging.debug": "yes"}, "logging.debug"),
    ({"logging.syslog_facility": "LOCAL3"}, "write local3"),
    ({"totem.crypto_cipher": "aes-256-cbc"}, "write aes256"),
    ({"uidgid.more.uid": "nobody"}, "uidgid.more"),
    ({"logging.logging_daemon.debug": "on"}, "logging_daemon"),
    ({"totem.token retransmit": 100}, "token retransmit"),
    ({"totem.to\u200bken": 4000}, "in a name"),
    ({"@end": "nodelist {\nnode {\nnodeid: 4\nring0_addr: 10.0.0.4\n}\n}\n"}, "one list"),
    ({"@begin": "\ufeff"}, "byte-order mark"),
    ({"@begin": "# ours\n", "@end": "service {\nname: pacemaker\n}\nquorum: {\nwait_for_all: 1\n}\n"}, ""),
    ({"@theirs/app": "uidgid {\nuid: nobody\n}\n", "@admitted": "uid.65534"}, ""),
    ({"@theirs/app": "uidgid {\nuid: nobody\nrole: read\n}\n"}, "uidgid.d/app:3"),
    ({"@theirs/app.yaml": "uidgid:\n  - uid: nobody\n"}, "uidgid.d/app.yaml"),
    *(({f"@theirs/{name}": "uidgid {\nuid: nobody\n}\n"}, f"uidgid.d/{name}:2") for name in ("app~", ".app")),
]
# The same for a motet.yaml alone, which has a uidgid.d of its own.
KNOWN_IN_YAML: list[tuple[Keys, str]] = [
    ({"system.sched_rr": "auto", "totem.knet_compression_model": "none"}, ""),
    ({"totem.crypto_cipher": "aes-256-cbc", "logging.syslog_facility": "LOCAL3"}, ""),
    ({"uidgid.uid": "nobody", "uidgid.role": "admin", "@admitted": "uid.65534"}, ""),
    ({"@yaml": "x-note: a {brace\n"}, "x-note"),
    ({"@yaml": f"x-note: {'x' * 600}\n"}, "x-note"),
    ({"@ours/app.yaml": "uidgid:\n  - {gid: nogroup, role: admin}\n", "@admitted": "gid.65534"}, ""),
    ({"@ours/app.yaml": "uidgid:\n  - {uid: nobody, role: read}\n"}, "uidgid.d/app.yaml:2"),
    ({"@theirs/left": "uidgid {\nuid: nobody\n}\n"}, "uidgid.d/left:2"),
    *(({"@theirs/left": f"uidgid {{\nuid: root\n{name}: app\n}}\n"}, "uidgid.d/left:3") for name in ("cpg_groups", "cmap_prefixes")),
    ({"@theirs/left": "service {\n# name: pacemaker\n}\n"}, "uidgid.d/left:1"),
    ({"@theirs/left": "uidgid {\nuid: root\nmore {\n}\n}\n"}, "uidgid.d/left:3"),
    ({"@theirs/left": "uidgid {\n}\n"}, ""),
    ({"uidgid.uid": "nobody", "@theirs/left": "uidgid {\nuid: 65534\n}\n", "@admitted": "uid.65534"}, ""),
]
TEXTS = ("plain", "7", "-7", "max", "lowest", "1 2", "239.192.7.7", "10.0.0.0", "/run/case", "/run/case/file")
# These could reach beyond the test, delay the ring for a day, or have cases of their own.
LEFT_OUT = re.compile(r"(.*\.)?(watchdog_device|recovery|move_to_root_cgroup|send_join|memberaddr|linknumber)|uidgid\..*")


def motetctl(*words: str | Path) -> subprocess.CompletedProcess[str]:
    environment = os.environ | {"LD_LIBRARY_PATH": str(LIBRARIES)}
    return subprocess.run([binary("motetctl"), *words], capture_output=True, errors="replace", timeout=90, env=environment, check=False)


def values_of(key: dict[str, str]) -> list[str]:
    if bounds := re.match(r"a number from (-?\d+) to (\d+)", key["value"]):
        return sorted({bounds[1], bounds[2], "0", schema.another_value(key)})
    return list(TEXTS) if key["value"] == "text" else re.split(r", | or ", key["value"])


def setup(keys: Keys, file: Path) -> None:
    for folder in (HOME, THEIRS, Path("/var/lib/corosync"), Path("/dev/shm")):
        for entry in folder.iterdir():
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
    (HOME / "authkey").write_bytes(os.urandom(256))
    (HOME / "authkey").chmod(0o400)
    text = schema.file_text({name: value for name, value in keys.items() if value is not None and name[0] != "@"})
    CONF.write_text(f"{keys.get('@begin', '')}{text}{keys.get('@end', '')}")
    if file == YAML:
        YAML.write_text(motetctl("config", "convert", CONF).stdout + str(keys.get("@yaml", "")))
    # Only now, as the conversion would have taken them into the YAML.
    for prefix, folder in (("@ours/", HOME / "uidgid.d"), ("@theirs/", THEIRS / "uidgid.d")):
        folder.mkdir()
        for name in (name for name in keys if name.startswith(prefix)):
            (folder / name.removeprefix(prefix)).write_text(str(keys[name]))


def run_corosync() -> tuple[str, str]:
    """Its map once it is in a ring, or nothing; and its log."""
    with open(HOME / "log", "w", encoding="utf-8") as log:
        engine = subprocess.Popen(["/usr/sbin/corosync", "-f"], stdout=log, stderr=log)
    found, end = "", time.monotonic() + 15
    while "runtime.members." not in found and engine.poll() is None and time.monotonic() < end:
        time.sleep(0.05)
        found = subprocess.run(["timeout", "5", "/usr/sbin/corosync-cmapctl"], capture_output=True, errors="replace", check=False).stdout
    engine.kill()
    engine.wait(30)
    return found if "runtime.members." in found else "", (HOME / "log").read_text(errors="replace")


def fault_with(keys: Keys, file: Path, named: str | None) -> str:
    """`named` is None where either result is right."""
    setup(keys, file)
    said = motetctl("config", "convert", "--for-corosync", file)
    if said.returncode != 0:
        good = named != "" and said.returncode == 1 and not said.stdout and (named or "") in said.stderr
        return "" if good else f"status {said.returncode}: {said.stderr}"
    if named:
        return f"{named} is not named"
    if str(keys.get("@warning", "")) not in said.stderr:
        return "there is no warning"
    if file == CONF and said.stdout != CONF.read_text():
        return f"the file has changed: {said.stdout}"
    CONF.write_text(said.stdout)
    test = subprocess.run(["/usr/sbin/corosync", "-t"], capture_output=True, errors="replace", timeout=30, check=False)
    found, log = run_corosync() if test.returncode == 0 else ("", test.stderr)
    if not found:
        return f"Corosync does not start: {log[-300:]}"
    admitted = " ".join(re.findall(r"^uidgid\.(?:config\.)?(\S+)", found, re.M))
    return "" if admitted == keys.get("@admitted", "") else f"Corosync admits {admitted or 'nobody'}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=verdict.seed(1))
    parser.add_argument("--cases", type=int, default=40, help="drawn ones, beside the known; 5000 are all values of all keys")
    parser.add_argument("--keys", default="", help="a pattern: draw only from these keys")
    options = parser.parse_args()
    if INSIDE not in os.environ:
        need_namespaces()
        need_corosync()
        need_knet()
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--net", "--mount", "--ipc", "--uts", sys.executable, *sys.argv])
    machine = f"""hostname here; ip link set lo up; ip link add eth0 type veth peer eth1; ip link set eth0 up; ip link set eth1 up
        ip addr add 10.0.0.1/24 dev eth0; ip addr add 10.0.1.1/24 dev eth0
        for d in /run {THEIRS} /var/lib/corosync /dev/shm; do mount -t tmpfs -o mode=755 none $d; done; mkdir {HOME}"""
    subprocess.run(["sh", "-ec", machine], check=True, timeout=30)
    checks, dice = Checks(), random.Random(options.seed)
    for file, cases in ((CONF, KNOWN + KNOWN_IN_CONF), (YAML, KNOWN + KNOWN_IN_YAML)):
        for change, named in cases:
            fault = fault_with(SHAPES["knet"] | change, file, named)
            checks.that(f"{file.name} with {str(change)[:200]}", not fault, fault)
    keys = {name: key for name, key in schema.keys().items() if re.search(options.keys, name) and not LEFT_OUT.fullmatch(name)}
    shapes = ["knet"] if corosync_must_encrypt() else SHAPES
    every = [(shape, name, value) for shape in shapes for name, key in keys.items() for value in values_of(key)]
    every = [case for case in every if case[0] == "knet" or case[1].startswith(("totem.", "nodelist."))]
    for shape, name, value in dice.sample(every, min(options.cases, len(every))):
        file = dice.choice((CONF, YAML))
        fault = fault_with(SHAPES[shape] | {name: value}, file, None)
        checks.that(f"{file.name} over {shape} with {name}: {value}", not fault, fault)
    checks.end()


if __name__ == "__main__":
    main()
