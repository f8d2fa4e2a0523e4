#!/usr/bin/env python3
"""A corosync.conf that names no cipher is encrypted if its key exists at the start, and no reload changes that."""

import os
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, Node, need_knet, wait_for
from harness.build import corosync_must_encrypt

LINE = '"crypto_cipher: none"'
checks = Checks()


def write(cluster: Cluster, totem: str) -> None:
    """The file of node 1 is silent, and that of node 2 has these lines more."""
    nodes = "".join(f"node {{\nnodeid: {n}\nring0_addr: {address}\n}}\n" for n, address in enumerate(cluster.network.addresses, 1))
    head = f"version: 2\ncluster_name: silent\nkeyfile: {cluster.file('key')}\ninterface {{\nmcastport: {cluster.network.port}\n}}\n"
    for node, lines in zip(cluster.nodes, ("", totem)):
        node.config = cluster.write(f"{node.number}.conf", f"totem {{\n{head}{lines}}}\nnodelist {{\n{nodes}}}\n")


def is_clear(node: Node) -> bool:
    return "UNENCRYPTED" in node.ctl("status").stdout


def warns(node: Node) -> bool:
    return "[key-unused]" in node.ctl("status").stdout


def reloads(cluster: Cluster, what: str) -> None:
    done = cluster.node(1).run("corosync-cfgtool", "-R")
    checks.that(f"a reload works {what}", done.returncode == 0 and cluster.wait_members(2), done)


def start(cluster: Cluster) -> Node:
    for node in cluster.nodes:
        node.start()
    cluster.wait_members(2)
    return cluster.node(1)


def with_a_key() -> None:
    with Cluster(2, start=False) as cluster:
        os.link(cluster.file("authkey"), cluster.file("key"))
        write(cluster, "crypto_cipher: aes256\n")
        node = start(cluster)
        checks.that("a silent file forms an encrypted ring with one that names only the cipher", not is_clear(node) and not warns(node))
        reloads(cluster, "with the key")
        silent = Path(node.config).read_text()
        Path(node.config).write_text(silent.replace("totem {\n", "totem {\ncrypto_hash: sha256\n"))
        done = node.run("corosync-cfgtool", "-R")
        checks.that("a hash alone does not turn the cipher off", "would turn encryption off" in done.stderr and not is_clear(node), done)
        Path(node.config).write_text(silent)
        os.unlink(cluster.file("key"))
        done = node.run("corosync-cfgtool", "-R")
        checks.that("without it a reload fails, and the node goes on encrypting", done.returncode != 0 and not is_clear(node), done)
        checks.that("which config needs foresees", node.ctl("config", "needs").returncode == 1)


def a_key_appears() -> None:
    with Cluster(2, start=False) as cluster:
        write(cluster, "")
        node = start(cluster)
        checks.that("without a key it sends clear text", is_clear(node) and not warns(node))
        os.link(cluster.file("authkey"), cluster.file("key"))
        reloads(cluster, "after a key has appeared")
        wait_for("the warning", lambda: warns(node), 30)
        checks.that("the text stays clear", is_clear(node))
        for words in (["status"], ["config", "needs"]):
            done = node.ctl(*words)
            checks.that(f"{' '.join(words)} names the line", LINE in " ".join((done.stdout + done.stderr).split()), done)
        for file in (Path(one.config) for one in cluster.nodes):
            file.write_text(file.read_text().replace("totem {\n", "totem {\ncrypto_cipher: none\n"))
        reloads(cluster, "with that line")
        wait_for("the end of the warning", lambda: not warns(node), 30)
        node.stop()
        checks.that("and the node comes back from a restart", node.start().wait_members(2) and is_clear(node))


def beside_corosync() -> None:
    with Cluster("mc", start=False) as cluster:
        for node in cluster.nodes:
            file = Path(node.config)
            file.write_text("".join(line for line in file.read_text().splitlines(True) if "crypto_" not in line))
        checks.that("Corosync reads a silent file in the same way", not is_clear(start(cluster)))


need_knet()
with_a_key()
a_key_appears()
if corosync_must_encrypt() and os.geteuid() == 0:
    beside_corosync()
checks.end()
