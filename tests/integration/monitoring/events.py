#!/usr/bin/env python3
"""motetctl events: starts, deaths with their causes and last words, changes of the ring with evidence, across restarts of everything."""
import json
import os
import re
import signal
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, alive, freeze, wait_for


def text(node):
    return node.ctl("events").stdout


def main():
    checks = Checks()
    with Cluster(2, options=("--hang-ms", "2000")) as area:
        one, two = area.nodes
        first = one.pids()
        for name in ("membership", "cpg"):
            checks.that(f"{name}: its start and its readiness are events", len(one.events(process=name, kind="start", pid=first["motet-" + name])) == 1 and
                        len(one.events(process=name, kind="ready", pid=first["motet-" + name])) == 1, one.events(process=name))
        checks.that("joining a ring is an event with its members", any("2 members: 1 2" in e["text"] for e in one.events(kind="view")), one.events(kind="view"))

        os.kill(first["motet-cpg"], signal.SIGKILL)
        wait_for("the exit", lambda: one.events(process="cpg", kind="exit"), 10)
        died = one.events(process="cpg", kind="exit", pid=first["motet-cpg"])
        checks.that("a death names signal and pid, and holds the last words", len(died) == 1 and died[0]["signal"] == 9 and died[0]["last"] and "started" in died[0]["last"][0], died)
        wait_for("service", lambda: one.members() == 2, 20)
        second = one.pids()["motet-cpg"]
        freeze(second)
        wait_for("the finding", lambda: one.events(process="cpg", kind="hung"), 15)
        hung = one.events(process="cpg", kind="hung", pid=second)
        checks.that("a hang is found and says for how long", len(hung) == 1 and re.search(r" for \d+ ms", hung[0]["text"]), hung)
        wait_for("service", lambda: one.members() == 2, 20)

        # Killed without a word: the other node says who was silent and for how long.
        two.pause()  # or membership could outlive its supervisor for long enough to announce a leave
        two.kill()
        wait_for("a ring of one", lambda: one.members() == 1, 20)
        left = [e["text"] for e in one.events(kind="view") if e["text"].startswith("1 left: 2 (last heard ")]
        checks.that("a node that vanished: when it was last heard, and the token", left and "the token was last here" in left[-1], left)
        two.start()
        wait_for("a ring of two", lambda: one.members() == 2, 20)
        two.stop()
        wait_for("a ring of one", lambda: one.members() == 1, 20)
        said = [e["text"] for e in one.events(kind="view") if "a leave was announced" in e["text"]]
        checks.that("a node that left in order: that it said so", said, one.events(kind="view")[-4:])

        before = one.events()
        since = one.daemon()
        one.process.send_signal(signal.SIGUSR2)
        wait_for("the replacement", lambda: one.events(kind="replaced"), 10)
        checks.that("a replaced supervisor keeps them", one.events()[:len(before)] == before, len(one.events()))
        checks.that("an orderly stop", one.stop() == 0, one.log()[-300:])
        one.start()
        wait_for("service", lambda: one.members() == 1, 20)
        kept = one.events()
        checks.that("a node started anew has them all, and its stop", kept[:len(before)] == before and len([e for e in kept if e["process"] == "motet" and e["kind"] == "stop"]) == 1, len(kept))
        one.kill()
        one.start()
        wait_for("service", lambda: one.members() == 1, 20)
        checks.that("and after its end without warning too", one.events()[:len(before)] == before and len(one.events(process="motet", kind="start")) == 3, one.events(process="motet"))
        checks.that("as text, one line each and the last words below", f"cpg[{first['motet-cpg']}] exit: killed by signal 9" in text(one) and "before: " in text(one), text(one)[-1500:])
        checks.that("no time runs backwards", [e["time_ms"] for e in kept] == sorted(e["time_ms"] for e in kept), "")
        size = os.path.getsize(os.path.join(one.state_dir, "events.log"))
        checks.that("the file is bounded", size < 512 * 1024, size)
        with open(os.path.join(one.state_dir, "events.log"), "a") as f:
            f.write('{"half a line')
        one.kill()
        one.start()
        checks.that("half a line in the file harms nobody", wait_for("service", lambda: one.members() == 1, 20) and len(one.events()) > len(before), one.log()[-500:])
        for turn in (1, 2, 3):
            one.stop()
            with open(os.path.join(one.state_dir, "events.log"), "a") as f:
                f.writelines(f'{{"time_ms":{turn}{n},"process":"membership","kind":"log","text":"{"flap" * 50}"}}\n' for n in range(2100))
            one.start().wait_members(1)
        env = dict(one.env(), MOTET_STATE_DIR=one.state_dir)
        for where in ("in memory", "in the files"):
            found = [e["text"] for e in json.loads(one.client("motetctl", "--runtime-dir", one.run_dir, "--json", "events", env=env).stdout.read())["events"]]
            checks.that(f"an absence outlasts three full files of other events, once: {where}", found.count(left[-1]) == 1, len(found))
            one.stop()
        checks.that("the pid was kept over the replacement", alive(since) is False, since)
    checks.end()


if __name__ == "__main__":
    main()
