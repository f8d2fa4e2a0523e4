#!/usr/bin/env python3
"""A report keeps the kernel's gravest lines, however many others follow them."""

import json
import os
import sys
import tarfile

sys.path.append(sys.path[0] + "/..")
from harness import Checks, Cluster, binary, skip, wait_for
from machine import JOURNALD, Machine, install_agents

if not os.path.exists(JOURNALD):
    skip("journald is missing")
checks = Checks()
with Cluster(1, namespaces=True, start=False) as cluster:
    install_agents(cluster)
    machine = Machine(cluster.node(1))
    machine.boot()
    cluster.node(1).start().wait_members(1)
    machine.kernel_says(0, "watchdog: BUG: soft lockup")
    machine.kernel_says(3, "Out of memory: Killed process 812")
    for line in range(400):
        machine.kernel_says(4, f"trace {line}", pause=0.01)
    wait_for("the trace in the journal", lambda: int(machine.sh("journalctl -k -q -p warning | wc -l")) > 320, 30)
    cluster.must(1, binary("motetctl"), "report", archive := cluster.node(1).file("report.tar.gz"))
    with tarfile.open(archive) as report:
        part = next(report.extractfile(one).read() for one in report if one.name.endswith("warnings.json"))
    texts = [one["text"] for one in json.loads(part)["warnings"]]
    checks.that("the lockup and the error are kept", sum("lockup" in text or "memory" in text for text in texts) == 2, texts[:5])
    checks.that("and the trace is cut", 0 < sum("trace" in text for text in texts) <= 300, len(texts))
checks.end()
