#!/usr/bin/env python3
"""motetctl and files: a check says what a start would, a converted file is valid, and create leads from nothing to a cluster's files."""

from __future__ import annotations

import os
import re
import socket
import stat
import subprocess
import sys
import tempfile

sys.path[0] += "/.."
from harness import BUILD, Checks, need_knet

HERE = "totem:\n  version: 2\n  cluster_name: demo\nnodelist:\n  - nodeid: 1\n    name: alpha\n    ring0_addr: 127.0.0.1\n"
ELSEWHERE = HERE.replace("127.0.0.1", "192.0.2.77").replace("alpha", "far-away")
NODES = "".join(f" node {{\n  nodeid: {n}\n  ring0_addr: 192.0.2.{n}\n }}\n" for n in (1, 2, 3))
THREE_AS_PAIR = f"totem {{\n version: 2\n}}\nquorum {{\n provider: corosync_votequorum\n two_node: 1\n}}\nnodelist {{\n{NODES}}}\n"


def motetctl(*words: str) -> "subprocess.CompletedProcess[str]":
    """Runs motetctl; its messages about files are on standard error."""
    program = os.path.join(BUILD, "motetctl")
    done = subprocess.run([program, *words], text=True, capture_output=True, timeout=30, check=False)
    # Distributions build in a chroot, where an ordinary user gets no namespaces.
    done.stderr = re.sub(r"motet-config: not enforced here: .*own namespaces.*\n", "", done.stderr)
    return done


def write(path: str, text: str | bytes, mode: int = 0o644) -> str:
    """A file with this content and mode."""
    if os.path.exists(path):
        os.unlink(path)
    with open(path, "wb") as f:
        f.write(text.encode() if isinstance(text, str) else text)
    os.chmod(path, mode)
    return path


def check(checks: Checks, folder: str) -> None:
    """The key, log files and addresses of this machine."""
    file = write(f"{folder}/motet.yaml", HERE)
    for what, size, mode, said in (
        ("without its key", 0, 0, "authkey: the cluster's key cannot be read"),
        ("with half a key", 100, 0o400, "100 bytes, but a key has at least 128"),
        ("with an open key", 256, 0o644, "mode 644 lets others read"),
    ):
        if size:
            write(f"{folder}/authkey", os.urandom(size), mode)
        p = motetctl("config", "check", file)
        checks.that(f"a file {what} is refused", p.returncode == 1 and said in p.stderr and "valid" not in p.stdout, p)
    write(f"{folder}/authkey", os.urandom(256), 0o400)
    p = motetctl("config", "check", file)
    checks.that("and valid with a good one", (p.returncode, p.stdout, p.stderr) == (0, f"{file}: valid\n", ""), p)

    write(file, HERE + f"logging:\n  to_logfile: yes\n  logfile: {folder}/none/motet.log\n")
    p = motetctl("config", "check", file)
    checks.that("a log folder that is missing is told", p.returncode == 0 and f"{folder}/none does not exist" in p.stderr, p)

    write(file, ELSEWHERE)
    p = motetctl("config", "check", file)
    checks.that("a machine outside the cluster can check", p.returncode == 0 and "not in the nodelist" in p.stderr, p)
    p = motetctl("config", "check", file, "--node", "1")
    checks.that("also for one of its nodes", p.returncode == 0 and "far-away is another machine" in p.stderr, p)


def address(checks: Checks, folder: str) -> None:
    """A node that is this machine by its name, with an address that is not there: knet can wait for it, UDP cannot."""
    mine = ELSEWHERE.replace("far-away", socket.gethostname().split(".", maxsplit=1)[0])
    for transport, code in (("knet", 0), ("udps", 1)):
        file = write(f"{folder}/motet.yaml", mine.replace("totem:\n", f"totem:\n  transport: {transport}\n"))
        p = motetctl("config", "check", file)
        told = "192.0.2.77 is not an address of this machine now" in p.stderr
        checks.that(f"an address that is missing is told with {transport}", p.returncode == code and told, p)


def convert(checks: Checks, folder: str) -> None:
    """There and back, with the key that the file had."""
    file = write(f"{folder}/motet.yaml", HERE)
    conf = motetctl("config", "convert", file)
    checks.that("the key's place is kept", f"keyfile: {folder}/authkey" in conf.stdout, conf)
    back = write(f"{folder}/any-name", conf.stdout)
    p = motetctl("config", "check", back)
    checks.that("the result is valid, and came without a warning", p.returncode == 0 and p.stderr == conf.stderr == "", (p, conf))
    p = motetctl("config", "convert", write(f"{folder}/corosync.conf", THREE_AS_PAIR))
    warned = "two_node" in p.stderr and "would not start" in p.stderr
    checks.that("a fault that only Corosync's syntax may have is named", p.returncode == 0 and "two_node" in p.stdout and warned, p)
    for text in (HERE, conf.stdout):
        clean = motetctl("config", "convert", write(back, text)).stdout
        for mark, end in (("", "\r"), ("", "\r\n"), ("\ufeff", "\n"), ("\ufeff", "\r")):
            p = motetctl("config", "convert", write(back, f"{mark}# ours\n{text}".replace("\n", end)))
            checks.that(f"saved with {mark + end!a} it converts alike", p.returncode == 0 and p.stdout == clean, p)


def create(checks: Checks, folder: str) -> None:
    """From a list of nodes to files and what to do with them."""
    target = f"{folder}/etc"
    words = ("create", "--name", "demo", "--directory", target, "alpha=192.0.2.1", "beta=192.0.2.2", "gamma=192.0.2.3")
    p = motetctl(*words)
    checks.that("create makes a cluster", p.returncode == 0 and "3 nodes, transport udps, encrypted" in p.stdout, p)
    checks.that("and says what comes next", f"scp -p {target}/motet.yaml {target}/authkey root@192.0.2.3:" in p.stdout, p)
    names = sorted(os.listdir(target))
    key = os.stat(f"{target}/authkey")
    own = (stat.S_IMODE(key.st_mode), key.st_size) == (0o400, 256)
    checks.that("with a key of its own", own and names == ["authkey", "motet.yaml"], names)
    again = motetctl(*words)
    checks.that("no cluster is overwritten", again.returncode == 1 and "is there already" in again.stderr, again)
    p = motetctl(*words, "--replace")
    checks.that("unless asked to", p.returncode == 0 and os.path.exists(f"{target}/authkey.old"), p)
    for what, wrong in (("an address twice", ("a=192.0.2.1", "b=192.0.2.1")), ("half an address", ("a=192.0.2",)), ("no node", ())):
        p = motetctl("create", "--directory", f"{folder}/no", *wrong)
        refused = p.returncode == 2 and p.stderr != ""
        checks.that(f"{what} is refused and leaves nothing", refused and not os.path.exists(f"{folder}/no"), p)


def site_notes(checks: Checks, folder: str) -> None:
    """The stand-in for systemctl answers as systemd 252 does; tests/machines has the real one."""
    copy, first = write(f"{folder}/corosync.service", ""), write(f"{folder}/a b.conf", "[Service]\nType=forking\nRestart=always\n")
    second = write(f"{folder}/c.conf", "[Service]\nRestart=no\nExecStartPre=-/sbin/modprobe softdog\n")
    shown = f'Type=forking\nRestart=no\nFragmentPath={copy}\nDropInPaths="{first}" {second}\nNeedDaemonReload=yes\n'
    shown += "ExecStartPre={ path=/sbin/modprobe ; argv[]=/sbin/modprobe softdog ; ignore_errors=yes ; pid=0 }\n"
    write(f"{folder}/systemctl", f"#!/bin/sh\n[ \"$*\" = 'show corosync.service' ] && cat <<'END'\n{shown}END\n", 0o755)
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
    said = motetctl("list-site-notes").stdout
    wanted = (f"{copy} takes the place", f"{first}: Type=forking", f"{second}: ExecStartPre=-/sbin/modprobe softdog")
    checks.that("what systemd has in force is named with its file", all(one in said for one in wanted), said)
    checks.that("what a later file takes back is not, and no reload is advised", not re.search("Restart=always|daemon-reload", said), said)


def main() -> None:
    """All of it, in a folder that goes away."""
    need_knet()
    checks = Checks()
    with tempfile.TemporaryDirectory(prefix="motet-test-") as folder:
        check(checks, folder)
        address(checks, folder)
        convert(checks, folder)
        create(checks, folder)
        site_notes(checks, folder)
    checks.end()


if __name__ == "__main__":
    main()
