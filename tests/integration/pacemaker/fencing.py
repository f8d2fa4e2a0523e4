#!/usr/bin/env python3
# Runs first: it waits for Pacemaker and for watchdogs.
"""Pacemaker and diskless sbd on three nodes, a resource on node 3, and a fault there: the resource must not start elsewhere before
it has stopped on node 3 or sbd wants that node reset. Without options a few cases run; times are seconds after the fault.

Nothing but time protects the resource here: the others take a lost node for reset once stonith-watchdog-timeout has passed.
sbd's test mode speaks up to 2 s later than a real watchdog would bite, so the verdict errs on the strict side.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import math
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import xml.etree.ElementTree as xml
from typing import Callable

sys.path[0] += "/.."
from harness import Checks, Cluster, Late, binary, freeze, has_knet, need_namespaces, skip
from harness.pacemaker import need_pacemaker
from harness.sbd import WATCHDOG_SECONDS, SbdNode, now

FAULTS = {
    "reject": "the firewall of node 3 rejects the ring's port",
    "cut": "its cable is cut",
    "deaf": "it hears nobody",
    "mute": "nobody hears it",
    "hang": "its motet-membership stands still until the supervisor replaces it",
    "long-hang": "the same with a supervisor that waits for --hang-ms",
    "kill-membership": "its motet-membership is killed",
    "kill-all": "all its processes of Motet are killed",
    "kill-all-restart": "the same, and somebody starts Motet again at once, while sbd goes on",
}
LASTING = ("reject", "cut", "deaf", "mute", "kill-all")  # node 3 cannot come back from these
OF_MEMBERSHIP = ("hang", "long-hang", "kill-membership")
FEW = ("reject", "hang", "kill-membership")
MEMBERSHIP = "motet-membership"

FENCING_SECONDS = 2 * WATCHDOG_SECONDS
QUIET_SECONDS = 2 * FENCING_SECONDS  # without news for so long, no fencing is under way
START_SECONDS = 90
RESTART_SECONDS = 0.1

AGENTS = "/usr/lib/ocf/resource.d"
# The first thing of a start and the last of a stop is the record, so that it never makes the resource's life look shorter.
AGENT = """#!/bin/sh
record() { read -r clock _ </proc/uptime; echo "$clock $(uname -n) $1" >>"$OCF_RESKEY_file"; }
case $1 in
start) record start; touch /run/recorder ;;
stop) [ ! -e /run/recorder ] || { rm /run/recorder; record stop; } ;;
monitor) [ -e /run/recorder ] || exit 7 ;;
meta-data) echo '<resource-agent name="Recorder"><version>1.0</version><parameters/><actions/></resource-agent>' ;;
*) exit 3 ;;
esac
"""
# It begins on node 3 and afterwards stays where it is.
RESOURCE = """<configuration><resources><primitive id="recorder" class="ocf" provider="test" type="Recorder">
<instance_attributes id="own"><nvpair id="file" name="file" value="{file}"/></instance_attributes>
<meta_attributes id="meta"><nvpair id="stay" name="resource-stickiness" value="1000"/></meta_attributes>
</primitive></resources><constraints><rsc_location id="begin" rsc="recorder" node="n3" score="100"/></constraints></configuration>"""
PROPERTIES = {"stonith-enabled": "true", "stonith-watchdog-timeout": f"{FENCING_SECONDS}s", "dc-deadtime": "1s"}

# Lines of Pacemaker's log that tell the story of a case.
TELLING = re.compile(
    r"controld.*(: Quorum (lost|retained|acquired|still)|state is now (lost|member) \||-> S_INTEGRATION|was (not )?terminated)"
    r"|will be fenced|to self-fence|\t(crit|emerg):"
)
# sbd runs Pacemaker's scheduler, and logs its warnings again every few seconds.
CHATTER = re.compile("sbd: pcmk: .*(pe_fence_node|determine_online_status|cluster_status)")

stopping = threading.Event()
starting = threading.Semaphore(os.cpu_count() or 1)  # a start takes processor time from the cases that are being timed


@dataclasses.dataclass(frozen=True)
class Case:
    fault: str
    token: int
    transport: str
    dc: int
    hang_ms: int
    corosync: bool

    def __str__(self) -> str:
        return f"{self.fault}, token {self.token}, {self.transport}, DC n{self.dc}{', Corosync' if self.corosync else ''}"

    def limit(self) -> float:
        """Twice token + consensus for the ring, as three nodes have them; then a hang, the fencing and the quiet after it."""
        return 2 * 2.2 * (self.token + 650) / 1000 + 60 + QUIET_SECONDS


@dataclasses.dataclass
class Life:
    """The resource on one node, from a start to its stop or the node's reset."""

    node: str
    start: float
    stop: float = math.inf
    reset: float = math.inf

    def end(self) -> float:
        return min(self.stop, self.reset)


def overlap(lives: list[Life], until: float) -> float:
    """The longest time for which two nodes had the resource; negative if there was always a gap."""
    pairs = [(a, b) for a, b in itertools.combinations(lives, 2) if a.node != b.node]
    return max((min(a.end(), b.end(), until) - max(a.start, b.start) for a, b in pairs), default=-math.inf)


def first_cib() -> bytes:
    """With this a Pacemaker does not look for a DC for 20 s before it becomes one."""
    top = xml.fromstring(subprocess.run(["cibadmin", "--empty"], capture_output=True, check=True, timeout=30).stdout)
    top.set("epoch", "100")  # newer than what the other nodes begin with
    options = xml.SubElement(next(top.iter("crm_config")), "cluster_property_set", id="cib-bootstrap-options")
    for name, value in PROPERTIES.items():
        xml.SubElement(options, "nvpair", id=f"cib-bootstrap-options-{name}", name=name, value=value)
    return xml.tostring(top)


class Trial:
    """One case on a cluster of its own."""

    def __init__(self, case: Case) -> None:
        self.case = case
        self.parts: list[SbdNode] = []
        self.story: list[tuple[float, str, str]] = []
        self.struck = math.inf
        self.verdicts: list[tuple[str, bool, object]] = []
        self.times: dict[str, float] = {}
        self.ends_on = "-"
        self.late = ""  # why the cluster was not ready for the fault

    def run(self) -> Trial:
        case = self.case
        options = {"transport": case.transport, "token": case.token, "rr": "no"}
        options |= {"hang_ms": case.hang_ms} if case.fault == "long-hang" else {}
        try:
            with contextlib.ExitStack() as stack:
                with starting:
                    self.pause(0)
                    # A token that is lost while the links come up costs token + consensus.
                    self.cluster = Cluster("ccc" if case.corosync else "mmm", ready_seconds=75, **options)
                    stack.enter_context(self.cluster)
                    for number in (1, 2, 3):
                        self.parts.append(stack.enter_context(contextlib.closing(SbdNode(self.cluster, number, self.note))))
                    self.begin()
                took_effect = self.strike()
                self.judge(self.wait(self.settled, case.limit()), took_effect)
        except Exception as e:  # the other cases go on
            if isinstance(e, Late) and self.struck == math.inf:
                self.late = str(e)
            else:
                self.verdicts.append(("the case runs to its end", False, repr(e)))
        return self

    def note(self, node: str, text: str) -> None:
        self.story.append((now(), node, text))

    def pause(self, seconds: float) -> None:
        if stopping.wait(seconds):
            raise RuntimeError("the test was told to stop")

    def wait(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Follows Pacemaker's logs meanwhile, and asks only once a second, since asking may start a program."""
        end = now() + seconds
        for turn in range(math.ceil(seconds * 10)):
            for part in self.parts:
                for line in filter(TELLING.search, part.new_log_lines()):
                    self.note(part.name, "Pacemaker: " + line.partition("\t")[2])
            if turn % 10 == 0 and condition():
                return True
            if now() > end:
                break
            self.pause(0.1)
        return False

    def need(self, what: str, condition: Callable[[], bool]) -> None:
        if not self.wait(condition, START_SECONDS):
            raise Late(f"waited {START_SECONDS} s for {what}", START_SECONDS)

    def begin(self) -> None:
        """Who is DC decides how soon node 3 acts on a loss of quorum, so it is not left to chance: that node starts first."""
        self.records = self.cluster.file("records")
        open(self.records, "w").close()
        for part in self.parts:
            part.prepare()
            part.must("sh", "-ec", f"mount -t tmpfs tmpfs {AGENTS}; mkdir {AGENTS}/test")
            with open(part.path(f"{AGENTS}/test/Recorder"), "w") as agent:
                agent.write(AGENT)
                os.fchmod(agent.fileno(), 0o755)
        dc = self.parts[self.case.dc - 1]
        with open(dc.path("/var/lib/pacemaker/cib/cib.xml"), "wb") as cib:
            cib.write(first_cib())
        shutil.chown(cib.name, "hacluster", "haclient")
        dc.start_both()
        self.need("a DC", lambda: self.first(dc.name, "S_INTEGRATION", since=0) < math.inf)
        dc.must("crm_attribute", "-t", "crm_config", "-n", "dc-deadtime", "-D")
        for part in self.parts:
            if part is not dc:
                part.start_both()
        self.need("sbd to watch over all nodes", lambda: all(part.armed for part in self.parts))
        dc.must("cibadmin", "--modify", "--allow-create", "-o", "configuration", "-X", RESOURCE.format(file=self.records))
        healthy = ({"n1", "n2", "n3"}, True, {"recorder": "n3"})
        self.need("the resource on node 3", lambda: self.running() == ["n3"] and dc.status() == healthy)
        report = dc.report()
        if report is None:
            raise RuntimeError("crm_mon says nothing")
        if any(self.first(part.name, "state is now lost", since=0) < math.inf for part in self.parts):
            raise RuntimeError("a node was lost before the fault")
        if report.find(f"summary/current_dc[@name='{dc.name}']") is None:
            raise RuntimeError(f"{dc.name} has not stayed DC")

    def firewall(self, parts: list[SbdNode], match: str, action: str) -> bool:
        rule = f"iif eth0 {match} counter {action}"
        for part in parts:
            part.must("nft", f"table inet fault {{ chain in {{ type filter hook input priority 0; {rule}; }}; }}")

        def caught() -> bool:
            return any(re.search("packets [1-9]", part.must("nft", "list", "ruleset")) for part in parts)

        return self.wait(caught, self.case.token / 1000)

    def strike(self) -> bool:
        """Returns whether the fault is seen to be in place."""
        fault, (*others, victim) = self.case.fault, self.parts
        address = json.loads(victim.must("ip", "-j", "-4", "address", "show", "eth0"))[0]["addr_info"][0]["local"]
        engine = [int(pid) for pid in self.cluster.sh("pids", 3).split()]
        hit = [pid for pid, name in victim.processes().items() if name == MEMBERSHIP] if fault in OF_MEMBERSHIP else engine
        if not hit:
            raise RuntimeError("node 3 lacks the process that is to be hit")
        self.wait(lambda: True, 1)  # what the logs hold so far is no consequence of the fault
        self.struck = now()
        if fault == "reject":
            return self.firewall([victim], "udp dport 5405", "reject")
        if fault == "deaf":
            return self.firewall([victim], "meta l4proto udp", "drop")
        if fault == "mute":  # at the receivers: a rule on the way out would tell the sender
            return self.firewall(others, f"ip saddr {address}", "drop")
        if fault == "cut":
            self.cluster.sh("isolate", 3)
            return self.wait(lambda: "NO-CARRIER" in victim.must("ip", "link", "show", "eth0"), 3)
        if fault in ("hang", "long-hang"):
            freeze(hit[0])
            return self.wait(lambda: state(hit[0]) == "T", 3)
        for pid in hit[1:]:  # or the children could still answer the death of the supervisor, which is the first
            os.kill(pid, signal.SIGSTOP)
        for pid in hit:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        if fault == "kill-all-restart":
            self.pause(RESTART_SECONDS)
            self.cluster.sh("start", 3)
        return self.wait(lambda: all(state(pid) in ("", "Z") for pid in hit), 3)

    def first(self, node: str, pattern: str, since: float) -> float:
        return min((at for at, who, text in self.story if who == node and at >= since and re.search(pattern, text)), default=math.inf)

    def new_ring(self) -> float:
        return min(self.first(node, "Quorum retained", self.struck) for node in ("n1", "n2"))

    def lives(self) -> list[Life]:
        resets = {part.name: part.reset_at or math.inf for part in self.parts}
        lives: list[Life] = []
        with open(self.records) as f:
            for clock, node, what in (line.split() for line in f if line.endswith("\n")):
                if what == "start":
                    lives.append(Life(node, float(clock), reset=resets[node]))
                for life in lives if what == "stop" else []:
                    if life.node == node:
                        life.stop = min(life.stop, float(clock))
        return lives

    def running(self) -> list[str]:
        return sorted({life.node for life in self.lives() if life.end() == math.inf})

    def settled(self) -> bool:
        """Nothing more is to come: the resource has one place, Pacemaker knows it, and node 3 is reset or left in peace."""
        *others, victim = self.parts
        if any(part.reset_at for part in others):
            return True
        places = self.running()
        if len(places) != 1 or self.new_ring() == math.inf:
            return False
        if places == ["n3"] and self.case.fault in LASTING:
            return False
        if victim.reset_at is None and now() - self.story[-1][0] < QUIET_SECONDS:
            return False
        status = others[0].status()
        return status is not None and status[1:] == (True, {"recorder": places[0]}) and places[0] in status[0]

    def judge(self, settled: bool, took_effect: bool) -> None:
        *others, victim = self.parts
        lives, places = self.lives(), self.running()
        for life in lives:
            self.story += [(at, life.node, what) for at, what in ((life.start, "STARTED"), (life.stop, "STOPPED")) if at < math.inf]
        self.ends_on = " ".join(places) or "-"
        self.times = {
            "new ring": self.new_ring(),
            "n3 not quorate": self.first("n3", "Pacemaker: .*Quorum lost", self.struck),
            "started elsewhere": min((life.start for life in lives if life.node != "n3"), default=math.inf),
            "stopped on n3": min(life.stop for life in lives if life.node == "n3"),
            "first unfed": self.first("n3", "Servant .* is outdated", self.struck),
            "sbd wants reset": victim.reset_at or math.inf,
        }
        both = overlap(lives, now())
        wronged = [part.name for part in others if part.reset_at]
        self.verdicts += [
            ("the fault takes effect", took_effect, "it was not seen to be in place"),
            ("the others get a new ring", self.new_ring() < math.inf, "Pacemaker has logged none"),
            ("the resource never runs on two nodes", both < 0, f"it did for {both:.1f} s"),
            ("no healthy node is reset", not wronged, wronged),
            ("the resource ends up on exactly one node", settled and len(places) == 1, f"on {places}, at rest: {settled}"),
        ]

    def failed(self) -> bool:
        return bool(self.late) or not all(good for _, good, _ in self.verdicts)

    def summary(self) -> str:
        times = [f"{what} {f'{at - self.struck:.1f}' if at < math.inf else '-'}" for what, at in self.times.items()]
        why = self.late or "; ".join(f"{name}: {evidence}" for name, good, evidence in self.verdicts if not good)
        return f"{self.case}: {', '.join(times)}, ends on {self.ends_on}{f', FAILED ({why})' if self.failed() else ''}"

    def tell(self) -> None:
        """From the fault on, or all of it if it never came to that."""
        story = sorted(self.story)
        zero = self.struck if self.struck < math.inf or not story else story[0][0]
        for at, node, text in [entry for entry in story if entry[0] >= zero and not CHATTER.match(entry[2])][:150]:
            print(f"#   {at - zero:6.1f} {node} {text[:160]}")


def state(pid: int) -> str:
    """The kernel's letter for a process; none if it is gone."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/stat") as f:
        return f.read().rpartition(")")[2].split()[0]
    return ""


def parse() -> argparse.Namespace:
    faults = "\n".join(f"  {name:18}{what}" for name, what in FAULTS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"faults:\n{faults}", formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--faults", nargs="+", choices=[*FAULTS, "all"], default=FEW, metavar="FAULT", help="see below, or all")
    parser.add_argument("--token", nargs="+", type=int, default=[3000], metavar="MS")
    parser.add_argument("--transport", nargs="+", choices=["udps", "knet"], default=["udps"])
    parser.add_argument("--dc", nargs="+", type=int, choices=[1, 3], default=[1], help="the node that leads Pacemaker at first")
    parser.add_argument("--hang-ms", type=int, default=600000, metavar="MS", help="for long-hang; by default longer than a case")
    parser.add_argument("--corosync", action="store_true", help="for comparison Corosync over knet, with the faults that it can have")
    parser.add_argument("--jobs", type=int, default=3 * (os.cpu_count() or 1), help="clusters side by side")
    parser.add_argument("--story", action="store_true", help="print what sbd and Pacemaker said in good cases too")
    return parser.parse_args()


def main() -> None:
    options = parse()
    need_namespaces()
    need_pacemaker()
    for tool in ("sbd", "nft", "setpriv", *(["corosync"] if options.corosync else [])):
        if shutil.which(tool) is None:
            skip(f"{tool} is not installed")
    faults = [f for f in FAULTS if {f, "all"} & set(options.faults) and not (options.corosync and f in OF_MEMBERSHIP)]
    transports = ["knet"] if options.corosync else [t for t in options.transport if t != "knet" or has_knet()]
    if not options.corosync and transports != options.transport:
        print("skip - the cases over knet: built without libknet")
    tokens = sorted(options.token, reverse=True)  # the long cases first, so that none is left over at the end
    matrix = itertools.product(tokens, faults, transports, options.dc)
    trials = [Trial(Case(fault, token, transport, dc, options.hang_ms, options.corosync)) for token, fault, transport, dc in matrix]
    if not trials:
        skip("none of these cases can be run")
    binary("tests/bench/cpgload")  # ends the test if it is missing, which a thread could not
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: stopping.set())
    checks = Checks()
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for trial in pool.map(Trial.run, trials):
            print(f"# {trial.summary()}")
            checks.in_time(f"{trial.case}: the cluster starts", not trial.late, trial.late)
            for name, good, evidence in trial.verdicts:
                checks.that(f"{trial.case}: {name}", good, evidence)
            if options.story or trial.failed():
                trial.tell()
    print("\n".join(f"# {trial.summary()}" for trial in trials))
    checks.end()


if __name__ == "__main__":
    main()
