#!/usr/bin/env python3
"""Today's programs open whole what each release has stored, and find in it what that release itself has said.

stored.py [RELEASE]...: by default all of tests/vectors/stored. The files that no program shows are opened by stored_test.cpp.
"""

import gzip
import json
import os
import re
import socket
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import LIBRARIES, TOP, UNHURRIED, Checks, Cluster, binary, has_knet, wait_for
from harness.own_witness import OwnWitness

sys.path.insert(0, f"{TOP}/tests")
from releases import RELEASES

STORED = Path(TOP, "tests/vectors/stored")
PATIENCE = 120
checks = Checks()
os.environ.update(LD_LIBRARY_PATH=LIBRARIES, TZ="UTC")


def run(program, *words, **options):
    return subprocess.run([binary(program), *map(str, words)], capture_output=True, text=True, timeout=PATIENCE, **options)


def thaw(source, target):
    """Git keeps no modes, so all becomes private."""
    os.makedirs(target, mode=0o700, exist_ok=True)
    for path in source.iterdir():
        copy = Path(target, path.name.removesuffix(".gz"))
        copy.write_bytes(gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes())
        copy.chmod(0o600)
    return target


def stored_node(cluster, folder):
    """Node 1 with the stored state, key and file, at a free port and without haste. The other nodes stay away."""
    node = cluster.node(1)
    thaw(folder / "state", node.state_dir)
    os.chmod(cluster.network.key, 0o600)
    Path(cluster.network.key).write_bytes((folder / "authkey").read_bytes())
    text = re.sub(r"port: \d+", f"port: {cluster.network.port}", (folder / "motet.yaml").read_text())
    text = re.sub(r"token: \d+", f"token: {UNHURRIED['token']}", text)
    cluster.write("motet.yaml", text if has_knet() else text.replace("transport: knet", "transport: udps"))
    node.start().wait_members(1, PATIENCE)
    return node


def settings_in(text):
    return [line.strip() for line in text.splitlines() if line.strip() and not line.lstrip().startswith("#")]


def has_same_settings(now, then):
    """Both are conversions of one file. Today's may also spell out what that file means by saying nothing."""
    old = settings_in(then)
    implied = {"keyfile: authkey", "crypto_cipher: none", "crypto_hash: none"} - set(old)
    return old and [line for line in settings_in(now) if line not in implied] == old


def configurations(name, folder, said):
    for file, converted in said["configurations"].items():
        path = folder / "configurations" / file
        with tempfile.TemporaryFile() as snapshot:
            done = run("motet-config", "--config", path, "--node", 1, "--snapshot-fd", snapshot.fileno(), pass_fds=[snapshot.fileno()])
        checks.that(f"{name}: {file} is accepted", done.returncode == 0, done.stderr)
        now = run("motetctl", "config", "convert", path).stdout.replace(f"{path.parent}/authkey", "authkey")
        checks.that(f"{name}: {file} has the same settings", has_same_settings(now, converted), (now, converted))


def node_state(name, folder, said):
    with Cluster(3, start=False, **UNHURRIED) as cluster:
        node = stored_node(cluster, folder / "node")
        text = node.run("corosync-quorumtool", "-s").stdout
        ring = int(re.search(r"Ring ID: +\w+\.(\w+)", text)[1], 16)
        checks.that(f"{name}: the ring's number goes on", ring > said["ring"], (said["ring"], ring))
        votes = int(re.search(r"Expected votes: +(\d+)", text)[1])
        checks.that(f"{name}: the highest expected votes are kept", votes == said["expected_votes"] > cluster.n, votes)
        shown = iter(node.events())
        lost = [event for event in said["events"] if not any(event.items() <= each.items() for each in shown)]
        checks.that(f"{name}: its {len(said['events'])} events are shown in order, with all fields", said["events"] and not lost, lost[:3])
        for replica, commands in said.get("replicas", {}).items():
            replica_directory(f"{name}: the replica {replica}", node, folder / "replicas" / replica, commands)
        node.stop()
        for log in (folder / "node/state").glob("*.log"):
            checks.that(f"{name}: {log.name} is kept whole", Path(node.state_dir, log.name).read_bytes().startswith(log.read_bytes()))


def replica_directory(name, node, source, commands):
    directory = thaw(source, node.cluster.file(source.name))
    shown = node.ctl("rsm", "show", directory)
    checks.that(f"{name} is shown", shown.returncode == 0 and not shown.stderr, shown)
    if source.name == "backup":  # it has an identity of its own, which is no voter
        Path(directory, "recover").touch()
    for what, more, expected in (("has every command", [], []), ("takes another", ["new"], ["new"]), ("keeps it", [], ["new"])):
        done = node.run("tests/stored/replica", directory, 0, *more, timeout=PATIENCE)
        checks.that(f"{name} {what}", done.returncode == 0 and done.stdout.split() == commands + expected, done)


def incident(name, path):
    done = run("motetctl", "--runtime-dir", "nowhere", "--json", "why", path)
    found = json.loads(done.stdout)["incidents"] if done.returncode == 0 else []
    checks.that(f"{name}: why finds the loss of node 3 in {path.name}", any(each["nodes"] == [3] for each in found), done)


def flight_data(name, folder, said):
    """Without a daemon corosync-blackbox reads a fixed path. So the test answers in the daemon's place, and names the stored file."""
    with tempfile.TemporaryDirectory() as scratch, socket.socket(socket.AF_UNIX) as control:
        path = Path(scratch, "fdata")
        path.write_bytes(gzip.decompress((folder / "fdata.gz").read_bytes()))
        control.settimeout(PATIENCE)
        control.bind(f"{scratch}/control.sock")
        control.listen()
        env = dict(os.environ, MOTET_RUNTIME_DIR=scratch)
        with subprocess.Popen([binary("corosync-blackbox")], env=env, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as reader:
            with control.accept()[0] as asker:
                asker.recv(4096)
                asker.sendall(b"section file %d 0\n%s\nend\n" % (len(bytes(path)), bytes(path)))
            printed = reader.communicate(timeout=PATIENCE)[0].splitlines()
    lost = [line for line in said["flight_data"] if line not in printed]
    checks.that(f"{name}: its flight data is printed", said["flight_data"] and not lost, lost[:3])


def pair_with_witness(name, folder, said):
    with Cluster(2, start=False, **UNHURRIED) as cluster:
        voter = OwnWitness(cluster, "witness")
        thaw(folder / "witness", voter.directory)
        listed = voter.listed()
        checks.that(f"{name}: the witness has its clusters and its record", listed == said["witness_list"] and ": node 1" in listed, listed)
        node = stored_node(cluster, folder / "pair")

        def state():
            return (node.status().get("membership") or {}).get("witness_state") or {}

        def is_answered():
            now = state()
            return any(address["answers"] for address in now.get("addresses", [])) and now["identity"]

        wait_for("the node's word on its witness", state, PATIENCE)
        checks.that(f"{name}: the node knows which witness it has chosen", state()["identity"] == said["chosen_witness"], state())
        voter.start("127.0.0.3")
        wait_for("an answer under the stored keys", is_answered, PATIENCE, state)
        identity = (voter.directory / "identity").read_text().strip()
        kept = state()["identity"] == identity and said["chosen_witness"] in ("", identity)
        checks.that(f"{name}: the witness answers under its stored key, and keeps or draws its identity", kept, state())
        node.stop()


for release in sys.argv[1:] or sorted({*RELEASES, *(path.name for path in STORED.iterdir())}):
    frozen = STORED / release
    told = json.loads((frozen / "said.json").read_text())
    configurations(release, frozen, told)
    node_state(release, frozen, told)
    for record in (frozen / "node/state/events.log", *frozen.glob("report.tar.gz")):
        incident(release, record)
    if "flight_data" in told:
        flight_data(release, frozen, told)
    if "witness_list" in told:
        pair_with_witness(release, frozen, told)
checks.end()
