#!/usr/bin/env python3
"""What motet-witness --add takes and refuses, and what it keeps."""

import hashlib
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, binary

checks = Checks()


def key(number):
    return f"{number:064x}"


def fingerprint(number):
    digest = hashlib.sha256(key(number).encode()).digest()[:8]
    return f"{int.from_bytes(digest, 'big'):016x}"


with tempfile.TemporaryDirectory() as name:
    folder = Path(name)

    def run(*words, line=""):
        command = [binary("motet-witness"), "--directory", name, *words]
        return subprocess.run(command, input=line, text=True, capture_output=True, timeout=60)

    def add(line):
        return run("--add", "-", line=line + "\r\n")

    checks.that("a first key is added", "Added: shop" in add(f"shop {key(1)} {fingerprint(1)}").stdout)
    identity = (folder / "identity").read_text()
    other = add(f"shop {key(2)} {fingerprint(2)}")
    checks.that("another cluster of that name is refused", other.returncode == 1 and "quorum.witness.id" in other.stderr, other)
    checks.that("and has changed nothing", key(1) in (folder / "shop.key").read_text() and not (folder / "shop.old").exists())
    checks.that("the successor of a key is taken", "Key replaced" in add(f"shop {key(3)} {fingerprint(9)},{fingerprint(1)}").stdout)
    checks.that("the earlier key is listed", "an earlier key still has access" in run("--list").stdout)
    for number in range(4, 12):
        add(f"shop {key(number)}")
    kept = (folder / "shop.old").read_text().split()
    checks.that("lines without fingerprints replace, and the oldest key stays", kept == [key(1), key(8), key(9), key(10)], kept)
    checks.that("the identity stays", (folder / "identity").read_text() == identity)
    run("--remove", "shop")
    checks.that("a removed cluster leaves nothing", not list(folder.glob("shop*")))

    for number in range(512):
        (folder / f"c{number}.key").write_text(f"c{number} {key(number)}\n")
    full = add(f"more {key(600)}")
    checks.that("the 513th cluster is refused", full.returncode == 1 and "512" in full.stderr and not (folder / "more.key").exists(), full)
    checks.that("a full witness takes a new key of one of its clusters", add(f"c7 {key(601)}").returncode == 0)
checks.end()
