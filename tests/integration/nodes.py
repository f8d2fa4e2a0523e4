"""Clusters of Motet and corosync nodes in namespaces of their own, for tests; everything ends with the test."""
import contextlib
import os
import re
import shutil
import signal
import struct
import subprocess
import sys
import tempfile

import verdict
from verdict import Checks, Late, wait_for  # noqa: F401 (tests take them from here)

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.dirname(os.path.dirname(HERE))
BUILD = os.path.abspath(os.environ.get("MOTET_BUILD", os.environ.get("abs_top_builddir", ".")))
CLUSTER = os.path.join(TOP, "tests", "bench", "cluster.sh")


def skip(why):
    """Ends the test as skipped, which automake reports as such."""
    print(f"skip - {os.path.basename(sys.argv[0])}: {why}")
    sys.exit(77)


def need_namespaces():
    if os.geteuid() != 0:
        skip("needs root for network namespaces")
    for tool in ("ip", "nsenter", "unshare"):
        if shutil.which(tool) is None:
            skip(f"{tool} is not installed")
    if subprocess.run(["unshare", "-n", "-m", "true"], stderr=subprocess.DEVNULL).returncode != 0:
        skip("namespaces cannot be made here")


def has_knet():
    """Whether this build has the transport knet, which configure can leave out."""
    return os.path.exists(os.path.join(BUILD, "membership/transport/knet/libmotetknet.la"))


def need_knet():
    if not has_knet():
        skip("built without libknet")


def binary(name):
    """A program of the build tree, behind libtool's wrapper."""
    for path in (os.path.join(BUILD, os.path.dirname(name), ".libs", os.path.basename(name)), os.path.join(BUILD, name)):
        if os.access(path, os.X_OK):
            return path
    sys.exit(f"not ok - {name} is not built in {BUILD}")


def offspring(pid):
    """The processes at the ends of the tree under `pid`."""
    try:
        with open(f"/proc/{pid}/task/{pid}/children") as f:
            below = [int(p) for p in f.read().split()]
    except OSError:
        return []
    return [leaf for p in below for leaf in offspring(p)] or [pid]


def stop_sending(process):
    """Ends the sending of an ordercheck client, which then lingers and ends. The shell around it does not pass signals on."""
    if process.poll() is None:
        for p in offspring(process.pid):
            with contextlib.suppress(ProcessLookupError):
                os.kill(p, signal.SIGUSR1)


def crashes(log):
    """The lines of a node's log in which one of Motet's processes ends by itself. Tests send KILL; the supervisor aborts what hangs."""
    found, hung = [], set()
    for line in log.splitlines():
        if said := re.search(r"(motet-\w+) has (not moved|been silent) for ", line):
            hung.add(said[1])
        elif ended := re.search(r"(motet-(?:membership|cpg|confdb|quorum|sam|metrics)) \(pid \d+\) ended after \d+ ms: (.*)", line):
            ordered = ("exit code 0", "killed by signal 9 ") + (("killed by signal 6 ",) if ended[1] in hung else ())
            hung.discard(ended[1])
            if not ended[2].startswith(ordered):
                found.append(line)
    return found


class Record:
    """What the nodes of a fixture and its ordercheck clients have written down, for verdict.py."""

    def __init__(self, logs):
        self.logs, self.deliveries, self.crashes_expected = logs, [], False
        verdict.at_setup(logs)
        verdict.invariants += [("no process crashes", self.crashes), ("all deliver in one order and miss nothing", self.delivery_faults)]

    def client(self, program, args):
        if program.endswith("/ordercheck"):
            self.deliveries.append(args[args.index("--log") + 1])

    def crashes(self):
        return [] if self.crashes_expected else [line for log in self.logs for line in crashes(log())]

    def delivery_faults(self):
        logs = {os.path.basename(path): read_log(path) for path in self.deliveries if os.path.isfile(path)}
        return order_faults(logs) + [f"{name} misses {missing[:3]} of {sender}" for name, records in logs.items()
                                     for sender in {r[1:3] for r in records if r[0] == DELIVERED} if (missing := holes(records, *sender))]


class Cluster:
    """kinds: one letter a node, m Motet, c corosync or o another release of Motet."""

    def __init__(self, kinds, **options):
        if options.get("transport") == "knet" and "m" in kinds:
            need_knet()
        self.kinds, self.n = kinds, len(kinds)
        self.dir = tempfile.mkdtemp(prefix="motet-test-")
        self.id = f"t{os.getpid()}-{id(self) & 0xffff}"
        self.env = dict(os.environ, MOTET_BUILD=BUILD, BENCH_STATE=os.path.join(self.dir, "state"), CPGLOAD=binary("tests/bench/cpgload"),
                        BENCH_LIFETIME="1200")
        self.options = {"kinds": kinds, **options}
        self.clients = []
        self.entries = {}
        self.record = Record([lambda n=n: self.log(n) for n in range(1, self.n + 1)])

    def sh(self, command, *args, timeout=60, check=True):
        p = subprocess.run([CLUSTER, command, self.id, *map(str, args)], env=self.env, text=True, timeout=timeout,
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        if check and p.returncode != 0:
            failure = Late if re.search(r"node \d+ not ready", p.stderr) else RuntimeError
            raise failure(f"{command} {args}: {p.stderr.strip()[-600:]}")
        return p.stdout

    def __enter__(self):
        try:
            self.sh("up", "mixed", self.n, *[f"{k}={v}" for k, v in self.options.items()], timeout=90)
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, _kind=None, error=None, _where=None):
        try:
            verdict.before_teardown(error)
        finally:
            for p in self.clients:
                if p.poll() is None:
                    p.kill()
            subprocess.run([CLUSTER, "down", self.id], env=self.env, timeout=60, stderr=subprocess.DEVNULL)
            shutil.rmtree(self.dir, ignore_errors=True)

    def entry(self, node):
        """The words before a command that run it on a node."""
        if (node, self.kinds) not in self.entries:
            self.entries[node, self.kinds] = self.sh("entry", node).splitlines()
        return self.entries[node, self.kinds]

    def client(self, node, program, *args):
        """Starts a program of the build tree on a node."""
        self.record.client(program, args)
        p = subprocess.Popen([*self.entry(node), binary(program), *map(str, args)], env=self.env,
                             stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.clients.append(p)
        return p

    def run(self, node, *command, timeout=30):
        return subprocess.run([*self.entry(node), *map(str, command)], env=self.env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=timeout)

    def file(self, name):
        return os.path.join(self.dir, name)

    def log(self, node):
        path = os.path.join(self.env["BENCH_STATE"], self.id, f"n{node}", "log")
        try:
            with open(path, errors="replace") as f:
                return f.read()
        except OSError:
            return ""

    def log_tails(self, lines=8):
        return "".join(f"\n--- node {i + 1} ({self.kinds[i]})\n" + "\n".join(self.log(i + 1).splitlines()[-lines:])
                       for i in range(self.n))


DELIVERED, DAMAGED, ACCEPTED, LEFT, JOINED, VIEW, GAP = 1, 2, 3, 4, 5, 6, 7


def read_log(path):
    """[(kind, nodeid, pid, number), ...] of an ordercheck log."""
    with open(path, "rb") as f:
        data = f.read()
    return [struct.unpack_from("4I", data, at) for at in range(0, len(data) - len(data) % 16, 16)]


def order_faults(logs):
    """What is wrong with the deliveries of several members: damage, duplicates, broken order of one sender, two members that
    deliver two common messages in opposite orders. `logs`: {name: records}."""
    faults = []
    sequences = {}
    for name, records in logs.items():
        seen = {}
        for at, (kind, node, pid, number) in enumerate(records):
            if kind == DAMAGED:
                faults.append(f"{name}: damaged message of {node}/{pid}")
            if kind not in (DELIVERED, DAMAGED):
                continue
            if (node, pid, number) in seen:
                faults.append(f"{name}: {node}/{pid} number {number} delivered twice")
            seen[node, pid, number] = at
        last = {}
        for node, pid, number in seen:
            if number <= last.get((node, pid), -1):
                faults.append(f"{name}: {node}/{pid} number {number} after {last[node, pid]}")
            last[node, pid] = number
        sequences[name] = seen
    names = list(sequences)
    for i, a in enumerate(names):
        for b in names[i + 1:]:
            order = [sequences[b][m] for m in sequences[a] if m in sequences[b]]
            if any(x > y for x, y in zip(order, order[1:])):
                faults.append(f"{a} and {b} deliver common messages in different orders")
    return faults[:10]


def holes(records, node, pid):
    """Numbers of a sender missing between two deliveries while it stayed in view."""
    missing, last = [], None
    for kind, n, p, number in records:
        if (n, p) != (node, pid):
            continue
        if kind in (LEFT, JOINED):
            last = None
        elif kind == DELIVERED:
            if last is not None and number > last + 1:
                missing.append((last, number))
            last = number
    return missing
