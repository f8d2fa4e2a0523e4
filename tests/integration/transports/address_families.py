#!/usr/bin/env python3
"""Host names get the addresses that Corosync gives them, unless the other nodes answer in the other family. The test has a network, an
/etc/hosts and a name server of its own."""

import glob
import os
import re
import socket
import subprocess
import sys
import threading
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, wait_for
from harness.build import binary, need_corosync, need_knet, need_namespaces
from harness.cases import side_by_side

INSIDE = "MOTET_TEST_OWN_NAMES"
FAMILIES = {4: ("10.0.0.", socket.AF_INET, 1), 6: ("fd00::", socket.AF_INET6, 28)}  # with the type of their records
served = set()  # the families in which the name server knows hostN


def serve(server):
    while True:
        query, asker = server.recvfrom(512)
        end = query.index(0, 12) + 5
        known = re.fullmatch(rb"\x05host(\d)\0", query[12 : end - 4]) if served else None
        records = [
            b"\xc0\x0c" + query[end - 4 : end] + bytes([0, 0, 0, 0, 0, len(packed)]) + packed
            for prefix, family, kind in map(FAMILIES.get, served)
            if known and kind == query[end - 3]
            for packed in [socket.inet_pton(family, prefix + known[1].decode())]
        ]
        head = query[:2] + bytes([0x85, 0x80 if known else 0x83, 0, 1, 0, len(records), 0, 0, 0, 0])
        server.sendto(head + query[12:end] + b"".join(records), asker)


def names(hosts=(), server=(), of=(1, 2, 3), sources="files dns"):
    Path("/etc/hosts").write_text("".join(f"{FAMILIES[family][0]}{n} host{n}\n" for family in hosts for n in of))
    Path("/etc/nsswitch.conf").write_text(f"passwd: files\ngroup: files\nhosts: {sources}\n")
    served.clear()
    served.update(server)


def set_up(folder):
    script = "ip link set lo up; hostname host1; ip link add eth0 up type veth peer name other; ip link set other up\n"
    script += "".join(f"ip address add 10.0.0.{n}/32 dev eth0; ip address add fd00::{n}/128 dev eth0 nodad\n" for n in (1, 2, 3, 9))
    for name, text in {"hosts": "", "nsswitch.conf": "", "host.conf": "multi on", "resolv.conf": "nameserver 127.0.0.1"}.items():
        script += f"echo '{text}' >{folder}/{name}; chmod 644 {folder}/{name}; mount --bind {folder}/{name} /etc/{name}\n"
    subprocess.run(["sh", "-ec", script], check=True, timeout=30)
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    threading.Thread(target=serve, args=(server,), daemon=True).start()


def table(checks, files):
    """Left out are the machines on which Corosync does not start, or takes a link-local address from myhostname that no peer has."""
    need_corosync()
    nodes = "".join(f"node {{\nnodeid: {n}\nname: host{n}\nring0_addr: host{n}\n}}\n" for n in (1, 2))
    orders = ["files dns"] + ["files dns myhostname", "files myhostname dns"] * bool(glob.glob("/usr/lib/*/libnss_myhostname.so.2"))
    choices = ((), (4,), (6,), (4, 6))
    key = files.write("key", "k" * 256)
    os.chmod(key, 0o400)
    compared = 0
    for version in ("", "ipv4", "ipv6", "ipv4-6", "ipv6-4"):
        totem = f"version: 2\ncluster_name: t\nsecauth: on\nkeyfile: {key}\n" + (f"ip_version: {version}\n" if version else "")
        logging = "logging {\ndebug: on\nto_stderr: yes\nto_syslog: no\n}\n"
        file = files.write("corosync.conf", f"totem {{\n{totem}}}\nnodelist {{\n{nodes}}}\n{logging}")
        different = []
        for sources, hosts, server in ((o, h, s) for o in orders for h in choices for s in choices):
            names(hosts, server, sources=sources)
            theirs = subprocess.run(["corosync", "-t", "-c", file], capture_output=True, text=True, timeout=30)
            if theirs.returncode != 0 or "resolved as fe80:" in theirs.stderr:
                continue
            wanted = dict(re.findall(r"address of host(\d) resolved as (\S+)", theirs.stderr))
            ours = subprocess.run([binary("motet-config"), "--config", file, "--snapshot-fd", "1"], capture_output=True, timeout=30)
            found = re.findall(rb"motet\.address\.(\d)\.0\W*(10\.0\.0\.\d|f\w+::[\w:]+)", ours.stdout)
            compared += len(wanted) == 2
            if {str(int(place) + 1): address.decode() for place, address in found} != wanted:
                different.append((sources, hosts, server, wanted, found, ours.stderr))
        checks.that(f"ip_version '{version}': the addresses are Corosync's", not different, different[:3])
    checks.that(f"{compared} machines are compared", compared >= 50 * len(orders))


def troubles(node):
    return "\n".join(node.report("health")["health"]["troubles"])


def peer_address(node, peer):
    return next(member["address"] for member in node.status()["membership"]["members"] if member["id"] == peer)


def follows_the_others(checks, transport):
    with Cluster(3, transport, start=False) as area:
        one, two, three = area.nodes
        Path(area.config).write_text(Path(area.config).read_text().replace("ring0_addr: 127.0.0.", "ring0_addr: host"))
        names(hosts=[6])
        one.start(), two.start()
        area.wait_members(2, on=(1, 2))
        names(hosts=[4], server=[6])  # the file and the name server differ
        three.start()
        checks.that(f"{transport}: a node joins peers that have the other family", area.wait_members(3, seconds=60), area.log_tails())
        checks.that("and Health advises ip_version", wait_for("Health", lambda: "set totem.ip_version to ipv6" in troubles(three), 30))
        ring, reload = one.ring(), one.run("corosync-cfgtool", "-R")
        stays = reload.returncode == 0 and one.ring() == ring and peer_address(one, 2) == "fd00::2"
        checks.that("a reload of the unchanged file keeps the family", stays, (reload, one.log()))

        Path("/etc/hosts").write_text("fd00::1 host1\nfd00::9 host2\nfd00::3 host3\n")
        area.must(1, "nft", "table inet t { chain i { type filter hook input priority 0; ip6 daddr fd00::9 drop; }; }")
        reload = one.run("corosync-cfgtool", "-R")
        stays = reload.returncode == 7 and one.ring() == ring and peer_address(one, 2) == "fd00::2"
        checks.that("a name's new address is tried, and the link stays", stays, (reload, one.log()))

        three.stop()
        names(hosts=[4], of=[3])  # as from myhostname, while the name server is away
        three.start().wait_log("is ready")
        names(server=[6])
        checks.that("a node that had to guess revises its guess", area.wait_members(3, seconds=60), area.log_tails())


def case(name):
    checks = Checks()
    with Cluster(1, start=False) as files:
        set_up(files.dir)
        if name == "table":
            table(checks, files)
        else:
            follows_the_others(checks, name)
    checks.end()


if __name__ == "__main__":
    need_namespaces()
    need_knet()
    if len(sys.argv) == 1:
        sys.exit(side_by_side([["table"], ["knet"], ["udps"], ["udpu"]], 4)[0])
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "--net", "--mount", "--uts", sys.executable, *sys.argv])
    case(sys.argv[1])
