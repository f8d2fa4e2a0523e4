#!/usr/bin/env python3
"""An application that crashes or exits is restarted with its data, also after the death of the sam worker, and the node knows of it.
It sends no heartbeats; sam_node.py has the failures that only a clock reveals."""

import sys

sys.path[0] += "/.."
from harness import UNHURRIED, Checks, Cluster, alive, wait_for
from harness.sam import PATIENCE, App, kill_worker

checks = Checks()
with Cluster(1, **UNHURRIED) as cluster:
    app = App(cluster.node(1), cluster.dir, "application", interval_ms=0)
    wait_for("the first instance", lambda: app.started() == 1 and app.watched(), PATIENCE, app.lines)
    for number, failure in enumerate(("crash", "exit"), 1):
        old = app.instances()[-1][1]
        app.do(failure)
        wait_for(f"an instance after the {failure}", lambda: app.started() > number and app.watched(), PATIENCE, app.lines)
        instance, _, _, data = app.instances()[-1]
        checks.that(f"after a {failure} the next instance finds the data", (instance, data) == (number + 1, str(number)), app.lines())
        checks.that("and the old process is gone", not alive(old))
        kill_worker(cluster.node(1))
        wait_for("the new worker to know it", app.watched, PATIENCE, app.shown)
    app.do("leave")
    checks.that("one that leaves is not restarted", app.process.wait(PATIENCE) == 0 and app.started() == 3, app.lines())
    app.kill()
checks.end()
