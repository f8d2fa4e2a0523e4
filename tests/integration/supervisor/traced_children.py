#!/usr/bin/env python3
"""A debugger holds a dead child of the supervisor, which therefore cannot be reaped. The supervisor sleeps meanwhile, and deals with
the death when the debugger lets go."""

import contextlib
import ctypes
import os
import signal
import sys
import threading
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, alive, need_namespaces, wait_for
from harness.processes import name_of, parent_of, processor_seconds

CONTINUE, EVENT_MESSAGE, SEIZE = 7, 0x4201, 0x4206  # requests of ptrace(2)
TRACE_FORKS, FORKED, ALL_CHILDREN = 2, 1, 0x40000000
HELD, BUSY_MAX, TRACER_MAX = 2, 0.3, 120  # seconds; a supervisor that spins takes nearly all of the first, and one at rest none
libc = ctypes.CDLL(None, use_errno=True)
libc.ptrace.argtypes = [ctypes.c_long] * 4


class Debugger(threading.Thread):
    """Traces a process and all that it forks, and holds the supervisor's first dead child of that name. The kernel takes the thread for
    the tracer, so its end lets go of everything."""

    def __init__(self, pid, supervisor, name):
        super().__init__(daemon=True)
        self.traced, self.supervisor, self.wanted = {pid}, supervisor, name
        self.held, self.reaps = 0, False
        self.attached, self.done = threading.Event(), threading.Event()
        self.start()
        wait_for("the debugger to attach", self.attached.is_set, 30)

    def run(self):
        if libc.ptrace(SEIZE, *self.traced, 0, TRACE_FORKS) != 0:
            raise OSError(ctypes.get_errno(), "ptrace")
        self.attached.set()
        end = time.monotonic() + TRACER_MAX
        while not self.done.wait(0.005) and time.monotonic() < end:
            for pid in self.traced - {self.held}:
                with contextlib.suppress(ChildProcessError):
                    self.serve(pid)
        if self.reaps:
            os.waitpid(self.held, ALL_CHILDREN)

    def serve(self, pid):
        if not alive(pid):
            if not self.held and (parent_of(pid), name_of(pid)) == (self.supervisor, self.wanted):
                self.held = pid
            elif os.waitpid(pid, os.WNOHANG | ALL_CHILDREN)[0]:
                self.traced.remove(pid)
        elif stop := os.waitid(os.P_PID, pid, os.WSTOPPED | os.WNOHANG | ALL_CHILDREN):
            event, number = divmod(stop.si_status, 256)
            if event == FORKED:
                child = ctypes.c_ulong()
                libc.ptrace(EVENT_MESSAGE, pid, 0, ctypes.addressof(child))
                self.traced.add(child.value)
            libc.ptrace(CONTINUE, pid, 0, 0 if event else number)

    def check_rest(self, what):
        wait_for(f"the death of {what}", lambda: self.held, 30)
        before = processor_seconds(self.supervisor)
        time.sleep(HELD)
        used = processor_seconds(self.supervisor) - before
        checks.that(f"the supervisor rests beside {what}", used < BUSY_MAX and name_of(self.held), f"{used:.2f} s of {HELD} s")

    def let_go(self, reaps=False):
        """By its own end, as gdb does, or by taking notice of the death, as strace does."""
        self.reaps = reaps
        self.done.set()
        self.join(30)
        wait_for(f"the supervisor to reap {self.wanted}", lambda: not name_of(self.held), 30)


def at_the_start():
    with Cluster(1, start=False, **UNHURRIED) as cluster:
        node, go = cluster.node(1), Path(cluster.file("go"))
        node.before = ["sh", "-c", f'for i in $(seq 300); do test -e {go} && exec "$@"; sleep 0.1; done', "-"]
        node.start()
        debugger = Debugger(node.daemon(), node.daemon(), "motet-config")
        go.touch()
        debugger.check_rest("the first reader of the configuration")
        debugger.let_go()
        node.wait_members(1)


def short_lived(node):
    supervisor = node.daemon()
    for name, what, cause, outcome in (
        ("motet-disk", "a job for the disk", lambda: node.ctl("status"), ""),
        ("motet-config", "the reader of a reload", lambda: os.kill(supervisor, signal.SIGHUP), "the new configuration is in force"),
        ("motet", "the probe of a successor", lambda: os.kill(supervisor, signal.SIGUSR2), "has taken over"),
    ):
        since, debugger = len(node.log()), Debugger(supervisor, supervisor, name)
        cause()
        debugger.check_rest(what)
        debugger.let_go()
        node.wait_log(outcome, since=since)


def worker(node, take_over):
    pid, since = node.pids()["motet-cpg"], len(node.log())
    debugger = Debugger(pid, node.daemon(), "motet-cpg")
    os.kill(pid, signal.SIGKILL)
    if take_over:
        wait_for("the death of the worker", lambda: debugger.held, 30)
        os.kill(node.daemon(), signal.SIGUSR2)
        node.wait_log("has taken over", since=since)
    debugger.check_rest("a worker that died before a take-over" if take_over else "a worker")
    debugger.let_go(reaps=not take_over)
    node.wait_log("motet-cpg is ready", since=since)
    node.wait_members(1)


def namesake(node):
    pid = node.pids()["corosync"]
    debugger = Debugger(pid, node.daemon(), "corosync")
    os.kill(pid, signal.SIGTERM)
    debugger.check_rest("the process called corosync")
    debugger.let_go()
    wait_for("the node to stop", lambda: not node.running(), 30)


need_namespaces()
checks = Checks()
at_the_start()
# Only a node with the usual runtime directory has the process called corosync.
with Cluster(1, namespaces=True, hang_ms=600000) as cluster:
    short_lived(cluster.node(1))
    worker(cluster.node(1), take_over=False)
    worker(cluster.node(1), take_over=True)
    namesake(cluster.node(1))
checks.end()
