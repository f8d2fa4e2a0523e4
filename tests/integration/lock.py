#!/usr/bin/env python3
"""motetctl lock runs commands one at a time with rising tokens, and ends one whose lock may be lost before the next begins."""

import os
import signal

from harness import Checks, Cluster, wait_for

checks = Checks()
with Cluster(3) as cluster:
    notes = cluster.file("notes")

    def lock(number, script, *options):
        command = ["sh", "-c", f'note() {{ echo "$1 {number} $MOTET_LOCK_TOKEN" >>{notes}; }}; {script}']
        return cluster.node(number).client("motetctl", "lock", *options, "job", "--", *command)

    def noted():
        with open(notes, "a+") as file:
            file.seek(0)
            return [line.split() for line in file]

    def in_turn():
        tokens = [int(token) for _, _, token in noted()]
        return tokens == sorted(tokens)

    servers = [node.client("motetctl", "lock", "--serve") for node in cluster.nodes]
    wait_for("the servers", lambda: all(os.path.exists(f"{node.state_dir}/locks/log") for node in cluster.nodes), 20)
    jobs = [lock(number, f"note begins; sleep 0.2; note ends; exit {number}") for number in (1, 2, 3, 1)]
    checks.that("each ends with its command's status", [job.wait(timeout=60) for job in jobs] == [1, 2, 3, 1], jobs)
    checks.that("one at a time", [word for word, _, _ in noted()] == ["begins", "ends"] * 4, noted())
    checks.that("each with a higher token", in_turn() and len({token for _, _, token in noted()}) == 4, noted())

    # The command ignores SIGTERM, and notes that it runs for as long as it does.
    busy = "trap '' TERM; for i in $(seq 1200); do note runs; sleep 0.05; done"
    for name, fault, mend in (
        ("its node stands still", lambda job: cluster.node(3).pause(), lambda job: cluster.node(3).resume()),
        ("motetctl is stopped", lambda job: job.send_signal(signal.SIGSTOP), lambda job: job.send_signal(signal.SIGCONT)),
    ):
        before = len(noted())
        holder = lock(3, busy, "--lease", 2)
        wait_for("the holder", lambda: len(noted()) > before, 30)
        fault(holder)
        status = lock(1, "note follows; sleep 0.3").wait(timeout=90)
        followed = status == 0 and noted()[-1][0] == "follows" and in_turn()
        checks.that(f"{name}: the command has ended before the next begins", followed, noted()[-5:])
        mend(holder)
        checks.that("and motetctl says that the lock may be lost", holder.wait(timeout=30) == 75, holder.stderr.read())
        cluster.wait_members(3, seconds=60)

    for server in servers:
        server.kill()
        server.wait()
    jobs = [lock(number, "note again; sleep 1") for number in (1, 2)]
    checks.that("contenders on a majority need no server", [job.wait(timeout=90) for job in jobs] == [0, 0], jobs)
    checks.that("and tokens go on rising after a restart of all", in_turn() and noted()[-1][0] == "again", noted()[-3:])
checks.end()
