#!/usr/bin/env python3
"""A device's extra information reaches every node that knows of it, by the library and by corosync-quorumtool."""

import os
import signal
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, has_corosync, has_knet, wait_for
from harness.build import corosync_release

DEVICE = "device {; model: net; votes: 1; net {; host: 127.0.0.1; }; }"
LIBRARY = """import ctypes as c
v, h, size, room = c.CDLL("libvotequorum.so.8"), c.c_uint64(), c.c_uint32(), c.create_string_buffer(4096)
assert v.votequorum_initialize(c.byref(h), None) == 1
"""
LONGEST = "bytes(range(256)) * 16"
checks = Checks()


def call(cluster: Cluster, number: int, expression: str) -> str:
    return cluster.must(number, sys.executable, "-c", f"{LIBRARY}print({expression})").strip()


def tool_of(cluster: Cluster, number: int) -> str:
    return "/usr/sbin/corosync-quorumtool" if cluster.kinds[number - 1] == "c" else binary("corosync-quorumtool")


def tool(cluster: Cluster, number: int, *words: str) -> subprocess.CompletedProcess[str]:
    return cluster.run(number, tool_of(cluster, number), *words)


def shows(cluster: Cluster, numbers: list[int], text: str, count: int = 1) -> bool:
    def lists() -> list[str]:
        return [tool(cluster, number, "-l", "-p").stdout for number in numbers]

    return wait_for(f"{count} times '{text}'", lambda: all(one.count(text) == count for one in lists()), 30, lists)


peer = "c" if has_corosync() and has_knet() else "m"
with Cluster("mm" + peer, token=1000, rr="no", quorum=DEVICE) as ring:
    knowing = [1, 2] if peer == "c" and corosync_release() < (3, 2) else [1, 2, 3]
    refused = tool(ring, 1, "-X", "early")
    checks.that("without a device it is refused", refused.stderr == "Failed to set extra info CS_ERR_NOT_EXIST\n", refused)
    watched = Path(ring.file("watched"))
    with watched.open("w") as out:
        ring.node(2).client(tool_of(ring, 2), "-W", "qx", stdout=out)
    wait_for("the watch", lambda: watched.read_text() == "Watching for updates:\nQuorate\n", 30, watched.read_text)
    for number in knowing:
        assert call(ring, number, "v.votequorum_qdevice_register(h, b'dev')") == "1"
        tool(ring, number, "-X", f"of {number}").check_returncode()
    checks.that("each node lists that of all", shows(ring, knowing, " [of ", len(knowing)))
    worker = ring.node(2).pids()["motet-quorum"]
    os.kill(worker, signal.SIGKILL)
    wait_for("a new worker", lambda: ring.node(2).pids().get("motet-quorum", worker) != worker, 30)
    checks.that("also after its worker was replaced", shows(ring, [2], " [of 1]"))

    said = [call(ring, 1, f"v.votequorum_set_qdevice_extra_info(h, {size}, {LONGEST} + b'x')") for size in (4097, 4096)]
    checks.that("4096 bytes are taken, and no more", said == ["7", "1"] and shows(ring, knowing, " [4096 bytes: 00 01 02 "), said)
    get = "v.votequorum_get_qdevice_extra_info(h, {}, c.byref(size), room)"
    said = [call(ring, number, f"{get.format(1)}, size.value, room.raw == {LONGEST}, {get.format(9)}") for number in knowing]
    checks.that("and are read back whole; an unknown node has none", set(said) == {"1 4096 True 12"}, said)

    tool(ring, 1, "-C").check_returncode()
    checks.that("it can be cleared", shows(ring, knowing, "bytes", 0))
    wait_for("the last line of the watch", lambda: "         1 <unset>\n" in watched.read_text(), 30, watched.read_text)
    checks.that("the watch has seen each change", "         1 of 1\n" in watched.read_text() and "1 4096 bytes" in watched.read_text())

    tool(ring, 1, "-X", "again").check_returncode()
    ring.node(2).stop()
    ring.node(2).start()
    ring.wait_members(3)
    checks.that("a restarted node learns that of the others", shows(ring, [2], " [again]"))
    assert call(ring, 2, "v.votequorum_qdevice_register(h, b'dev')") == "1"
    checks.that("and its own is gone", shows(ring, knowing, " [of 2]", 0))
    tool(ring, 1, "-f").check_returncode()
    checks.that("as is that of an unregistered device", shows(ring, knowing, " [again]", 0))
checks.end()
