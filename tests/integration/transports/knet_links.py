#!/usr/bin/env python3
# Runs first: it has the most steps.
"""Transport knet among Motet nodes: failover between links, what is said of a link that is down, wrong keys, and rubbish at line rate.

knet_links.py [failover firewall keys versions rubbish rotation mixed_rotation compression zstd hash_only]: which. By default the short
form of some; MOTET_LONG=1: the long form of all, with 100 replacements of the key.
"""
import os
import re
import shutil
import signal
import sys
import time

sys.path[0] += "/.."
from harness import BUILD, Checks, Cluster, has_corosync, load, need_namespaces, wait_flowing, wait_for
from harness.traffic import JOINED, LEFT, NODEDOWN, NODEUP, check_complete, check_order, view_events


LONG = os.environ.get("MOTET_LONG")
SHORT = ("failover", "keys", "versions", "rubbish", "rotation", "mixed_rotation", "zstd", "hash_only")


def down(cluster, node, peer, link):
    return not cluster.node(node).links().get((peer, link), {"connected": True})["connected"]


def up(cluster, node, peer, link):
    return cluster.node(node).links().get((peer, link), {"connected": False})["connected"]


# Goal: one of two links cut, nobody notices but the links' watch; both cut, the view changes; both back, the ring merges.
def failover(checks):
    with Cluster("mmm", transport="knet", crypto="aes256/sha256", token=3000, links=2, ping="100/1000") as cluster:
        checks.that("failover: three nodes form one ring", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
        wait_for("both links up", lambda: all(up(cluster, n, p, l) for n in (1, 2, 3) for p in (1, 2, 3) if p != n for l in (0, 1)), 10)
        checks.that("failover: two links to each peer, IPv4 and IPv6, are up", sorted(cluster.node(1).links()) == [(2, 0), (2, 1), (3, 0), (3, 1)]
                    and all(entry["connected"] for entry in cluster.node(1).links().values()), cluster.node(1).links())
        time.sleep(3)     # libknet is lenient with a link that is new; only time ends that, and it does not tell
        checks.watch()
        before = [cluster.node(n).ring() for n in (1, 2, 3)]
        running = load(cluster, "one", 60)
        wait_flowing(running)
        cluster.sh("isolate", 3, 0)
        seen = wait_for("link 0 to node 3 down on node 1", lambda: down(cluster, 1, 3, 0), 10)
        checks.that("failover: the cut link is shown as down with a cause", seen and "nothing heard of node 3" in cluster.node(1).links()[3, 0]["cause"], cluster.node(1).links())
        checks.steady("failover: the other link is up", up(cluster, 1, 3, 1), cluster.node(1).links())
        wait_flowing(running)
        cluster.sh("heal", 3, 0)
        checks.that("failover: the link comes back", wait_for("link 0 up", lambda: up(cluster, 1, 3, 0), 15), cluster.node(1).links())
        done = [m.finish(stop=True) for m in running]
        check_order(checks, "failover", done)
        check_complete(checks, "failover", done)
        checks.steady("failover: the ring is the same", [cluster.node(n).ring() for n in (1, 2, 3)] == before, cluster.log_tails(20))

        checks.watch()
        running = load(cluster, "both", 60)
        wait_flowing(running)
        cluster.sh("isolate", 3)
        checks.that("failover: both links cut, the others form a ring without the node", cluster.wait_members(2, (1, 2)), cluster.log_tails())
        cluster.sh("heal", 3)
        checks.that("failover: one ring again", cluster.wait_members(3, (1, 2, 3), 30), cluster.log_tails())
        wait_flowing(running)
        done = [m.finish(stop=True) for m in running]
        check_order(checks, "failover, both links", done)
        for m in done[:2]:
            told = [e for e in view_events(m, done[2]) if e[1] in (NODEDOWN, NODEUP)]
            checks.steady(f"failover, both links: node {m.number} is told of NODEDOWN, then NODEUP", told == [(LEFT, NODEDOWN), (JOINED, NODEUP)], told)
        if checks.bad:
            print(cluster.log_tails(20))


# Goal: why a link is down is said in one line. Method: a firewall on node 1 towards node 2; a neighbour entry on node 3 that sends
# everything for node 1 nowhere.
def firewall(checks):
    with Cluster("mmm", transport="knet", crypto="aes256/sha256", token=1000) as cluster:
        checks.that("firewall: three nodes form one ring", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
        if shutil.which("nft") and cluster.run(1, "nft", "add", "table", "inet", "t").returncode == 0:
            cluster.run(1, "nft", "add", "chain", "inet", "t", "o", "{ type filter hook output priority 0 ; }")
            cluster.run(1, "nft", "add", "rule", "inet", "t", "o", "ip", "daddr", "10.77.0.2", "udp", "dport", "5405", "drop")
            said = wait_for("EPERM", lambda: "EPERM" in cluster.node(1).links().get((2, 0), {}).get("cause", ""), 15)
            cluster.node(1).wait_log("EPERM")
            checks.that("firewall: the errno and the firewall are named", said and re.search("link 0 to node 2 .*EPERM.*firewall", cluster.log(1)), cluster.node(1).links())
            checks.that("firewall: sends that fail are counted per peer", cluster.node(1).links()[2, 0]["send_errors"] > 0 and cluster.node(1).links()[3, 0]["send_errors"] == 0, cluster.node(1).links())
            checks.that("firewall: not one line per packet", len(re.findall("EPERM", cluster.log(1))) <= 2, cluster.log_tails(20))
            said = wait_for("one way", lambda: cluster.node(1).links().get((2, 0), {}).get("one_way") is False and cluster.node(2).links()[1, 0]["connected"] is False, 10)
            cluster.run(1, "nft", "delete", "table", "inet", "t")
            checks.that("firewall: removed, the link comes back", said and wait_for("link up", lambda: up(cluster, 1, 2, 0), 20), cluster.node(1).links())
        else:
            print("skip - firewall: nft does not work here")
        cluster.run(3, "ip", "neigh", "replace", "10.77.0.1", "lladdr", "02:00:00:00:00:99", "dev", "eth0", "nud", "permanent")
        heard = wait_for("one way", lambda: cluster.node(3).links().get((1, 0), {}).get("one_way") is True, 20)
        checks.that("one way: node 3 says that it hears node 1, which does not hear it", heard and
                    cluster.node(3).wait_log("we hear node 1, node 1 does not hear us"), cluster.node(3).links())
        checks.that("one way: node 1 hears nothing and says so", "nothing heard of node 3" in cluster.node(1).links()[3, 0]["cause"], cluster.node(1).links())
        cluster.run(3, "ip", "neigh", "del", "10.77.0.1", "dev", "eth0")
        checks.that("one way: one ring again", wait_for("link up", lambda: up(cluster, 3, 1, 0), 20) and cluster.wait_members(3, (1, 2, 3), 30), cluster.log_tails())


# Goal: a node with another key is refused with one clear line on both sides, and leaves the ring of the others alone.
def keys(checks):
    with Cluster("mmm", transport="knet", crypto="aes256/sha256", token=1000) as cluster:
        cluster.wait_members(3, (1, 2, 3))
        cluster.sh("stop", 3)
        cluster.wait_members(2, (1, 2))
        path = cluster.node(3).file("etc/authkey")
        for content, mode, wanted in ((b"x" * 12, 0o400, "12 bytes, but a key has at least 128"), (b"y" * 200, 0o666, "mode 666 lets others change"), (None, 0, "corosync-keygen")):
            if os.path.exists(path):
                os.unlink(path)
            if content:
                with open(path, "wb") as f:
                    f.write(content)
                os.chmod(path, mode)
            p = cluster.run(3, os.path.join(BUILD, "motet"), "--foreground", "--config", "/etc/corosync/corosync.conf", "--node", "3", timeout=20)
            lines = [line for line in (p.stdout + p.stderr).splitlines() if "authkey" in line]
            checks.that(f"keys: refused with exit code 3 and one line: {wanted}", p.returncode == 3 and len(lines) == 1 and wanted in lines[0], (p.returncode, p.stdout + p.stderr))
        with open(path, "wb") as f:
            f.write(os.urandom(256))
        os.chmod(path, 0o400)
        checks.watch()
        before = [cluster.node(n).ring() for n in (1, 2)]
        cluster.sh("start", 3)
        pattern = "link 0 to node {} .*do not authenticate"
        told = wait_for("a line about the key", lambda: re.search(pattern.format(3), cluster.log(1)) and re.search(pattern.format(1), cluster.log(3)), 15)
        checks.that("keys: both sides say that packets do not authenticate", told, cluster.log_tails(20))
        time.sleep(2)  # in which it must not be said again
        for n, peer in ((1, 3), (3, 1)):
            checks.that(f"keys: node {n} says so once", len(re.findall(pattern.format(peer), cluster.log(n))) == 1, cluster.log_tails(20))
        checks.that("keys: what was refused is counted", cluster.node(1).report("links").get("rejected", {}).get("unauthenticated", 0) > 0, cluster.node(1).report("links"))
        checks.steady("keys: the ring of the others is the same", [cluster.node(n).ring() for n in (1, 2)] == before, cluster.log_tails())


# Goal: a node with an older version of the configuration is named on both sides; it stops in order where Corosync would.
def versions(checks):
    if not has_corosync():
        print("skip - versions beside Corosync: corosync is not installed")
    for kinds in ("mmm", "mmc") if has_corosync() else ("mmm",):
        with Cluster(kinds, transport="knet", crypto="aes256/sha256", token=1000) as cluster:
            cluster.wait_members(3, (1, 2, 3))
            for n in (1, 2, 3):
                cluster.sh("stop", n)
                path = cluster.node(n).config
                with open(path) as f:
                    text = f.read()
                with open(path, "w") as f:
                    f.write(text.replace("totem {", f"totem {{\n  config_version: {3 if n == 3 else 4}", 1))
            for n in (1, 2):
                cluster.sh("start", n)
            checks.that(f"versions, {kinds}: two nodes form one ring", cluster.wait_members(2, (1, 2)), cluster.log_tails())
            cluster.sh("start", 3)
            line = "node 3 has version 3 of the configuration, this node 4: copy the newer file to it"
            for n in (1, 2):
                told = wait_for(f"a line on node {n}", lambda: line in cluster.log(n), 20)
                checks.that(f"versions, {kinds}: node {n} names node 3 as the one behind", told and cluster.log(n).count(line) == 1, cluster.log_tails(20))
            if kinds == "mmm":
                mine = r"node [12] has version 4 of the configuration, this node 3: copy the newer file to this node|the configuration of this node is version 3, another node has 4"
                checks.that("versions: node 3 says what to do", wait_for("a line on node 3", lambda: re.search(mine, cluster.log(3)), 10), cluster.log_tails(20))
            settled = wait_for("a ring of the others", lambda: all(cluster.node(n).members() in (2, 3) for n in (1, 2)), 20)
            checks.that(f"versions, {kinds}: the others go on, with it or without it", settled, cluster.log_tails(20))


FLOOD = r"""
import os, random, socket, struct, sys, time
target, port, seconds, own = sys.argv[1], int(sys.argv[2]), float(sys.argv[3]), sys.argv[4]
capture = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.ntohs(3))
capture.settimeout(2)
genuine = []
while len(genuine) < 40:      # what this node itself sends
    frame = capture.recv(65535)
    if frame[12:14] == b"\x08\x00" and frame[23] == 17 and frame[26:30] == socket.inet_aton(own) and frame[30:34] == socket.inet_aton(target) and len(frame) > 42:
        genuine.append(frame[42:])
capture.close()
out = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
random.seed(1)
kinds = [
    lambda g: os.urandom(random.randrange(1, 1400)),                                          # malformed
    lambda g: g,                                                                               # replayed
    lambda g: g[:random.randrange(0, len(g))],                                                 # truncated
    lambda g: bytes([g[0] ^ 1]) + g[1:],                                                       # damaged
    lambda g: b"\x01\x00" + struct.pack("!H", 77) + bytes(2) + struct.pack("!H", 7) + bytes(2) + b"\x01\x01\x00\x00" + b"\x70\xc0" + bytes(60),  # of a node that is none
    lambda g: b"\x01\x00" + g[2:4] + bytes(2) + struct.pack("!H", random.randrange(65536)) + bytes(2) + b"\x01\x03" + bytes([random.choice((0, 4, 255))]) + b"\x00" + bytes(60),  # impossible fragments
]
end, sent = time.monotonic() + seconds, 0
while time.monotonic() < end or (sent <= 1000 and time.monotonic() < end + 30):     # a busy machine takes its time
    for _ in range(50):
        try:
            out.sendto(random.choice(kinds)(random.choice(genuine)), (target, port))
            sent += 1
        except OSError:
            pass
print(sent)
"""


# Goal: rubbish from the address of a member, as fast as one process can send it, is counted and disturbs nothing.
def rubbish(checks):
    for crypto in ("aes256/sha256", "none") if LONG else ("none",):
        with Cluster("mmm", transport="knet", crypto=crypto, token=3000) as cluster:
            checks.that(f"rubbish, {crypto}: three nodes form one ring", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
            checks.watch()
            before = [cluster.node(n).ring() for n in (1, 2, 3)]
            running = load(cluster, "calm", 60, rate=200)
            wait_flowing(running)
            with open(cluster.file("flood.py"), "w") as f:
                f.write(FLOOD)
            flood = cluster.run(3, sys.executable, cluster.file("flood.py"), "10.77.0.1", "5405", "3" if LONG else "1", "10.77.0.3", timeout=60)
            cluster.node(1).wait_published()
            done = [m.finish(stop=True) for m in running]
            sent = int(flood.stdout or 0)
            refused = cluster.node(1).report("links").get("rejected", {})
            print(f"# {sent} packets of rubbish; node 1 refused {refused}")
            checks.in_time(f"rubbish, {crypto}: it was a flood", sent > 1000, flood)
            wanted = ("unauthenticated",) if crypto != "none" else ("malformed", "unknown_sender", "in_kernel")
            for kind in wanted + ("duplicate",):
                checks.that(f"rubbish, {crypto}: {kind} is counted", refused.get(kind, 0) > 0, refused)
            check_order(checks, f"rubbish, {crypto}", done)
            check_complete(checks, f"rubbish, {crypto}", done)
            checks.steady(f"rubbish, {crypto}: the ring is the same", [cluster.node(n).ring() for n in (1, 2, 3)] == before, cluster.log_tails(20))
            checks.that(f"rubbish, {crypto}: no line per packet in the log", len(cluster.log(1).splitlines()) < 100, cluster.log_tails(30))


# Every compression that a peer may use can be read, whatever this node uses itself.
def compression(checks):
    if not has_corosync():
        print("skip - compression beside Corosync: corosync is not installed")
    kinds = "mc" if has_corosync() else "mm"
    for model in ("zlib", "lz4", "lz4hc", "lzo2", "lzma", "bzip2", "zstd"):
        with Cluster(kinds, transport="knet", crypto="aes256/sha256", token=1000, compression=model, compression_from=2) as cluster:
            checks.that(f"compression, {model}: one ring", cluster.wait_members(2, (1, 2)), cluster.log_tails())
            done = [m.finish() for m in load(cluster, "z", 2, rate=200)]
            check_order(checks, f"compression, {model}", done)
            check_complete(checks, f"compression, {model}", done)


# A packet of zstd crashes a libknet that is set to another model. Node 1 has lz4, and node 2 has none.
def zstd(checks):
    if not has_corosync():
        return print("skip - zstd beside Corosync: corosync is not installed")
    for kinds, crypto in (("mmc", "aes256/sha256"), ("ccm", "none")):
        with Cluster(kinds, transport="knet", crypto=crypto, token=1000, compression="zstd", compression_from=3, start=False) as cluster:
            cluster.must(1, "sed", "-i", "s/^totem {/&\\n  knet_compression_model: lz4/", "/etc/corosync/corosync.conf")
            for node in cluster.nodes:
                node.start()
            cluster.wait_members(3)
            members = load(cluster, "z", 60, rate=200, linger=0.3)
            wait_flowing(members)
            check_complete(checks, f"zstd on the last node of {kinds}", [m.finish(stop=True) for m in members])
            if kinds[0] == "m":
                wait_for("packets of zstd", lambda: cluster.node(1).report("links")["knet"]["rx_compressed_packets"] > 0, 10)


def put_key(cluster, node, content):
    path = cluster.node(node).file("etc/authkey")
    with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o400), "wb") as f:
        f.write(content)
    os.rename(path + ".new", path)


def reload_by_signal(cluster, node):
    os.kill(min(int(p) for p in cluster.sh("pids", node).split()[:1]), signal.SIGHUP)


def unauthenticated(cluster, node):
    return cluster.node(node).report("links").get("rejected", {}).get("unauthenticated", "no answer")


# Goal: the key is replaced again and again under load; nobody leaves, nothing is lost, and nothing is refused. Where one node has another
# new key than the others, all keep the old one.
def rotation(checks):
    rounds = 100 if LONG else 5
    with Cluster("mmm", transport="knet", crypto="aes256/sha256", token=3000) as cluster:
        checks.that("rotation: three nodes form one ring", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
        wait_for("all links up", lambda: all(up(cluster, n, p, 0) for n in (1, 2, 3) for p in (1, 2, 3) if p != n), 10)
        checks.watch()
        before = [cluster.node(n).ring() for n in (1, 2, 3)]
        running = load(cluster, "keys", 600, rate=200)
        for n in (1, 2, 3):
            put_key(cluster, n, (b"x" if n == 3 else b"y") * 200)
        reload_by_signal(cluster, 1)
        why = "the new key is not the same everywhere: node 1, 2 has one, node 3 another"
        wait_for("a refusal", lambda: all(why in cluster.log(n) for n in (1, 2, 3)), 15)
        for n in (1, 2, 3):
            checks.that(f"rotation: node {n} keeps the key and says that node 3 has another new one", cluster.log(n).count(why) == 1, cluster.log_tails(20))
        done, at = 0, time.monotonic()
        for turn in range(1, rounds + 1):
            fresh = os.urandom(128 + turn)
            for n in (1, 2, 3):
                put_key(cluster, n, fresh)
            reload_by_signal(cluster, 1 + turn % 3)
            wait_for(f"key {turn}", lambda: all(cluster.log(n).count("the old key is forgotten") == turn for n in (1, 2, 3)), 15)
            done = turn
        print(f"# {done} rotations in {time.monotonic() - at:.1f} s")
        checks.that(f"rotation: the key was replaced {rounds} times on every node", done == rounds, cluster.log_tails(20))
        ended = [m.finish(stop=True) for m in running]
        check_order(checks, "rotation", ended)
        check_complete(checks, "rotation", ended)
        checks.steady("rotation: the ring is the same", [cluster.node(n).ring() for n in (1, 2, 3)] == before, cluster.log_tails(20))
        for n in (1, 2, 3):
            checks.that(f"rotation: node {n} refused nothing", unauthenticated(cluster, n) == 0, cluster.node(n).report("links").get("rejected"))


# Goal: in a ring with a corosync node every node reloads for itself, at Corosync's own message; nobody leaves and nothing is lost. (Packets
# are refused for as long as a Motet node reads its file: corosync does not wait for it.)
def mixed_rotation(checks):
    if not has_corosync():
        return print("skip - mixed rotation: corosync is not installed")
    with Cluster("mcm", transport="knet", crypto="aes256/sha256", token=3000) as cluster:
        checks.that("mixed rotation: three nodes form one ring", cluster.wait_members(3, (1, 2, 3)), cluster.log_tails())
        checks.watch()
        before = [cluster.node(n).ring() for n in (1, 3)]
        # Refused pings are silence to knet: a change may cost a link two seconds, during which the ring stands still.
        running = load(cluster, "keys", 600, rate=100, linger=6)
        for turn in range(1, 6 if LONG else 4):
            fresh = os.urandom(128 + turn)
            for n in (1, 2, 3):
                put_key(cluster, n, fresh)
            if turn % 2:
                reload_by_signal(cluster, 1)
            else:
                p = cluster.run(2, "corosync-cfgtool", "-R")
                checks.that(f"mixed rotation: corosync-cfgtool -R on the corosync node, key {turn}", p.returncode == 0, p.stdout + p.stderr)
            done = wait_for(f"key {turn}", lambda: all(cluster.log(n).count("the old key is forgotten") == turn for n in (1, 3)), 15)
            checks.that(f"mixed rotation: key {turn} is in force on the Motet nodes", done, cluster.log_tails(20))
            wait_flowing(running)
        ended = [m.finish(stop=True) for m in running]
        check_order(checks, "mixed rotation", ended)
        check_complete(checks, "mixed rotation", ended)
        checks.steady("mixed rotation: the ring is the same", [cluster.node(n).ring() for n in (1, 3)] == before, cluster.log_tails(20))
        print(f"# refused: {[cluster.node(n).report('links').get('rejected') for n in (1, 3)]}")


# Goal: a hash without a cipher works with both libraries, from the start and after a reload.
def hash_only(checks):
    for model in ("nss", "openssl"):
        with Cluster("mm", transport="knet", crypto="none/sha256", crypto_model=model) as cluster:
            def mtu():
                return cluster.node(1).links()[2, 0]["mtu"]

            checks.that(f"hash only, {model}: the path is measured", wait_for("the MTU", lambda: 1400 < mtu() < 1500, 30, mtu))
            for node in cluster.nodes:
                cluster.must(node.number, "sed", "-i", "s/sha256/sha512/", "/etc/corosync/corosync.conf")
            cluster.node(1).run("corosync-cfgtool", "-R")
            checks.that(f"hash only, {model}: and again with a longer hash", wait_for("the MTU", lambda: 1300 < mtu() < 1400, 60, mtu))


def main():
    need_namespaces()
    parts = {"failover": failover, "firewall": firewall, "keys": keys, "versions": versions, "rubbish": rubbish, "rotation": rotation, "mixed_rotation": mixed_rotation,
             "compression": compression, "zstd": zstd, "hash_only": hash_only}
    checks = Checks()
    for name in sys.argv[1:] or (parts if LONG else SHORT):
        parts[name](checks)
    checks.end()


if __name__ == "__main__":
    main()
