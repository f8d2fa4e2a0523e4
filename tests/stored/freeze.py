#!/usr/bin/env python3
"""freeze.py RELEASE TREE: runs the release that is built in TREE, and keeps what it stores in tests/vectors/stored/RELEASE.

Beside the files, said.json has what the release itself has said about them. It needs root: the release runs with a network, a host name,
mounts and a search path of its own, so that nothing of this machine gets into the files.
"""

import gzip
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

if len(sys.argv) != 3:
    sys.exit(__doc__)
if not os.environ.get("MOTET_FREEZING"):
    os.environ.update(MOTET_FREEZING=socket.gethostname(), MOTET_BUILD="/mnt", TZ="UTC")
    os.execvp("unshare", ["unshare", "--net", "--uts", "--mount", sys.executable, *sys.argv])
subprocess.run(["mount", "--bind", sys.argv[2], "/mnt"], check=True)  # the audit log names the paths of programs

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "integration"))
from harness import BUILD, LIBRARIES, Cluster, binary, wait_for
from harness.own_witness import OwnWitness, has_vote, name_witness

TREE = Path(BUILD)
STORED = HERE.parent / "vectors/stored"
OUT = STORED / sys.argv[1]
BOOT_ID_BYTES = 37  # at the beginning of the file of grants
said = {}


def run(*command):
    return subprocess.run([str(word) for word in command], check=True, stdout=subprocess.PIPE, text=True, timeout=120).stdout


def keep(source, name):
    """A file or a directory. One that ends in many zeros, as logs and flight data do, is compressed."""
    source, target = Path(source), OUT / name
    if source.is_dir():
        for path in source.iterdir():
            keep(path, f"{name}/{path.name}")
        return
    target.parent.mkdir(parents=True, exist_ok=True)
    content = source.read_bytes()
    if content.count(0) > 4096:
        target, content = target.with_name(target.name + ".gz"), gzip.compress(content, mtime=0)
    target.write_bytes(content)


def has_command(word):
    """Whether the help of motetctl names it. A release is frozen as far as it goes."""
    return re.search(rf"^  ((to|for) .* )?{word}\b", run(binary("motetctl"), "--help"), re.M) is not None


def has_program(name):
    return (TREE / name).exists()


def wait_ring(cluster, numbers):
    def has_size(number):
        return f"Nodes:            {len(numbers)}\n" in cluster.node(number).run("corosync-quorumtool", "-s").stdout

    wait_for(f"a ring of {numbers}", lambda: all(map(has_size, numbers)), 60)


def configurations(scratch):
    """Those that it ships, creates and converts. Its conversion of each tells which settings it has read, and where the key lies."""
    files = {path.name: path for pattern in ("motet.yaml", "*/*.yaml", "examples/*.conf") for path in TREE.glob(f"etc/{pattern}")}
    pair = ["alpha=192.0.2.1", "beta=192.0.2.2"]
    creations = {"udps": [*pair, "gamma=192.0.2.3"], "knet": ["--transport", "knet", *pair]} if has_command("create") else {}
    if has_program("motet-witness"):
        creations["witness"] = ["--witness", "192.0.2.9", *pair]
    for name, words in creations.items():
        run(binary("motetctl"), "create", "--name", "demo", "--directory", scratch / name, *words)
        files[f"created-{name}.yaml"] = scratch / name / "motet.yaml"
    for name in ("three-nodes-two-links", "created-knet"):
        if source := files.get(f"{name}.yaml"):
            files[f"{name}.conf"] = scratch / f"{name}.conf"
            files[f"{name}.conf"].write_text(run(binary("motetctl"), "config", "convert", source))
    known = {path.read_bytes() for path in STORED.glob("*/configurations/*")}
    said["configurations"] = {}
    for name, path in sorted(files.items()):
        if path.read_bytes() not in known:
            keep(path, f"configurations/{name}")
            said["configurations"][name] = run(binary("motetctl"), "config", "convert", path).replace(f"{path.parent}/authkey", "authkey")


def new_key(cluster):
    os.unlink(cluster.network.key)
    run(binary("corosync-keygen"), "-k", cluster.network.key)


def grants(node):
    """The file names the boot, which is of this machine. Its times are of that boot."""
    suspended = time.clock_gettime_ns(time.CLOCK_BOOTTIME) - time.monotonic_ns()
    path, before = Path(node.run_dir, "leases"), time.clock_gettime_ns(time.CLOCK_MONOTONIC_RAW) + suspended
    if path.exists():
        (OUT / "leases").write_bytes(bytes(BOOT_ID_BYTES) + path.read_bytes()[BOOT_ID_BYTES:])
        said["leases_copied_ns"] = before


def report(cluster, node):
    """Without ssh it has this node alone, and without the machine's programs neither journal nor kernel."""
    path, programs = os.environ["PATH"], Path(cluster.file("programs"))
    programs.mkdir()
    for name in ("tar", "gzip"):
        (programs / name).symlink_to(shutil.which(name))
    os.environ["PATH"] = str(programs)
    node.ctl("report", cluster.file("report.tar.gz"), timeout=120)
    os.environ["PATH"] = path
    shutil.copyfile(cluster.file("report.tar.gz"), OUT / "report.tar.gz")


def replicas(cluster):
    program, folders = cluster.file("replica"), [f"-I{TREE}/libs/rsm/include", f"-I{TREE}/libs/client/include", f"-L{LIBRARIES}"]
    run("cc", *folders, "-o", program, HERE / "replica.c", "-lmotet-rsm", "-lcpg", "-lcorosync_common")
    said["replicas"] = {}
    for name, log_bytes, count in (("with-log", 0, 5), ("with-snapshot", 1000, 25)):
        for start in ("first", "second"):
            listed = cluster.must(1, program, cluster.file(name), log_bytes, *(f"{start}-{n}" for n in range(count)))
        keep(cluster.file(name), f"replicas/{name}")
        said["replicas"][name] = listed.split()
    if has_command("rsm"):
        cluster.node(1).ctl("rsm", "backup", cluster.file(name), cluster.file("backup")).check_returncode()
        keep(cluster.file("backup"), "replicas/backup")
        said["replicas"]["backup"] = listed.split()


def node_state():
    """Node 1 of three. Node 3 dies and returns, the expected votes are raised, and the file is reloaded."""
    transport = "udps" if has_command("create") else "knet"
    with Cluster(3, transport, start=False, extra="quorum: {provider: corosync_votequorum, expected_votes_tracking: 1}\n") as cluster:
        new_key(cluster)
        one, _, three = (node.start() for node in cluster.nodes)
        wait_ring(cluster, (1, 2, 3))
        time.sleep(3)
        three.kill()
        wait_ring(cluster, (1, 2))
        three.start()
        wait_ring(cluster, (1, 2, 3))
        one.run("corosync-cfgtool", "-R").check_returncode()
        one.run("corosync-quorumtool", "-e", 4).check_returncode()
        if (TREE / "libs/rsm/include").exists():
            replicas(cluster)
        time.sleep(3)
        grants(one)
        if has_command("report"):
            report(cluster, one)
        if has_program("corosync-blackbox"):
            printed = one.run("corosync-blackbox").stdout.splitlines()
            said["flight_data"] = [line for line in printed if re.match(r"(error|warning|notice) ", line)]
            keep(Path(one.state_dir, "fdata").resolve(), "fdata")
        text = one.run("corosync-quorumtool", "-s").stdout
        said["ring"] = int(re.search(r"Ring ID: +\w+\.(\w+)", text)[1], 16)
        said["expected_votes"] = int(re.search(r"Expected votes: +(\d+)", text)[1])
        said["events"] = one.events()
        for node in cluster.nodes:
            node.stop()
        for path in Path(one.state_dir).iterdir():
            if not path.name.startswith("fdata"):
                keep(path, f"node/state/{path.name}")
        keep(cluster.config, "node/motet.yaml")
        keep(cluster.network.key, "node/authkey")


def session_over_rdma():
    """Membership stores its number first, and may then end for lack of a device."""
    with Cluster(3, start=False) as cluster:
        cluster.write("motet.yaml", Path(cluster.config).read_text().replace("transport: udps", "transport: rdma"))
        cluster.record.crashes_expected = True
        path = Path(cluster.node(1).start().state_dir, "rdma_incarnation_1")
        wait_for("the number of a session over RDMA", lambda: path.exists() and path.stat().st_size, 30)
        cluster.node(1).kill()
        keep(path, f"node/state/{path.name}")


def pair_with_witness():
    """Node 1 survives node 2. The witness also serves another cluster, whose key has been replaced."""
    with Cluster(2, start=False) as cluster:
        new_key(cluster)
        name_witness(cluster, "127.0.0.3")
        one, two = (node.start() for node in cluster.nodes)
        wait_ring(cluster, (1, 2))
        voter = OwnWitness(cluster, "witness")
        for line in (one.ctl("witness", "key").stdout, f"other {'1' * 64}", f"other {'2' * 64}"):
            voter.add(line).check_returncode()
        voter.start("127.0.0.3")
        wait_for("the vote of the witness", lambda: has_vote(one) and has_vote(two) and ": nodes 1 2" in voter.listed(), 60)
        two.kill()
        wait_ring(cluster, (1,))
        wait_for("the record of the survivor", lambda: ": node 1" in voter.listed(), 60)
        time.sleep(2)
        said["chosen_witness"] = one.status()["membership"].get("witness_state", {}).get("identity", "")
        one.stop()
        voter.stop()
        said["witness_list"] = voter.listed()
        keep(voter.directory, "witness")
        for path in Path(one.state_dir).iterdir():
            if path.suffix != ".log":
                keep(path, f"pair/state/{path.name}")
        keep(cluster.config, "pair/motet.yaml")
        keep(cluster.network.key, "pair/authkey")


def check_neutral():
    boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    own = [os.path.abspath(sys.argv[2]), str(HERE.parents[1]), os.environ["MOTET_FREEZING"], boot]
    for path in (path for path in OUT.rglob("*") if path.is_file()):
        content = gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()
        if found := [text for text in own if re.search(rb"(?<![\w-])%s(?![\w-])" % re.escape(text.encode()), content)]:
            sys.exit(f"{path} has {found[0]} of this machine in it")


socket.sethostname("node1")
run("ip", "link", "set", "lo", "up")
os.environ["LD_LIBRARY_PATH"] = LIBRARIES
shutil.rmtree(OUT, ignore_errors=True)
OUT.mkdir(parents=True)
with tempfile.TemporaryDirectory() as folder:
    configurations(Path(folder))
node_state()
session_over_rdma()
if has_program("motet-witness"):
    pair_with_witness()
(OUT / "said.json").write_text(json.dumps(said, indent=1) + "\n")
check_neutral()
