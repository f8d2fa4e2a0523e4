#!/usr/bin/env python3
"""motet-admin is killed and hangs at any moment: no line, event or audit entry is lost or doubled, nobody else notices, and motetctl gets
its answer. Without any motet-admin a node runs, and a failed start says why."""

from __future__ import annotations

import collections
import json
import os
import random
import re
import signal
import subprocess
import sys
import threading
import time

sys.path[0] += "/.."
from harness import BUILD, Checks, Cluster, Member, Node, binary, check_traffic, freeze, wait_for

CHANGES = 300


def admin(node: Node) -> dict:
    """What status says of it, as soon as it says anything."""
    seen: dict = {}
    wait_for("an answer of motet-admin", lambda: seen.update(node.status()) or seen, 20)
    return next(child for child in seen["supervisor"]["children"] if child["name"] == "admin")


def read(path: str) -> str:
    with open(path) as file:
        return file.read()


def under_fire(checks: Checks) -> None:
    with Cluster(2, start=False) as area:
        with open(area.config, "a") as file:
            file.write(f"logging:\n  to_logfile: yes\n  logfile: {area.file('shared.log')}\n")
        one, two = area.nodes[0].start(), area.nodes[1].start()
        area.wait_members(2)
        checks.watch()
        before, ring = {**one.pids(), "motet-admin": 0}, one.ring()
        members = [Member(node, f"member of node {node.number}", 4, 200, "admin", linger=2) for node in (one, two)]
        keys = [f"quorum.device.net.x{number}" for number in range(CHANGES)]
        changing = threading.Thread(target=lambda: [one.run("corosync-cmapctl", "-s", key, "u8", 1) for key in keys])
        changing.start()
        kills = 0
        while changing.is_alive() and kills < 40:
            os.kill(admin(one)["pid"], signal.SIGKILL)
            kills += 1
            time.sleep(random.uniform(0.05, 0.15))
        changing.join()
        freeze(admin(one)["pid"])
        one.run("corosync-cmapctl", "-s", keys[0] + "y", "u8", 1)
        began = time.monotonic()
        named = admin(one)
        checks.in_time("while it hangs status answers in three seconds", named and time.monotonic() - began < 3, time.monotonic() - began)
        hung = one.events(process="admin", kind="hung")
        checks.that("and names it", named["restarts"] == kills + 1 and named["last_exit"] and hung, named)
        shown = [event["subject"] for event in one.events(kind="audit")]
        checks.that("motetctl shows each entry once", shown == [*keys, keys[0] + "y"], shown[-5:])
        for member in members:
            member.finish()
        check_traffic(checks, "meanwhile", members)
        checks.steady("no ring was formed", one.ring() == ring, (ring, one.ring()))
        checks.that("no other process was replaced", {**one.pids(), "motet-admin": 0} == before, (before, one.pids()))

        freeze(admin(one)["pid"])
        one.stop()
        for place, text in (("standard error", one.log()), ("audit.log", read(f"{one.state_dir}/audit.log"))):
            found = re.findall(r'asks for \S+ \\?"(quorum\.device\.net\.x\d+)\\?"', text)
            checks.that(f"{place} has each entry once, in order", found == keys, collections.Counter(found).most_common(3))
        found = re.findall(r'"(quorum\.device\.net\.x\d+)\\?"', read(area.file("shared.log")))
        checks.that("so has a log file to which another node writes too", found == keys, collections.Counter(found).most_common(3))
        events = [json.loads(line) for line in read(f"{one.state_dir}/events.log").splitlines()]
        exits = [event for event in events if event["process"] == "admin" and event["kind"] == "exit"]
        stops = [event for event in events if event["kind"] == "stop"]
        checks.that("events.log has each of its deaths once, and the stop", (len(exits), len(stops)) == (kills + 2, 1), events[-3:])


def without_it(checks: Checks) -> None:
    with Cluster(1, start=False) as area:
        node, programs = area.nodes[0], area.file("libexec")
        os.mkdir(programs)
        for name in os.listdir(BUILD):
            if name.startswith("motet-") and os.path.isfile(f"{BUILD}/{name}") and os.access(f"{BUILD}/{name}", os.X_OK):
                os.symlink("/bin/false" if name == "motet-admin" else binary(name), f"{programs}/{name}")
        os.environ["MOTET_LIBEXECDIR"] = programs
        node.start()
        checks.that("without motet-admin clients are served", node.wait_members(1), node.log())
        answer = node.ctl("health")
        checks.that("motetctl names it, and calls the health unknown", answer.returncode == 3 and "motet-admin" in answer.stdout, answer)
        command = node.command("--foreground", "--runtime-dir", area.file("run2"), "--state-dir", area.file("state2"))
        second = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False)
        checks.that("a start that fails says why", second.returncode == 3 and "in use" in second.stderr, second)
        checks.that("the last lines are printed all the same", node.stop() == 0 and node.log().count("motet has stopped") == 1, node.log())
        del os.environ["MOTET_LIBEXECDIR"]


def early_failure(checks: Checks) -> None:
    with Cluster(1, start=False) as area:
        with open(area.config, "a") as file:
            file.write(f"logging:\n  to_logfile: yes\n  logfile: {area.file('early.log')}\n")
        os.remove(area.network.key)
        done = subprocess.run(area.nodes[0].command("--foreground"), capture_output=True, text=True, timeout=60, check=False)
        for place, text in (("standard error", done.stderr), ("the log file", read(area.file("early.log")))):
            checks.that(f"{place} has the reason of a start that fails before any child", text.count(" error motet: ") == 1, text)


def full_disk(checks: Checks) -> None:
    with Cluster(1, start=False) as area:
        node = area.nodes[0]
        os.makedirs(node.state_dir, exist_ok=True)
        os.mkdir(f"{node.state_dir}/audit.log")
        node.start().wait_members(1)
        node.run("corosync-cmapctl", "-s", "totem.token", "u32", 4321)
        warned = wait_for("a warning", lambda: "audit.log" in node.ctl("health").stdout, 10)
        checks.that("an unwritable audit log is a warning, and its entry is shown", warned and node.events(kind="audit"), node.log())
        os.rmdir(f"{node.state_dir}/audit.log")
        wait_for("the end of the warning", lambda: node.ctl("health").returncode == 0, 10)
        wait_for("the entry", lambda: read(f"{node.state_dir}/audit.log"), 10)
        written = read(f"{node.state_dir}/audit.log")
        checks.that("the entry is written when it can be", len(written.splitlines()) == 1 and "4321" in written, written)

        node.stop()
        os.remove(f"{node.state_dir}/audit.log")
        os.mkdir(f"{node.state_dir}/audit.log")
        node.start().wait_members(1)
        node.run("corosync-cmapctl", "-s", "totem.token", "u32", 4321)
        node.stop()
        checks.that("entries that a stop loses are counted", "2 entries of the audit log are lost" in node.log(), node.log())
        os.rmdir(f"{node.state_dir}/audit.log")
        node.start().wait_members(1)
        checks.that("and the next start warns", wait_for("a warning", lambda: "audit.incomplete" in node.ctl("health").stdout, 10))
        os.remove(f"{node.state_dir}/audit.incomplete")
        checks.that("until that is acknowledged", wait_for("good health", lambda: node.ctl("health").returncode == 0, 10))


def files_taken_away(checks: Checks) -> None:
    with Cluster(1) as cluster:
        node = cluster.node(1)
        path = f"{node.state_dir}/audit.log"
        wait_for("audit.log", lambda: os.path.exists(path), 20)
        for how, user in (("moved", 4711), ("deleted", 4712)):
            os.rename(path, f"{path}.1")
            if how == "moved":
                node.run("corosync-cfgtool", "-L")
                node.wait_log("log files reopened", 20)
            else:
                os.remove(f"{path}.1")
            node.run("corosync-cmapctl", "-s", f"uidgid.uid.{user}", "u8", "1")
            found = wait_for("the entry", lambda: os.path.exists(path) and f"uid.{user}" in read(path), 20)
            checks.that(f"an audit.log that was {how} is made again", found)


def main() -> None:
    checks = Checks()
    under_fire(checks)
    without_it(checks)
    early_failure(checks)
    full_disk(checks)
    files_taken_away(checks)
    checks.end()


if __name__ == "__main__":
    main()
