#!/usr/bin/env python3
"""The cfg service on real processes: status, a reload that all nodes take or none, timers, nodes and addresses of a running ring,
shutdown with a veto, kill; and that every tool answers while any one process is stopped."""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, freeze, verdict, wait_for
from harness.loopback import config_text


def tool(node, name, *args, timeout=15):
    """One of Corosync's tools, ours."""
    return node.run(binary(name), *args, timeout=timeout)


class Ring(Cluster):
    """Nodes with a file each."""

    def __init__(self, count, room=0, transport=None):
        super().__init__(count + room, transport, start=False)
        self.count = count
        self.rewrite(list(range(1, count + 1)))
        for node in self.nodes:
            node.config = os.path.join(self.dir, f"node{node.number}.yaml")

    def text(self, members, token=1000, addresses=None, extra=""):
        addresses = addresses or {i: f"127.0.0.{i}" for i in members}
        text = config_text([addresses[i] for i in members], self.network.port, self.transport, token, extra)
        for position, i in enumerate(members, 1):
            text = text.replace(f"  - nodeid: {position}\n    name: node{position}\n", f"  - nodeid: @{i}\n    name: node{i}\n", 1)
        return text.replace("@", "")

    def rewrite(self, members, only=None, **changes):
        for i in only or range(1, len(self.nodes) + 1):
            self.write(f"node{i}.yaml", self.text(members, **changes))

    def start(self):
        for node in self.nodes[:self.count]:
            node.start()
        self.wait_members(self.count, range(1, self.count + 1), 30)


def token_of(node):
    p = node.run("/usr/sbin/corosync-cmapctl", "-q", "-g", "runtime.config.totem.token")
    return p.stdout.strip()


def tokens(nodes):
    return [token_of(n) for n in nodes]


def looking(checks, ring):
    a = ring.nodes[0]
    protocol, mtu = {"udps": ("udp", r"\d+"), "udpu": ("", "1410")}[ring.transport]   # udps measures the path
    p = tool(a, "corosync-cfgtool", "-s")
    checks.that("-s shows the local link and both other nodes", p.returncode == 0 and f"Local node ID 1, transport {ring.transport}\nLINK ID 0 {protocol}\n\taddr\t= 127.0.0.1\n" in p.stdout and
                "\t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\tconnected\n\t\tnodeid:          3:\tconnected\n" in p.stdout, (p.stdout, p.stderr))
    checks.that("-s -b is one character for each node", "\tstatus\t= n33\n" in tool(a, "corosync-cfgtool", "-s", "-b").stdout)
    p = tool(a, "corosync-cfgtool", "-n")
    checks.that("-n shows the reachable nodes", re.search(rf"nodeid: 2 reachable\n   LINK: 0 {protocol} \(127\.0\.0\.1->127\.0\.0\.2\) enabled connected mtu: {mtu}\n\n", p.stdout), p.stdout)
    p = tool(a, "corosync-cfgtool", "-a", "2")
    checks.that("-a shows addresses", (p.returncode, p.stdout) == (0, "127.0.0.2\n"), (p.stdout, p.stderr))
    p = tool(a, "corosync-cfgtool", "-a", "9")
    checks.that("-a of an unknown node is status 1", (p.returncode, p.stderr) == (1, "Could not get node address for nodeid 9\n"), p)
    p = tool(a, "corosync-cfgtool", "-k", "9")
    checks.that("-k of a node that is no member is refused", (p.returncode, p.stdout, p.stderr) ==
                (1, "Killing node 9\n", "Could not kill node (error = CS_ERR_NOT_EXIST)\n"), p)
    p = a.ctl("metrics")
    families = re.findall(r"^# TYPE (\S+) (counter|gauge)$", p.stdout, re.M)
    odd = [line for line in p.stdout.splitlines() if not re.match(r"^(# (TYPE|UNIT|HELP) \S+ .+|# EOF|[a-zA-Z_][a-zA-Z0-9_]*(\{[^{}]*\})? -?[0-9][0-9.e+-]*)$", line)]
    checks.that("motetctl metrics is OpenMetrics text: every family once, counters with _total, an end", p.returncode == 0 and p.stdout.endswith("# EOF\n") and not odd and
                len(families) == len(set(families)) > 5 and re.search(r"^motet_process_up\{process=\"membership\"\} 1$", p.stdout, re.M) and
                re.search(r"^motet_worker_restarts_total\{worker=\"cpg\"\} 0$", p.stdout, re.M), (odd[:5], p.stdout[-800:], p.stderr))
    member = a.client("ordercheck", "--log", os.path.join(ring.dir, "g"), "--seconds", 60, "--rate", 1, "--group", "gr", "--linger", 0.1)
    member.stdout.readline()
    p = tool(a, "corosync-cpgtool")
    checks.that("corosync-cpgtool shows groups and members", re.search(r"^Group Name\t {7}PID\t {3}Node ID\ngr(\\x00)?\n\t\t +%d\t +1 \(127\.0\.0\.1\)$" % member.pid, p.stdout, re.M),
                (p.stdout, p.stderr))
    p = tool(a, "corosync-cpgtool", "-d", ":")
    checks.that("corosync-cpgtool -d is one line for each member", re.search(r"^GRP_NAME:PID:NODEID\ngr(\\x00)?:%d:1$" % member.pid, p.stdout, re.M), p.stdout)
    member.terminate()
    member.communicate(timeout=30)


def reloading(checks, ring):
    nodes = ring.nodes[:3]
    checks.watch()
    before, ring_before = tokens(nodes), nodes[0].ring()
    heard = pathlib.Path(ring.dir, "heard")

    def listener(*options):
        with heard.open("w") as f:
            tracker = subprocess.Popen(["stdbuf", "-oL", "/usr/sbin/corosync-cmapctl", *options], env=nodes[1].env(), stdin=subprocess.PIPE,
                                       stdout=f, text=True)
        wait_for("the tool to listen", lambda: "to finish" in heard.read_text(), 10)
        return tracker

    watch = listener("-T", "config.", "-T", "totem.token")
    ring.rewrite([1, 2, 3], token=2000)
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("-R is done", (p.returncode, p.stdout) == (0, "Reloading corosync.conf...\nDone\n"), p)
    checks.that("every node has the new token", tokens(nodes) == ["2650"] * 3, (before, tokens(nodes)))
    checks.steady("without a new ring", nodes[0].ring() == ring_before, (ring_before, nodes[0].ring()))
    for n in nodes:
        checks.that(f"the log of node {n.number} shows the difference and membership has it", n.wait_log("reload: totem.token: 1000 -> 2000", 5) and
                    n.wait_log("token 2650 ms", 5), n.log()[-1500:])
    wait_for("the tool to hear of the new token", lambda: re.search(r" totem\.token .*= 2000", heard.read_text()), 30, heard.read_text)
    watch.communicate("q\n", timeout=10)

    watch = listener("-T", "")
    ring.rewrite([1, 2, 3], token=1500)
    tool(nodes[2], "corosync-cfgtool", "-R")
    wait_for("token 1500", lambda: tokens(nodes) == ["2150"] * 3, 10)
    wait_for("the flag of totem to fall", lambda: heard.read_text().count(" config.totemconfig_reload_in_progress ") >= 2, 10, heard.read_text)
    watch.communicate("q\n", timeout=10)
    out = heard.read_text()
    keys = [line.split(" ")[1] + "=" + line.rstrip().rsplit(" ", 1)[1] for line in out.splitlines() if "> " in line and
            (" config." in line or " totem.token " in line)]
    checks.that("keys change between the rise and the fall of the flags, and the flag of totem falls last",
                keys == ["config.reload_in_progress=1", "config.totemconfig_reload_in_progress=1", "totem.token=1500", "config.reload_in_progress=0",
                         "config.totemconfig_reload_in_progress=0"] or
                keys == ["config.reload_in_progress=1", "config.totemconfig_reload_in_progress=1", "totem.token=1500", "config.reload_status=1",
                         "config.reload_in_progress=0", "config.totemconfig_reload_in_progress=0"], (keys, out[:1500]))

    since = [len(n.log()) for n in nodes]
    ring.rewrite([1, 2, 3], token=3000)
    ring.write("node3.yaml", ring.text([1, 2, 3], token=3000).replace("token: 3000", "token: soon"))
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("one bad file refuses the reload for all", p.returncode == 7 and p.stderr.startswith("Could not reload configuration. Error CS_ERR_INVALID_PARAM\nnode 3: ") and
                tokens(nodes) == ["2150"] * 3, (p, tokens(nodes)))
    for n, at in zip(nodes, since):
        checks.that(f"node {n.number} says which node refused, where and why", n.wait_log("node 3: ", 5, at) and n.wait_log("node3.yaml:5:3: totem.token", 5, at), n.log()[at:])
    since = [len(n.log()) for n in nodes]
    ring.rewrite([1, 2, 3], token=3000)
    ring.rewrite([1, 2, 3], only=[2], token=4000)
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("files that disagree refuse it, and the setting is named", p.returncode == 7 and tokens(nodes) == ["2150"] * 3 and
                all(n.wait_log("totem.token is 3000 on node 1 and 4000 on node 2", 5, at) for n, at in zip(nodes, since)), nodes[0].log()[since[0]:])

    ring.rewrite([1, 2, 3], token=1000)
    since = [len(n.log()) for n in nodes]
    nodes[1].process.send_signal(signal.SIGHUP)
    checks.that("HUP on one node reloads all", wait_for("tokens", lambda: tokens(nodes) == ["1650"] * 3, 10), [n.log()[at:] for n, at in zip(nodes, since)])
    ring.write("node1.yaml", ring.text([1, 2, 3]).replace("cluster_name: loopback", "cluster_name: other"))
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("a cluster name that differs is refused", p.returncode == 7, p)
    for i in (1, 2, 3):
        ring.write(f"node{i}.yaml", ring.text([1, 2, 3]).replace("cluster_name: loopback", "cluster_name: other"))
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("and so is a new one on all nodes", p.returncode == 7 and "totem.cluster_name can change only at a restart" in p.stderr, p)
    for i in (1, 2, 3):
        ring.write(f"node{i}.yaml", ring.text([1, 2, 3]).replace("totem:\n", "totem:\n  ip_dscp: 46\n"))
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    p2 = nodes[0].ctl("status")
    checks.that("what needs a restart is named and keeps its value", p.returncode == 0 and "totem.ip_dscp" in p2.stdout and
                "= 46" not in nodes[0].run("/usr/sbin/corosync-cmapctl", "-g", "totem.ip_dscp").stdout, (p, p2.stdout))
    ring.rewrite([1, 2, 3])
    tool(nodes[0], "corosync-cfgtool", "-R")


def wait_reached(nodes, address):
    """Until the others have their link to node 3 at this address, and the token has come round since."""
    def link(node):
        return node.links().get((3, 0), {})
    for node in nodes[:2] + nodes[3:]:
        wait_for(f"a link to {address}", lambda: link(node).get("address") == address and link(node).get("connected"), 30, lambda: link(node))
    nodes[2].wait_standing()


def nodes_and_addresses(checks, ring):
    nodes = ring.nodes
    ring.rewrite([1, 2, 3, 4])
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    nodes[3].start()
    checks.that("a node that is added comes in", p.returncode == 0 and all(n.wait_members(4, 20) for n in nodes), (p, nodes[3].log()[-800:]))
    ring.rewrite([1, 2, 3])
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("a member cannot be taken out of the list", p.returncode == 7 and nodes[0].members() == 4, p)
    ring.rewrite([1, 2, 3, 4], addresses={1: "127.0.0.1", 2: "127.0.0.2", 3: "127.0.0.33", 4: "127.0.0.4"})
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    moved = wait_for("node 3 at its new address", lambda: tool(nodes[0], "corosync-cfgtool", "-a", "3").stdout == "127.0.0.33\n", 10)
    wait_reached(nodes, "127.0.0.33")
    checks.that("the address of a node changes while the ring runs", p.returncode == 0 and moved and all(n.wait_members(4, 20) for n in nodes), (p, nodes[2].log()[-800:]))
    ring.rewrite([1, 2, 3, 4])
    p = tool(nodes[1], "corosync-cfgtool", "-R")
    wait_reached(nodes, "127.0.0.3")
    checks.that("and back", p.returncode == 0 and all(n.wait_members(4, 20) for n in nodes), p)
    checks.that("a stopped node can be taken out", nodes[3].stop() == 0 and nodes[0].wait_members(3, 20))
    ring.rewrite([1, 2, 3])
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("after which the list has three", p.returncode == 0 and "nodelist.node.3." not in nodes[0].run("/usr/sbin/corosync-cmapctl", "nodelist.").stdout, p)


def stopped(checks, ring):
    """Every tool with every process stopped, one at a time."""
    node = ring.nodes[0]
    pids = node.pids()
    for victim in ("motet", "motet-membership", "motet-cpg", "motet-confdb"):
        asked = []
        checks.watch()
        freeze(pids[victim])
        time.sleep(1.0)
        try:
            began = time.monotonic()
            calls = (("corosync-cfgtool", "-s"), ("corosync-cfgtool", "-R"), ("corosync-cpgtool",), ("motetctl", "metrics"))
            tools = [node.client(*call) for call in calls]
            for call, p in zip(calls, tools):
                asked.append((call, p.stderr.readline(), round(time.monotonic() - began, 2)))   # empty if it has simply ended
        finally:
            verdict.resuming()
            with contextlib.suppress(ProcessLookupError):   # a worker that had work for 3 s has been replaced
                os.kill(pids[victim], signal.SIGCONT)
        late = [a for a in asked if a[2] >= 3]
        ended = [(p.communicate(timeout=60), p.returncode) for p in tools]
        checks.in_time(f"with {victim} stopped every tool answers or says in 3 s who is silent", not late, late)
        checks.steady(f"with {victim} stopped for a while Corosync's tools succeed", not any(status for _, status in ended[:3]), ended)
        checks.that(f"with {victim} stopped a tool that waits names it",
                    (victim == "motet-membership" or any(f"waiting: {victim} " in a[1] for a in asked)), asked)
        wait_for("all well again", lambda: tool(node, "corosync-cfgtool", "-s").returncode == 0 and node.members() == 3, 20)
        pids = node.pids()


def ending(checks, ring):
    nodes = ring.nodes[:3]
    tracker = nodes[1].client("cfg_client", "no")
    tracker.stdout.readline()
    p = tool(nodes[1], "corosync-cfgtool", "-H")
    checks.that("a user's NO keeps the node up, and -H says so with status 0", p.returncode == 0 and p.stdout == "Shutting down corosync\n" and
                p.stderr == "Could not shutdown (error = 10)\n" and nodes[1].process.poll() is None, p)
    p = tool(nodes[1], "corosync-cfgtool", "-H", "--force")
    checks.that("--force stops it all the same", p.returncode == 0 and nodes[1].process.wait(timeout=15) == 0, (p, nodes[1].log()[-600:]))
    tracker.kill()
    checks.that("the others see it leave", nodes[0].wait_members(2, 5) and nodes[0].wait_log("node 2 was shut down", 5), nodes[0].log()[-600:])
    p = tool(nodes[0], "corosync-cfgtool", "-k", "3")
    checks.that("a node that is killed exits with 255 and says who did it", p.returncode == 0 and nodes[2].process.wait(timeout=10) == 255 and
                "killed by node 1: " in nodes[2].log(), (p, nodes[2].log()[-800:]))
    checks.that("the others see it lost", nodes[0].wait_members(1, 20))
    p = tool(nodes[0], "corosync-cfgtool", "-H")
    checks.that("-H stops the last one in order", p.returncode == 0 and nodes[0].process.wait(timeout=15) == 0, (p, nodes[0].log()[-600:]))
    p = tool(nodes[0], "corosync-cfgtool", "-s")
    checks.that("without a daemon the tools say so", (p.returncode, p.stderr) == (1, "Could not initialize corosync configuration API error 2\n"), p)
    p = tool(nodes[0], "corosync-cfgtool", "-R")
    checks.that("-R names the error", (p.returncode, p.stderr) == (1, "Could not initialize corosync configuration API error CS_ERR_LIBRARY\n"), p)


def main():
    checks = Checks()
    wanted = sys.argv[1:]
    with Ring(3, room=1) as ring:
        ring.start()
        for part in (looking, reloading, nodes_and_addresses, stopped, ending):
            if not wanted or part.__name__ in wanted:
                began = time.monotonic()
                part(checks, ring)
                print(f"# {part.__name__}: {time.monotonic() - began:.1f} s", flush=True)
    if not wanted or "looking" in wanted:
        with Ring(3, transport="udpu") as ring:   # a transport without links of its own is shown differently
            ring.start()
            looking(checks, ring)
    checks.end()


main()
