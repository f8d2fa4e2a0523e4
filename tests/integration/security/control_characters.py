#!/usr/bin/env python3
"""No tool passes on a client's control characters or lets them forge a line, and ordinary text stays as it is."""

from __future__ import annotations

import contextlib
import json
import os
import re
import subprocess
import sys
import tty
from pathlib import Path

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, Node, wait_for
from harness.build import CLIENTS, has_knet

ORDINARY = "Büro\\śą€".encode()  # some bytes of these letters are C1 where they stand alone
ODD = b"QZ\x1b\x7f\xc2\x9b\x9b\r\nforged\t\x07" + ORDINARY  # the name of a process keeps 15 bytes
SHOWN = b"QZ??????forged??" + ORDINARY
HARM = re.compile("[\x00-\x08\x0b-\x1f\x7f-\x9f\udc80-\udcff]|^forged|forged\t", re.M)
QUORUM = "quorum:\n  provider: corosync_votequorum\n  expected_votes: 3\n  device:\n    model: net\n    votes: 1\n"

# What each command has to show, so that it does not pass by printing nothing.
COMMANDS = {
    "corosync-cmapctl": b"app.text (str) = " + SHOWN + b"\n",
    "corosync-cmapctl -b app.": b"app.bytes (bin) = QZ\\x1B",
    "corosync-cmapctl -g app.text": SHOWN,
    "corosync-cmapctl -q -g app.text": SHOWN,
    "corosync-cmapctl -m stats": b"QZ",
    "corosync-cpgtool": b"QZ\\x1B",
    "corosync-cpgtool -e": SHOWN,
    "corosync-cpgtool -e -n": b"crmd\0\n",
    "corosync-cpgtool -e -d ,": SHOWN,
    "corosync-quorumtool -s": SHOWN,
    "corosync-quorumtool -l": SHOWN,
    "corosync-cfgtool -s": SHOWN if has_knet() else b"LINK",
    "corosync-cfgtool -n": b"Local node",
    "corosync-blackbox": b"QZ",
    "motetctl top --once": b"QZ",
    "motetctl why --verbose": b"The ring",
}
WITH_JSON = {
    "confdb dump": "Büro".encode(),
    "confdb get app.text": "Büro".encode(),
    "sam list": b"QZ",
    "lock --list": b"QZ",
    "groups": b"QZ",
    "quorum": b"QZ",
    "metrics": b"QZ",
    "status": b"node1",
    "events": b"start",
    "health": b":",
}
FOLLOWERS = (
    "corosync-cmapctl -t app.text",
    "corosync-cmapctl -b -T app.",
    "motetctl confdb watch app",
    "motetctl --json confdb watch app",
)

checks = Checks()


def output(node: Node, *words: str) -> bytes:
    return node.client(*words, text=False, stderr=subprocess.STDOUT).communicate(timeout=60)[0]


def judge(what: str, printed: bytes) -> None:
    text = printed.replace(b"crmd\0", b"crmd").decode(errors="surrogateescape")
    harmful = [line for line in text.split("\n") if HARM.search(line)]
    checks.that(f"{what} prints only text", not harmful, ascii(harmful[:3]))


def shows(node: Node, command: str, wanted: bytes, *more: str) -> None:
    printed = b""

    def is_there() -> bool:
        nonlocal printed
        printed = output(node, *command.split(), *more)
        return wanted in printed

    wait_for(f"{wanted!r} from {command}", is_there, 30, lambda: printed[-1500:])
    judge(command, printed)


def follow(node: Node, command: str) -> Path:
    path = Path(node.cluster.file(command))
    with path.open("wb") as file:
        node.client(*command.split(), stdin=subprocess.PIPE, stdout=file)

    def listens() -> bool:
        node.run("corosync-cmapctl", "-s", "app.text", "str", os.urandom(4).hex())
        return b"app.text" in path.read_bytes()

    wait_for(command, listens, 30)
    return path


def on_terminal(node: Node, *words: str) -> bytes:
    ours, theirs = os.openpty()
    tty.setraw(theirs)
    node.client(*words, stdout=theirs).wait(60)
    os.close(theirs)
    with open(ours, "rb", buffering=0) as screen, contextlib.suppress(OSError):  # EIO if nothing was printed
        return screen.read(4096)
    return b""


def stored_data(node: Node) -> None:
    app = str(json.loads(output(node, "motetctl", "--json", "sam", "list"))["applications"][0]["id"])
    shows(node, "motetctl sam show", b"QZ", app)
    shows(node, "motetctl --json sam show", b"QZ", app)
    wait_for("sam data to give a pipe the very bytes", lambda: output(node, "motetctl", "sam", "data", app) == ODD, 30)
    seen = on_terminal(node, "motetctl", "sam", "data", app)
    checks.that("sam data gives a terminal only text", seen == SHOWN, seen)


def directories(node: Node) -> None:
    folder = Path(node.cluster.file(os.fsdecode(ODD)))
    folder.mkdir()
    shows(node, "motetctl rsm show", SHOWN, str(folder))
    shows(node, "motetctl --json rsm show", b"QZ", str(folder))
    (folder / os.fsdecode(ODD + b".key")).write_bytes(ODD + b" " + b"0" * 64)
    shows(node, "motet-witness --list --directory", SHOWN + b".key", str(folder))


def main() -> None:
    with Cluster(1, transport="knet" if has_knet() else "udps", extra=QUORUM + "logging:\n  debug: on\n", **UNHURRIED) as cluster:
        node = cluster.nodes[0]
        followed = {command: follow(node, command) for command in FOLLOWERS}
        client = node.client(sys.executable, f"{CLIENTS}/odd_names.py", ODD.hex(), stdin=subprocess.PIPE, stderr=None)
        node.client("motetctl", "lock", os.fsdecode(ODD), "--", "cat", stdin=subprocess.PIPE, stderr=None)
        for command, path in followed.items():
            wait_for(f"the last change from {command}", lambda: re.search(b"app.text.*QZ", path.read_bytes()), 30)
            judge(command, path.read_bytes())
        for command, wanted in COMMANDS.items():
            shows(node, command, wanted)
        for command, wanted in WITH_JSON.items():
            shows(node, f"motetctl {command}", wanted)
            shows(node, f"motetctl --json {command}", wanted)
        output(node, "corosync-cmapctl", "-s", "quorum.provider", "str", os.fsdecode(ODD))
        shows(node, "corosync-quorumtool -s", b"provider:  " + SHOWN)
        stored_data(node)
        directories(node)
        judge("the daemon", Path(node.log_path).read_bytes())
        client.communicate(timeout=60)
    checks.end()


if __name__ == "__main__":
    main()
