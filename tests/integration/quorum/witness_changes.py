#!/usr/bin/env python3
"""A pair keeps its witness through new addresses, new keys and a sleeping disk, and takes no other for it. The test has a network and an
/etc/hosts of its own."""

import os
import shutil
import subprocess
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, need_namespaces, wait_for
from harness.own_witness import OwnWitness, has_vote, name_witness
from harness.witness import Witness, upsets, wait_not_quorate, wait_together

INSIDE = "MOTET_TEST_OWN_NAMES"
T = 2.2
checks = Checks()


def run(*command):
    return subprocess.run(command, check=True, timeout=60)


def name_has(*last):
    Path("/etc/hosts").write_text("".join(f"127.0.0.{number} gamma\n" for number in last))


def warns(node, text):
    wait_for(f'"{text}" on node {node.number}', lambda: text in node.ctl("status").stdout, 40, lambda: node.ctl("status").stdout)


def state_of(node):
    return node.report("status")["membership"]["witness_state"]


def is_well(node):
    wait_for(f"the health of node {node.number}", lambda: node.ctl("health").returncode == 0, 40, lambda: node.ctl("status").stdout)


def begin(cluster, address):
    name_witness(cluster, "gamma")
    clients = [Witness(cluster, node.start().number) for node in cluster.nodes]
    wait_together(clients)
    witness = OwnWitness(cluster, "first")
    witness.add(cluster.node(1).ctl("witness", "key").stdout).check_returncode()
    witness.start(address)
    return clients, witness


def wait_votes(cluster):
    wait_for("the vote of the witness", lambda: all(map(has_vote, cluster.nodes)), 60, cluster.log_tails)


def new_key(cluster):
    """As another tool would make it."""
    Path(cluster.network.key).write_bytes(os.urandom(256))
    reload = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that("a new key is put into force", reload.returncode == 0, reload)


def addresses_and_keys():
    name_has()
    with Cluster(2, "udps", token=1000, start=False) as cluster:
        one, two = cluster.nodes
        clients, witness = begin(cluster, "127.0.0.9")
        warns(one, "the name of the witness, gamma, does not resolve")
        checks.that("the witness is not blamed for its name", "firewall" not in one.ctl("status").stdout)
        name_has(8, 9)
        wait_votes(cluster)
        warns(one, "gamma (127.0.0.8 is silent, 127.0.0.9), votes")
        began = time.monotonic()
        two.kill()
        wait_together(clients[:1])

        witness.start("127.0.0.8")
        warns(one, "gamma (127.0.0.8, 127.0.0.9 is silent), votes")
        name_has(7)
        witness.start("127.0.0.7")
        wait_for("the new address", lambda: {"address": "127.0.0.7", "answers": True} in state_of(one)["addresses"], 40)
        time.sleep(T)
        checks.steady("the survivor follows the witness to other addresses", not upsets(clients[:1], began), clients[0].words)

        old_line = one.ctl("witness", "key").stdout
        for _ in range(2):
            new_key(cluster)
        warns(one, "lacks the cluster's new key")
        time.sleep(T)
        checks.steady("two new keys cost it nothing", not upsets(clients[:1], began), clients[0].words)
        one.stop()
        client = Witness(cluster, one.start().number)
        began = wait_together([client])
        stored = Path(one.state_dir, "witness_1")
        checks.that("it starts alone with the earlier key", old_line.split()[1] in stored.read_text() and stored.stat().st_mode & 0o77 == 0)
        line = one.ctl("witness", "key").stdout
        checks.that("the witness takes the new one", witness.add(line).returncode == 0 and "earlier key" in witness.listed())
        witness.start("127.0.0.7")
        wait_for("the end of the earlier key", lambda: "earlier key" not in witness.listed() + one.ctl("status").stdout, 30, witness.listed)
        wait_for("the node to forget it", lambda: line.split()[1] in stored.read_text(), 30)
        checks.steady("without a gap", not upsets([client], began), client.words)

        second = OwnWitness(cluster, "second")
        second.add(line)
        shutil.copy(next(witness.directory.glob("*.ring")), second.directory)
        witness.stop()
        second.start("127.0.0.7")
        wait_not_quorate(client)
        warns(one, "another witness answers as gamma")
        checks.that("a node alone takes no other witness", not has_vote(one))
        two.start()
        wait_votes(cluster)
        is_well(one)
        chosen = {state_of(node)["identity"] for node in cluster.nodes}
        checks.that("a whole ring does", chosen == {(second.directory / "identity").read_text().strip()}, chosen)


def copies():
    name_has(8, 9)
    with Cluster(2, "udps", token=1000, start=False) as cluster:
        one, two = cluster.nodes
        _, witness = begin(cluster, "127.0.0.9")
        wait_votes(cluster)
        twin = OwnWitness(cluster, "twin")
        shutil.copytree(witness.directory, twin.directory)
        twin.start("127.0.0.8")
        for node in cluster.nodes:
            warns(node, "the members hear several witnesses as gamma")
        twin.stop()
        is_well(one)

        with Cluster(2, "udps", token=1000, start=False) as copy:
            Path(copy.network.key).write_bytes(Path(cluster.network.key).read_bytes())
            text = Path(cluster.config).read_text().replace(cluster.dir, copy.dir)
            Path(copy.config).write_text(text.replace("ring0_addr: 127.0.0.", "ring0_addr: 127.0.1."))
            copy.node(1).start()
            for node in (one, two, copy.node(1)):
                warns(node, "a copy of this cluster also calls the witness")
            checks.that("the witness names the copy", "a copy of this cluster runs" in witness.log.read_text(), witness.log.read_text())
        is_well(two)


def sleeping_disk():
    name_has(9)
    with Cluster(2, "udps", token=1000, start=False) as cluster:
        one, two = cluster.nodes
        disk, image = cluster.file("first"), cluster.file("image")
        os.mkdir(disk)
        run("mkfs.ext4", "-q", image, "8M")
        run("mount", "-o", "loop", image, disk)
        clients, witness = begin(cluster, "127.0.0.9")
        try:
            wait_votes(cluster)
            wait_for("the record", lambda: "nodes 1 2" in witness.listed(), 30)
            run("fsfreeze", "-f", disk)
            try:
                began = time.monotonic()
                two.kill()
                warns(one, "the disk of the witness gamma is slow")
                time.sleep(3 * T)
                checks.that("the ring waits for the disk", clients[0].read()[-1].members != (1,) and "waits" in one.ctl("status").stdout)
            finally:
                run("fsfreeze", "-u", disk)
            wait_together(clients[:1])
            checks.steady("and quorum does not", not upsets(clients[:1], began), clients[0].words)
            witness.stop()
            run("mount", "-o", "remount,ro", disk)
            witness.start("127.0.0.9")
            warns(one, "cannot write to its disk")
            checks.steady("nor does a disk that fails", not upsets(clients[:1], began), clients[0].words)
        finally:
            witness.stop()
            run("umount", disk)


if INSIDE not in os.environ:
    need_namespaces()
    os.environ[INSIDE] = "1"
    os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, __file__])
run("ip", "link", "set", "lo", "up")
with Cluster(1, start=False) as files:
    for path, text in (("/etc/hosts", ""), ("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n")):
        os.chmod(own := files.write(os.path.basename(path), text), 0o644)
        run("mount", "--bind", own, path)
    addresses_and_keys()
    copies()
    sleeping_disk()
checks.end()
