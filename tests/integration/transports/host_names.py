#!/usr/bin/env python3
"""Peers that are given by host name: one without an address is down, a name is followed to its new address, and a name server
that is silent costs nothing. The test has a network, an /etc/hosts and a name server of its own."""

from __future__ import annotations

import os
import socket
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster
from harness.build import need_knet, need_namespaces

INSIDE = "MOTET_TEST_OWN_NAMES"


def lay_over(path: str, text: str, folder: str) -> None:
    own = Path(folder, os.path.basename(path))
    own.write_text(text)
    own.chmod(0o644)
    subprocess.run(["mount", "--bind", own, path], check=True, timeout=10)


def hosts(**last: int) -> None:
    Path("/etc/hosts").write_text("".join(f"127.0.0.{number} {name}\n" for name, number in last.items()))


def by_name(area: Cluster) -> None:
    file = Path(area.config)
    file.write_text(file.read_text().replace("ring0_addr: 127.0.0.", "ring0_addr: host"))


def follows(checks: Checks, transport: str) -> None:
    with Cluster(3, transport, start=False) as area:
        one, two, three = area.nodes
        by_name(area)
        hosts(host1=1)
        one.start()
        checks.that(f"{transport}: a node starts without the names of its peers", one.wait_members(1), one.log())
        checks.that("and says so", all("the name host3 does not resolve" in one.ctl(view).stdout for view in ("links", "status")))
        check = subprocess.run(one.command("--check"), capture_output=True, timeout=30, check=False)
        checks.that("the check only warns", check.returncode == 0, check)
        hosts(host1=1, host2=2)
        two.start()
        checks.that("a name that comes is found", area.wait_members(2, on=(1, 2)), area.log_tails())
        ring = one.ring()
        hosts()
        reload = one.run("corosync-cfgtool", "-R")
        checks.that("a reload without any name keeps the addresses", reload.returncode == 0 and one.ring() == ring, (reload, one.log()))
        hosts(host1=1, host2=2, host3=3)
        reload = one.run("corosync-cfgtool", "-R")
        news = "host3 (node 3, link 0): no address -> 127.0.0.3"
        checks.that("a reload tells a new address, unless it is known", news in reload.stderr or one.wait_log(f"address: {news}"), reload)
        hosts(host1=1, host2=2, host3=4)
        for node in (one, two):
            node.wait_log("127.0.0.3 -> 127.0.0.4", 40)
        one.wait_standing()
        checks.that("a name is followed without a new ring", one.ring() == ring, one.log())
        three.start()
        checks.that("and its node joins", area.wait_members(3), area.log_tails())


def address(verb: str, last: int) -> None:
    subprocess.run(["ip", "address", verb, f"10.0.0.{last}/32", "dev", "lo"], check=True, timeout=10)


def comes_late(checks: Checks, transport: str) -> None:
    """The second node starts with a name whose address is not there, and gets another."""
    with Cluster(2, transport, start=False) as area:
        by_name(area)
        Path("/etc/hosts").write_text("10.0.0.1 host1\n10.0.0.2 host2\n")
        address("replace", 1)
        for node in area.nodes:
            node.start()
        area.node(2).wait_log("is ready" if transport in ("udps", "knet") else "is not an address of this machine yet", 30)
        address("add", 3)
        Path("/etc/hosts").write_text("10.0.0.1 host1\n10.0.0.3 host2\n")
        checks.that(f"{transport}: a node waits for its address and follows its name", area.wait_members(2, seconds=60), area.log_tails())
        address("delete", 3)


def silent_server(checks: Checks) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server, Cluster(8, start=False) as area:
        server.bind(("127.0.0.1", 53))
        by_name(area)
        hosts(host7=7, host8=8)
        for node in area.nodes[6:]:
            node.start()
        checks.that("a silent name server does not cost the names of /etc/hosts", area.wait_members(2, on=(7, 8), seconds=30), area.log(8))


def main() -> None:
    if INSIDE not in os.environ:
        need_namespaces()
        need_knet()
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, __file__])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True, timeout=10)
    checks = Checks()
    with Cluster(1, start=False) as files:
        lay_over("/etc/hosts", "", files.dir)
        lay_over("/etc/resolv.conf", "nameserver 127.0.0.1\n", files.dir)
        lay_over("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n", files.dir)
        for transport in ("udps", "knet", "udpu", "udp"):
            follows(checks, transport)
            comes_late(checks, transport)
        silent_server(checks)
    checks.end()


if __name__ == "__main__":
    main()
