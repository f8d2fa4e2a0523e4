#!/usr/bin/env python3
"""motetctl lock runs commands one at a time with rising tokens, as flock(1) does on one machine, and ends a command whose lock may be
lost before the next begins. lock_faults.py has the faults of the network and of whole nodes, lock_holders.py stops and pairs."""

import contextlib
import json
import os
import pty
import select
import signal
import sys
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import TOP, Checks, Cluster, alive, binary, tree, wait_for
from harness.processes import name_of, signal_all

MEMBER, READER = 60001, 60002
CONFIG = f"""quorum: {{provider: corosync_votequorum}}
uidgid:
  - {{uid: {MEMBER}, role: member, cpg_groups: motet-locks}}
  - {{uid: {READER}, role: read}}
"""
# It ignores SIGTERM, and a grandchild in a session of its own notes that it runs for as long as it does.
BUSY = "trap '' TERM; (setsid sh -c 'for i in $(seq 1200); do echo runs 0 $MOTET_LOCK_TOKEN >>$NOTES; sleep 0.02; done' &); sleep 60"
# Unlike a shell's background job, its child does not ignore SIGINT.
FORKS = """import os, signal, time
signal.signal(signal.SIGINT, signal.SIG_DFL)
parent = os.getpid()
if os.fork() == 0:
    for _ in range(3000):
        time.sleep(0.01 * (os.getppid() == parent))
    print("orphan 1", os.environ["MOTET_LOCK_TOKEN"], file=open(os.environ["NOTES"], "a"), flush=True)
    time.sleep(60)"""
IS_ROOT = os.geteuid() == 0

checks = Checks()


def lock(number, script, *options, user=None):
    words = [binary("motetctl"), "lock", *options, "job", "--", "sh", "-c"]
    words.append(f'export NOTES={notes}; note() {{ echo "$1 {number} $MOTET_LOCK_TOKEN" >>$NOTES; }}; {script}')
    if user:
        words = ["/usr/bin/setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", *words]
    return cluster.node(number).client(*words, preexec_fn=os.setpgrp)  # as a job of a shell


def ended(job):
    """Exit status and complaint."""
    complaint = job.communicate(timeout=60)[1]
    return job.returncode, complaint


def noted():
    return [line.split() for line in notes.read_text().splitlines()]


def in_turn():
    tokens = [int(token) for _, _, token in noted()]
    return tokens == sorted(tokens)


def holding(number, script, *options, **more):
    before = len(noted())
    job = lock(number, script, *options, **more)
    wait_for("the holder", lambda: len(noted()) > before, 30)
    return job


def listed():
    locks = json.loads(cluster.node(2).ctl("--json", "lock", "--list").stdout)["locks"]
    return {each["name"]: [[who["node"] for who in each[state]] for state in ("holders", "waiters")] for each in locks}


def one_at_a_time():
    checks.that("one contender alone gets the lock", ended(lock(2, "exit 7")) == (7, ""))
    jobs = [lock(number, f"note begins; sleep 0.1; note ends; exit {number}") for number in (1, 2, 3, 1)]
    checks.that("each ends with its command's status", [ended(job)[0] for job in jobs] == [1, 2, 3, 1], jobs)
    checks.that("one at a time", [word for word, _, _ in noted()] == ["begins", "ends"] * 4, noted())
    checks.that("each with a higher token", in_turn() and len({token for _, _, token in noted()}) == 4, noted())
    checks.that("above any index of a log", int(noted()[0][2]) > 1 << 32, noted())
    server = cluster.node(1).client("motetctl", "lock", "--serve", "--nodes", "1,2,3", "--directory", cluster.file("locks"))
    status = ended(lock(1, "true", "--nodes", "1,2,3", "--directory", cluster.file("locks"), "--lease", 5))
    server.stderr.readline()
    server.terminate()
    checks.that("the options of a lock server are still accepted", status == (0, "") and server.wait(30) == 0, status)


def like_flock():
    holder = holding(1, "note holds; sleep 60")
    stopped = lock(2, "note wrong")
    wait_for("its place in the queue", lambda: listed() == {"job": [[1], [2]]}, 20)
    stopped.send_signal(signal.SIGTSTP)
    waiter = lock(3, "note follows")
    wait_for("the list to show both", lambda: listed() == {"job": [[1], [3]]}, 20)
    checks.that("--nonblock fails in silence", ended(lock(2, "note wrong", "--nonblock")) == (1, ""))
    checks.that("with the status that was asked for", ended(lock(2, "note wrong", "-nE", 9)) == (9, ""))
    begun = time.monotonic()
    checks.that("--timeout waits first", ended(lock(2, "note wrong", "--timeout", 0.5)) == (1, "") and time.monotonic() - begun >= 0.5)
    checks.that("another lock is free", cluster.node(2).ctl("lock", "-n", "other" * 50, "--", "true").returncode == 0)
    for worker in ("motet-cpg", "motet-quorum"):
        before = cluster.node(1).pids()[worker]
        os.kill(before, signal.SIGKILL)
        wait_for("its successor", lambda: cluster.node(1).pids().get(worker, before) != before, 20)
    holder.send_signal(signal.SIGSTOP)
    time.sleep(1.5)
    checks.that("the lock is kept while workers are replaced and motetctl is stopped", listed() == {"job": [[1], [3]]}, listed())
    holder.send_signal(signal.SIGCONT)
    holder.terminate()
    checks.that("SIGTERM reaches the command, and the next follows", (ended(holder)[0], ended(waiter)[0]) == (143, 0) and in_turn())
    checks.that("no other command has run", [word for word, _, _ in noted()[-2:]] == ["holds", "follows"], noted())

    first = holding(1, "note once", "--nonblock", "--at-least", 60)
    late = [ended(lock(number, "note twice", "-n", "-E", 0, "--at-least", 60)) for number in (2, 3)]
    first.terminate()
    checks.that("a line in each crontab runs a short job once", late == [(0, "")] * 2 and noted()[-1][0] == "once", late)
    checks.that("and reports that job's status", ended(first) == (0, ""))

    said = cluster.node(1).ctl("lock", "-w10", "job", "echo", "a", "-n", "--", "--timeout").stdout
    checks.that("all words of the command are its own, also without --", said == "a -n -- --timeout\n", said)
    passed = cluster.run(1, "bash", "-c", f"{binary('motetctl')} lock job -- cat <(echo passed)")
    checks.that("the command has the caller's descriptors", passed.stdout == "passed\n", passed)
    at_a_terminal()


def at_a_terminal():
    pid, terminal = pty.fork()
    if pid == 0:
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # a shell's background job ignores it, and sh could not trap it then
        script = "trap 'exit 5' INT; read answer; echo got-$answer; sleep 60"
        os.execve(binary("motetctl"), ["motetctl", "lock", "job", "--", "sh", "-c", script], cluster.node(1).env())
    os.write(terminal, b"yes\n")
    shown = b""
    while b"got-yes" not in shown and select.select([terminal], [], [], 30)[0]:
        shown += os.read(terminal, 999)
    wait_for("its sleep", lambda: "sleep" in map(name_of, tree(pid)), 30)
    os.write(terminal, b"\x03")
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    checks.that("it reads the terminal, and decides what Ctrl-C does", b"got-yes" in shown and status == 5, (shown, status))
    os.close(terminal)


def nothing_outlives():
    def ours(job):
        """motetctl, and the guard."""
        return tree(job.pid)[:2]

    def send(pids, number):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    cases = [
        ("motetctl is killed", ["--untraced"], lambda job: send(ours(job)[:1], signal.SIGKILL), -signal.SIGKILL),
        ("its guard is killed", ["--untraced"], lambda job: send(ours(job)[1:], signal.SIGKILL), 75),
        ("its guard is stopped", ["--untraced"], lambda job: send(ours(job)[1:], signal.SIGSTOP), 75),
        ("its node stands still", [], lambda job: cluster.node(3).pause(), 75),
    ]
    if IS_ROOT and "Seccomp:\t0" in Path("/proc/self/status").read_text():
        cases.insert(0, ("both are killed", [], lambda job: send(ours(job)[::-1], signal.SIGKILL), -signal.SIGKILL))
    else:
        print("skip - both are killed: needs root without a seccomp filter")
    for name, options, fault, status in cases:
        holder = holding(3, BUSY, "--lease", 2, *options)
        family = tree(holder.pid)
        fault(holder)
        followed = ended(lock(1, "note follows; sleep 0.2"))[0] == 0 and noted()[-1][0] == "follows" and in_turn()
        checks.that(f"{name}: the command has ended before the next begins", followed and not any(map(alive, family[2:])), noted()[-5:])
        checks.that(f"{name}: the status is {status}", ended(holder)[0] == status, holder.returncode)
    cluster.node(3).resume()
    cluster.wait_members(3, seconds=60)


def killed_by_name():
    """Nothing is traced, as for a user or under a filter of system calls. The child redirects the low descriptors, as scripts do."""
    go_on = Path(cluster.write("go-on", ""))
    child = f"exec 3>&- 4>&- 5>&- 6>&- 7>&- 8>&- 9>&-; note holds; for i in $(seq 3000); do [ -s {go_on} ] || sleep 0.02; done; note late"
    holder = holding(3, f"({child}) >/dev/null 2>&1; true", "--untraced", user=MEMBER if IS_ROOT else None)
    ours = [pid for pid in tree(holder.pid) if name_of(pid) == "motetctl"]
    for number in (signal.SIGSTOP, signal.SIGKILL):
        signal_all(ours, number)
    wait_for("the list to show the child alone", lambda: listed() == {"job": [[3], []]} and not any(map(alive, ours)), 20)
    refused = [ended(lock(1, "note wrong", "-E", 9, *options)) for options in (["-w", 2], ["-n"])]
    checks.that("a child keeps the lock after a kill by name", refused == [(9, "")] * 2 and noted()[-1][0] == "holds", refused)
    waiter = lock(2, "note follows")
    go_on.write_text("now")
    followed = ended(waiter)[0] == 0 and [word for word, _, _ in noted()[-2:]] == ["late", "follows"]
    checks.that("and the next follows when it has ended", followed and in_turn(), noted()[-3:])


def left_running():
    overrun = cluster.node(2).client("motetctl", "lock", "backup", "--", "sh", "-c", "sleep 60 & exit 0")
    holder = holding(1, "(sleep 0.5; note late) & note ends; exit 3")
    statuses = [ended(lock(2, "note follows")), ended(holder)]
    finished = statuses == [(0, ""), (3, "")] and [word for word, _, _ in noted()[-3:]] == ["ends", "late", "follows"]
    checks.that("what a command has started finishes under the lock", finished, (statuses, noted()[-3:]))

    status, complaint = ended(lock(1, BUSY.replace("sleep 60", "sleep 0.3"), "--linger", 0.2))
    followed = status == 0 and ended(lock(2, "note follows; sleep 0.2"))[0] == 0
    checks.that("what outlasts --linger is killed", followed and noted()[-1][0] == "follows" and in_turn(), noted()[-5:])
    checks.that("and named in one line", complaint.count("\n") == 1 and "sh (pid " in complaint, complaint)

    holder = holding(1, "trap 'exit 0' TERM; sleep 60 & note holds; wait")
    wait_for("its child", lambda: name_of(tree(holder.pid)[-1]) == "sleep", 30)
    holder.terminate()
    status, complaint = ended(holder)
    checks.that("so is what SIGTERM ends beside a command that succeeds", status == 0 and "sleep (pid " in complaint, complaint)

    def lingering(*options):
        job = holding(3, "sleep 60 & note ends", "--linger", "forever", *options)
        wait_for("the first process to end", lambda: [name_of(pid) for pid in tree(job.pid)[2:]] == ["sleep"], 30)
        return job

    holder = lingering()
    checks.that("--linger forever keeps the lock", ended(lock(2, "note wrong", "--timeout", 0.3)) == (1, ""))
    holder.terminate()
    status, complaint = ended(holder)
    checks.that("until motetctl is asked to end, which names the rest too", status == 0 and "sleep (pid " in complaint, complaint)
    holder = holding(1, f"exec {sys.executable} -c '{FORKS}'")
    wait_for("the first process to end", lambda: len(tree(holder.pid)) == 3 and noted()[-1][0] == "orphan", 30)
    os.kill(tree(holder.pid)[-1], signal.SIGINT)
    status, complaint = ended(holder)
    checks.that("what Ctrl-C ends meanwhile is named", status == 0 and "(pid " in complaint, complaint)
    holder = lingering("--lease", 1)
    cluster.node(3).pause()
    status, complaint = ended(holder)
    cluster.node(3).resume()
    cluster.wait_members(3, seconds=60)
    checks.that("a lock that is lost meanwhile is no success", status == 75 and "may have been lost" in complaint, (status, complaint))
    status, complaint = ended(overrun)
    checks.that("nor is a kill that nobody has asked for", status == 75 and "killed what the command" in complaint, (status, complaint))


def roles():
    checks.that("a member with the group motet-locks takes a lock", ended(lock(1, "note member", user=MEMBER)) == (0, ""))
    status, complaint = ended(lock(1, "note wrong", user=READER))
    checks.that("a reader is told what he lacks", status == 1 and "motet-locks" in complaint and noted()[-1][0] == "member", complaint)


def restarts():
    for node in cluster.nodes:
        node.kill()
    status, complaint = ended(lock(1, "note wrong"))
    checks.that("without a node it fails at once", status == 1 and "no node answers" in complaint, complaint)
    cluster.node(2).start().wait_members(1)
    status, complaint = ended(lock(2, "note wrong", "-n", "-E", 0))
    checks.that("without quorum --nonblock fails and says why", status == 1 and "no quorum" in complaint, complaint)
    waiter = lock(2, "note again")
    cluster.node(3).start()
    ran = ended(waiter)[0] == 0 and noted()[-1][0] == "again"
    checks.that("tokens go on rising after a restart of all", ran and in_turn(), noted()[-3:])


def raising_tokens():
    """As the manual page says."""
    seen = 5000 << 32 | 0xFFFFFFFF
    page = Path(TOP, "docs/man/motetctl-lock.8").read_text().replace("\\(aq", "'").replace("\\-", "-")
    line = next(line for line in page.splitlines() if "ringid_" in line)
    cluster.node(3).stop()
    ring_file = next(Path(cluster.dir).rglob("ringid_3"))
    cluster.must(2, "sh", "-c", line.replace("TOKEN", str(seen)).replace("/var/lib/motet/ringid_NODEID", str(ring_file)))
    cluster.node(3).start().wait_members(2)
    ran = ended(lock(2, "note raised"))[0] == 0
    checks.that("a number on one node's disk raises the tokens of all", ran and int(noted()[-1][2]) > seen, noted()[-1])


with Cluster(3, extra=CONFIG) as cluster:
    notes = Path(cluster.write("notes", ""))
    notes.chmod(0o666)
    one_at_a_time()
    like_flock()
    nothing_outlives()
    killed_by_name()
    left_running()
    if IS_ROOT:
        roles()
    else:
        print("skip - roles: needs root")
    restarts()
    raising_tokens()
checks.end()
