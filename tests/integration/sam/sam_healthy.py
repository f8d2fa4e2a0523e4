#!/usr/bin/env python3
"""sam leaves a healthy application alone: when all its processes are paused, while services hang, and across a restart of the
node. An application that keeps failing keeps its pauses without the node, and without its first supervisor."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

sys.path[0] += "/.."
from harness import Checks, Cluster, Node, binary, freeze, tree, wait_for
from harness.processes import signal_all
from harness.sam import PATIENCE, App

INTERVAL_MS = 1000
STOPPED_S = 2.5  # longer than two intervals, and than a standby takes for a hang


@contextmanager
def stopped(pids: Sequence[int]) -> Iterator[None]:
    """For STOPPED_S after the block."""
    freeze(*pids)
    try:
        yield
        time.sleep(STOPPED_S)
    finally:
        signal_all(pids, signal.SIGCONT)


def state_key(node: Node, supervisor: int) -> str:
    found = node.run("corosync-cmapctl", "-g", f"resources.process.{supervisor}.state")
    return found.stdout.strip().partition(" = ")[2]


def answers(app: App) -> None:
    """Instance and supervisor have both run since the call began; or the instance has been replaced."""
    before = len(app.lines())
    app.do("store")
    wait_for("an answer", lambda: len(app.lines()) > before, PATIENCE, app.lines)


def untouched(checks: Checks, what: str, apps: Sequence[App]) -> None:
    for app in apps:
        answers(app)
        good = app.process.poll() is None and len(app.instances()) == 1
        checks.that(f"{os.path.basename(app.trace)} is untouched by {what}", good, (app.process.poll(), app.lines()))


def pause(checks: Checks, node: Node, apps: Sequence[App], folder: str) -> None:
    """With them a program under motetctl sam run, in the middle of a health check."""
    mark = os.path.join(folder, "checking")
    health = f"test -e {mark} || {{ touch {mark}; sleep 0.2; sleep 0.2; }}; echo >> {mark}"
    words = [binary("motetctl"), "sam", "run", "--policy", "quit", "--interval", "2", "--health", health, "--", "sleep", "600"]
    with subprocess.Popen(words, env=node.env(), stderr=subprocess.DEVNULL) as run:
        try:
            wait_for("a health check", lambda: os.path.exists(mark), PATIENCE)
            # Supervisors go on first, when their instances have not said anything yet.
            instances = [app.instances()[0][1] for app in apps]
            others = [pid for app in apps for pid in app.processes() if pid not in instances]
            with stopped([*tree(run.pid), *others]):
                signal_all(instances, signal.SIGSTOP)
            time.sleep(0.05)
            signal_all(instances, signal.SIGCONT)
            untouched(checks, "a pause of all its processes", apps)
            wait_for("two health checks", lambda: os.path.getsize(mark) >= 2 or run.poll() is not None, PATIENCE)
            checks.that("and so is a program whose health check was paused", run.poll() is None, run.poll())
        finally:
            run.terminate()


def hang(checks: Checks, node: Node, apps: Sequence[App], failing: App) -> None:
    pids = node.pids()
    with stopped([pids["motet-confdb"], pids["motet-quorum"]]):
        failing.do("crash")
        wait_for("an instance that starts without confdb", lambda: failing.started() == 2, PATIENCE, failing.lines)
    untouched(checks, "services that hang", apps)
    checks.that("a failure meanwhile costs one instance", failing.process.poll() is None and len(failing.instances()) == 2, failing.lines())
    wait_for("its key", lambda: state_key(node, failing.process.pid) == "running", PATIENCE)


def restart(checks: Checks, node: Node, apps: dict[str, App], failing: App) -> None:
    """`failing` has used up its burst."""
    node.stop()
    began = time.monotonic()
    for number in range(3, 7):
        failing.do("crash")
        wait_for("the next instance", lambda n=number: failing.started() == n, PATIENCE, failing.lines)  # type: ignore[misc]
    took = time.monotonic() - began
    checks.that("without the node the pauses between instances go on doubling", took >= 0.1 + 0.2 + 0.4 + 0.8, took)
    for name in ("quorum", "quorum_cmap"):
        wait_for("the loss of quorum", lambda n=name: len(apps[n].instances()) == 2, PATIENCE)  # type: ignore[misc]
    node.start()
    for name, app in apps.items():
        wait_for(f"the key of {name}", lambda a=app: state_key(node, a.process.pid) == "running", PATIENCE, app.lines)  # type: ignore[misc]
    untouched(checks, "a restart of the node", [apps["restart"], apps["cmap"]])
    for name in ("quorum", "quorum_cmap"):
        wait_for("the start", lambda n=name: apps[n].started() == 2, PATIENCE)  # type: ignore[misc]
        checks.that(f"{name} has waited for the node in its second instance", len(apps[name].instances()) == 2, apps[name].lines())


def between_instances(checks: Checks, node: Node, app: App) -> None:
    """Orders and the death of the supervisor within a pause. Each failure doubles it, and each order to restart ends it."""
    wait_for("supervision", app.watched, PATIENCE)
    target = str(app.shown()["id"])
    for _ in range(4):
        count = app.started()
        app.do("crash")
        wait_for("the failure", lambda: app.shown().get("state") == "failed", PATIENCE)
        if count < 9:
            node.ctl("sam", "restart", target)
            wait_for("the next instance", lambda n=count: app.started() > n and app.watched(), PATIENCE)  # type: ignore[misc]
    app.process.kill()
    wait_for("the standby", lambda: app.watched(other_than=app.process.pid), PATIENCE, app.shown)
    ordered = node.ctl("sam", "fail", target)
    wait_for("the end", lambda: not app.processes(), PATIENCE)
    checks.in_time("a standby goes on with a pause, and sam fail within it lets no instance follow", len(app.instances()) == 9, app.lines())
    checks.that("the order was taken", ordered.returncode == 0, ordered)


def main() -> None:
    checks = Checks()
    with Cluster(1, extra="sam:\n  restart_burst: 1\n  restart_window: 3600\n") as cluster, ExitStack() as ends:
        node = cluster.node(1)
        scenarios = {"restart": "obeys", "cmap": "obeys_cmap", "quorum": "obeys_quorum", "quorum_cmap": "obeys_quorum_cmap"}
        apps = {name: App(node, cluster.dir, name, scenario, INTERVAL_MS) for name, scenario in scenarios.items()}
        failing = App(node, cluster.dir, "failing", "obeys_cmap", INTERVAL_MS)
        for app in (*apps.values(), failing):
            ends.callback(app.kill)
            wait_for("supervision", lambda a=app: a.started() == 1 and a.watched(), PATIENCE)  # type: ignore[misc]
        pause(checks, node, list(apps.values()), cluster.dir)
        hang(checks, node, list(apps.values()), failing)
        restart(checks, node, apps, failing)
        between_instances(checks, node, failing)
    checks.end()


if __name__ == "__main__":
    main()
