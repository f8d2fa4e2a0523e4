#!/usr/bin/env python3
# Runs first: it waits for Pacemaker, for scrapes and for warnings to end.
"""Prometheus with the shipped rules, root and two users with the role read watch three nodes under Pacemaker.

At rest and under load nobody warns. Each fault is named within a minute in every view that can see it, nothing untrue is named beside it,
and its message goes after the repair. Without options this is a short form. SEED=n repeats a draw.
"""

import argparse
import collections
import contextlib
import json
import os
import random
import shutil
import signal
import sys
import threading
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, Cluster, binary, has_knet, load, skip, verdict, wait_for
from harness.losses import Loss, lose, single_packets
from harness.pacemaker import Pacemaker, need_pacemaker
from harness.prometheus import SOCKET, Prometheus

NODES = (1, 2, 3)
USER = ["setpriv", "--reuid=4711", "--regid=4711"]
VIEWS = {"root": [], "haclient": [*USER, "--groups=haclient"], "reader": [*USER, "--clear-groups"]}
SETTINGS = f"metrics {{\n listen: {SOCKET}\n}}\nuidgid {{\n uid: 4711\n role: read\n}}\n"
RESOURCE = '<primitive id="work" class="ocf" provider="pacemaker" type="Dummy"/>'
NAMED_SECONDS, GONE_SECONDS, NEAR_MISS_SECONDS = 60, 100, 900
OF_PACEMAKER = {"node-unclean", "pacemaker-offline"}
NEAR_MISSES = {"node-paused", "token-late"}
RING_CHANGES = {"ring-forming", "ring-waits", "link-down"}
RESTARTING = {"stopping", "not-running", "process-not-ready", "not-quorate"}

checks = Checks()


class Watch:
    def __init__(self, cluster, links, draw):
        self.cluster, self.links, self.draw = cluster, links, draw
        self.pacemakers = {n: Pacemaker(cluster, n) for n in NODES}
        self.said = {}  # {(node, name): its first text}
        self.struck_at = self.near_miss_until = self.lost_until = 0
        # The users may not be able to reach the build tree.
        for file in (binary("motetctl"), *Path(LIBRARIES).glob("*.so.?")):
            os.chmod(shutil.copy(file, cluster.dir), 0o755)
        single_packets(cluster, links)
        for n in NODES:
            with open(cluster.node(n).config, "a") as file:
                file.write(SETTINGS)
            self.pacemakers[n].prepare()
            self.start(n)
        wait_for("the CIB", lambda: self.set_option(1, "dc-deadtime", "5s"), 60)
        self.wait_online()
        self.set_option(1, "stonith-enabled", "false")
        cluster.must(1, "cibadmin", "--create", "--scope=resources", "--xml-text", RESOURCE)
        self.wait_calm()
        self.prometheus = Prometheus(cluster)

    def set_option(self, n, name, value):
        return self.cluster.run(n, "crm_attribute", "--name", name, "--update", value).returncode == 0

    def start(self, n):
        node = self.cluster.node(n).start()
        wait_for(f"node {n}", node.members, 30)
        self.pacemakers[n].start()

    def stop_pacemaker(self, n):
        os.kill(self.pacemakers[n].daemons()["pacemakerd"], signal.SIGTERM)
        self.pacemakers[n].daemon.wait(90)

    def wait_online(self):
        wait_for("Pacemaker", lambda: all(len((one.status() or [()])[0]) == len(NODES) for one in self.pacemakers.values()), 120)

    def health(self, n, view):
        words = [*VIEWS[view], "env", f"LD_LIBRARY_PATH={self.cluster.dir}", self.cluster.file("motetctl"), "--json", "health"]
        done = self.cluster.run(n, *words, timeout=60)
        if done.returncode < 0:  # The power of that node was cut.
            return {"trouble_names": ["not-running"]}
        health = json.loads(done.stdout)["health"]
        for name, text in zip(health["trouble_names"], health["troubles"]):
            self.said.setdefault((n, name), text)
        return health | {"status": done.returncode}

    def names(self, n, view):
        return self.prometheus.messages(n) if view == "metrics" else set(self.health(n, view)["trouble_names"])

    def lingering(self):
        now = time.monotonic()
        return (NEAR_MISSES if now < self.near_miss_until else set()) | ({"node-lost"} if now < self.lost_until else set())

    def wait_calm(self, *more):
        def left():
            time.sleep(1)
            found = ((n, view, self.names(n, view) - self.lingering()) for view in (*more, *reversed(VIEWS)) for n in NODES)
            return next((one for one in found if one[2]), None)

        wait_for("the messages to go", lambda: not left(), GONE_SECONDS, left)

    def expect(self, name, *nodes, status=1):
        """At one of these nodes, in all views."""
        views, began = ("haclient", "root") if name in OF_PACEMAKER else ("metrics", *VIEWS), time.monotonic()
        where = []

        def named():
            time.sleep(1)
            where.extend(n for n in nodes if not where and all(name in self.names(n, view) for view in views))
            return where

        wait_for(f"{name} at {nodes}", named, NAMED_SECONDS, lambda: self.said)
        took, found = time.monotonic() - began, self.health(where[0], "haclient")
        checks.that(f"{name} is named after {took:.0f} s: {self.said[where[0], name]}", found["status"] == status, found)
        if name in NEAR_MISSES:
            node, field = self.cluster.node(where[0]), "pause" if name == "node-paused" else "late_token"
            wait_for("this one, not an earlier", lambda: node.status()["membership"][field]["ms_ago"] < self.struck_ms_ago(), 20)

    def struck_ms_ago(self):
        return (time.monotonic() - self.struck_at) * 1000

    def quiet(self, what, seconds, pause):
        checks.watch()
        self.said, began, looks = {}, time.monotonic(), 0
        while time.monotonic() - began < seconds:
            looks += 1
            for view in VIEWS:
                self.health(NODES[looks % len(NODES)], view)
            time.sleep(pause)
        checks.steady(f"{what}, {looks} looks of each user find nothing", not self.said, self.said)
        alerts = self.prometheus.alerts_since(began)
        counts = self.prometheus.query(f"sum by (job) (count_over_time(motet_health[{seconds}s]))")
        scrapes = {f"every {one['metric']['job']} s": int(one["value"][1]) for one in counts}
        checks.steady(f"{what}, no alert is pending after these scrapes: {scrapes}", scrapes and not alerts, alerts)

    @contextlib.contextmanager
    def only(self, what, everywhere, victim=0, there=frozenset()):
        """The block strikes and repairs. Meanwhile the nodes are asked all the time, and may say only this."""
        checks.watch()
        self.said, began, over, lingering = {}, time.monotonic(), threading.Event(), self.lingering()
        self.struck_at = began

        def ask():
            while not over.wait(0.3):
                for n in NODES:
                    if not self.cluster.node(n).is_paused():
                        self.health(n, "reader")

        asker = threading.Thread(target=ask)
        asker.start()
        try:
            yield
            self.wait_online()
            self.wait_calm("metrics")
        finally:
            over.set()
            asker.join()
        for alert in self.prometheus.alerts_since(began + 1):
            if alert["job"] == "5" and "name" in alert:
                self.said.setdefault((int(alert["instance"]), alert["name"]), "an alert")
        allowed = collections.defaultdict(lambda: everywhere | lingering, {victim: everywhere | lingering | there})
        untrue = {(n, name): text for (n, name), text in self.said.items() if name not in allowed[n]}
        checks.steady(f"{what}: nothing untrue is named, and the messages go", not untrue, untrue)


def cut(victim, others, links, percent=100):
    return [Loss(other, victim, percent, link) for other in others for link in links]


def restart(watch, victim, others):
    with watch.only("an orderly restart", RING_CHANGES | {"node-absent"}, victim, RESTARTING):
        watch.stop_pacemaker(victim)
        watch.cluster.node(victim).stop()
        watch.expect("node-absent", others[0])
        watch.start(victim)


def loss(watch, victim, others):
    link, percent = watch.draw.randrange(watch.links), watch.draw.choice((10, 15))
    allowed, since = {"packet-loss", "link-down"}, {n: len(watch.cluster.log(n)) for n in NODES}
    with watch.only(f"{percent} % of loss on link {link}", allowed):
        lose(watch.cluster, cut(victim, others, [link], percent))
        watch.expect("packet-loss", victim, *others)
        lose(watch.cluster, [])
        time.sleep(2)
        # Now and then the loss hits several copies of one token, and then that warning is true too.
        if any("Token has not been received" in watch.cluster.log(n)[since[n] :] for n in NODES):
            allowed.add("token-late")
            watch.near_miss_until = time.monotonic() + NEAR_MISS_SECONDS + 20
    texts = {n: text for (n, name), text in watch.said.items() if name == "packet-loss" and text != "an alert"}
    right = all(text.startswith(f"link {link} to node {'' if n == victim else victim}") for n, text in texts.items())
    logged = all(f"% on link {link}" in watch.cluster.log(n) for n in texts)
    checks.that("the right link is named, also in the log", right and logged, texts)


def cable(watch, victim, others):
    with watch.only("the cable of the second link", {"link-down"}):
        lose(watch.cluster, cut(victim, others, [1]))
        watch.expect("link-down", victim)
        lose(watch.cluster, [])


def pause(watch, victim, others):
    with watch.only("a pause", RING_CHANGES | NEAR_MISSES, victim, {"process-hangs", "not-running"}):
        watch.cluster.node(victim).pause()
        time.sleep(watch.draw.uniform(4, 5.5))
        watch.cluster.node(victim).resume()
        watch.near_miss_until = time.monotonic() + NEAR_MISS_SECONDS + 20
        watch.expect("node-paused", victim)
        watch.expect("token-late", others[0])


def outage(watch, victim, others):
    with watch.only("a short outage", RING_CHANGES | {"token-late"}):
        lose(watch.cluster, cut(victim, others, range(watch.links)))
        time.sleep(4)
        lose(watch.cluster, [])
        watch.near_miss_until = time.monotonic() + NEAR_MISS_SECONDS + 20
        watch.expect("token-late", victim)


def deleted_file(watch, victim, _others):
    file = Path(watch.cluster.node(victim).config)
    with watch.only("a deleted file", set(), victim, {"file-missing"}):
        kept = file.rename(file.with_suffix(".kept"))
        watch.expect("file-missing", victim)
        kept.rename(file)


def stopped_pacemaker(watch, victim, others):
    with watch.only("a stopped Pacemaker", {"pacemaker-offline"}):
        watch.stop_pacemaker(victim)
        watch.expect("pacemaker-offline", others[0])
        checks.that("that node says what it cannot see", watch.health(victim, "root")["unseen"] == ["pacemaker"])
        watch.pacemakers[victim].start()


def unclean(watch, victim, others):
    true = RING_CHANGES | {"node-absent", "node-lost", "node-unclean", "no-fence-device"}
    with watch.only("a power cut without a fence device", true, victim, RESTARTING):
        watch.set_option(others[0], "stonith-enabled", "true")
        watch.pacemakers[victim].kill()
        watch.expect("node-unclean", others[0], status=2)
        watch.cluster.must(others[0], "stonith_admin", "--confirm", f"n{victim}")
        wait_for("the CIB", lambda: watch.set_option(others[0], "stonith-enabled", "false"), 60)
        watch.start(victim)
        watch.lost_until = time.monotonic() + NEAR_MISS_SECONDS + 20
        watch.expect("node-lost", others[0])


FAULTS = {fault.__name__: fault for fault in (restart, loss, cable, pause, outage, deleted_file, stopped_pacemaker, unclean)}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--transport", choices=("knet", "udps"), default="knet" if has_knet() else "udps")
    parser.add_argument("--links", type=int, choices=(1, 2), default=1)
    parser.add_argument("--quiet", type=int, default=40, metavar="SECONDS", help="without a fault; half of them under load")
    parser.add_argument("--faults", nargs="*", choices=FAULTS, default=["restart", "loss", "pause"])
    parser.add_argument("--rounds", type=int, default=0, help="all faults so many times instead, in a drawn order")
    parser.add_argument("--to-the-end", action="store_true", help="wait until the warnings of near misses have gone")
    options = parser.parse_args()
    need_pacemaker()
    if not shutil.which("prometheus") or not shutil.which("nft"):
        skip("prometheus or nft is not installed")
    print("# seed", seed := verdict.seed(), flush=True)
    draw = random.Random(seed)
    possible = [name for name in FAULTS if name != "cable" or options.links > 1]
    faults = [name for _ in range(options.rounds) for name in draw.sample(possible, len(possible))] or options.faults
    lifetime = options.quiet + 300 * len(faults) + 2 * NEAR_MISS_SECONDS
    with Cluster(3, options.transport, namespaces=True, start=False, links=options.links, lifetime=lifetime) as cluster:
        watch = Watch(cluster, options.links, draw)
        unseen = {view: watch.health(1, view)["unseen"] for view in VIEWS}
        unseen["metrics"] = [one["metric"]["part"] for one in watch.prometheus.query('motet_health_unseen{job="5",instance="1"}')]
        checks.that("who cannot ask Pacemaker says so", list(unseen.values()) == [[], [], ["pacemaker"], ["pacemaker"]], unseen)
        half, between = options.quiet // 2, min(options.quiet / 20, 10)
        watch.quiet("at rest", half, between)
        senders = load(cluster, "load", half, rate=100)
        watch.quiet("under load", half, between)
        checks.that("the load was carried", all(one.finish(stop=True).records for one in senders))
        for name in faults:
            victim, *others = draw.sample(NODES, len(NODES))
            print(f"# {name} at node {victim}", flush=True)
            FAULTS[name](watch, victim, others)
        if options.to_the_end:
            time.sleep(max(watch.near_miss_until - time.monotonic(), watch.lost_until - time.monotonic(), 0))
            watch.wait_calm("metrics")
            print("ok - all messages have gone")
    checks.end()


main()
