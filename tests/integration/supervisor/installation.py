#!/usr/bin/env python3
"""An installation changes nothing that runs. Programs with other inner formats are refused in one line, and USR2 puts those with the
same formats in force."""

import os
import shutil
import signal
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import BUILD, LIBRARIES, Checks, Cluster, binary, check_traffic, load, need_namespaces, wait_flowing, wait_for
from harness.children import all_ready, replace
from harness.confinement import children
from harness.processes import mappings

PROGRAMS = ["motet", *(f"motet-{name}" for name in "admin confdb config cpg flight-data membership mounts quorum sam".split())]
LIBRARY = "libmotet-service.so.0"
FILES = {**{name: binary(name) for name in PROGRAMS}, LIBRARY: f"{BUILD}/libs/worker/.libs/{LIBRARY}"}
MARK = subprocess.run([binary("motet"), "--inner-formats"], capture_output=True, text=True, timeout=30, check=True).stdout.strip()
OTHER = MARK.replace("inner", "other")  # not its end, which the linker shares with shorter texts such as the default "2"
WORKERS = ("cpg", "confdb", "quorum", "sam", "admin")
EXTRA = f"""quorum: {{provider: corosync_votequorum, two_node: 1}}
services:
  - {{name: counter, program: {binary("etc/examples/counter/counter")}, id: 41}}
"""
checks = Checks()


def install(folder, mark=MARK, only=FILES):
    """As a package does: each file is a new one under the old name."""
    for name in only:
        content = Path(FILES[name]).read_bytes()
        assert MARK.encode() in content, name
        (folder / "new").write_bytes(content.replace(MARK.encode(), mark.encode()))
        (folder / "new").chmod(0o755)
        (folder / "new").rename(folder / name)


def installed_on(cluster):
    folder = Path(cluster.file("programs"))
    folder.mkdir()
    install(folder)
    cluster.node(1).program = str(folder / "motet")
    cluster.node(1).before = ["env", f"LD_LIBRARY_PATH={folder}:{LIBRARIES}:{os.environ['LD_LIBRARY_PATH']}"]
    return folder


def refusal(node):
    """The errors in the log after USR2."""
    since = len(node.log())
    node.process.send_signal(signal.SIGUSR2)
    node.wait_log("not replaced and goes on", 30, since)
    return [line for line in node.log()[since:].splitlines() if "error" in line]


def renewed(node):
    """The processes that USR2 replaces."""
    before, since = children(node), len(node.log())
    node.process.send_signal(signal.SIGUSR2)
    node.wait_log("motet-membership still runs the program from before", 60, since)
    return {name for name, pid in children(node).items() if pid != before[name]}


def goes_on(when, node):
    for name in (*WORKERS, "counter"):
        replace(node, name)
    count = node.report("status")["supervisor"]["reloads"]
    done = node.run("corosync-cfgtool", "-R")
    checks.that(f"{when}: a reload works", done.returncode == 0 and node.report("status")["supervisor"]["reloads"] == count + 1, done)
    done = node.run("etc/examples/counter/counter-client", "add", "a", 1)
    checks.that(f"{when}: the service of a third party answers", done.returncode == 0, done)
    since = len(node.log())
    node.run("corosync-cmapctl", "-s", "runtime.blackbox.dump_flight_data", "str", when).check_returncode()
    checks.that(f"{when}: the flight recorder is written", node.wait_log("the flight recorder is in", 30, since))
    health = node.ctl("status").stdout
    checks.that(f"{when}: Health asks for a restart", "[restart-needed]" in health and "[held-mounts]" not in health, health)


def running_node():
    with Cluster(2, start=False, extra=EXTRA, token=10000) as cluster:
        node, folder = cluster.node(1), installed_on(cluster)
        for one in cluster.nodes:
            one.start()
        cluster.wait_members(2)
        wait_for("all processes", lambda: all_ready(node), 30)
        members = load(cluster, "installing", seconds=600, rate=100)
        wait_flowing(members)
        membership = children(node)["membership"]

        (folder / "motet-admin").unlink()
        said = refusal(node)
        checks.that("USR2 refuses an installation that lacks a program", len(said) == 1 and "motet-admin is not there" in said[0], said)
        install(folder, only=["motet-admin"])
        install(folder, OTHER, only=["motet-sam"])
        said = refusal(node)
        checks.that("USR2 refuses a single worker with other formats", len(said) == 1 and f"motet-sam has {OTHER}" in said[0], said)
        install(folder, OTHER)
        said = refusal(node)
        checks.that("and a whole release, in one line", len(said) == 1 and all(word in said[0] for word in (MARK, OTHER, "restart")), said)
        goes_on("other formats", node)
        for name in FILES:
            (folder / name).unlink()
        goes_on("deleted programs", node)

        seccomp = next(one.name for one in mappings(children(node)["cpg"]) if "libseccomp" in one.name)
        shutil.copy(seccomp, folder / "libseccomp.so.2")
        install(folder)
        found = renewed(node)
        checks.that("with the same formats USR2 replaces our workers", found == set(WORKERS), found)
        install(folder, only=["motet-sam", LIBRARY])
        found = renewed(node)
        checks.that("then only the worker that was mended, and no service for its library", found == {"sam"}, found)
        (folder / "libseccomp.so.2").unlink()
        found = renewed(node)
        checks.that("and all that use a mended library of the system", found == set(WORKERS), found)
        install(folder, OTHER)
        goes_on("after a take-over", node)

        wait_flowing(members)
        check_traffic(checks, "all this time", [member.finish(stop=True) for member in members])
        # The example service keeps no state, so the ring is formed again for each of its successors.
        rings, asked = (node.log().count(words) for words in ("A new membership", "counter has a new worker"))
        checks.steady("only that service has made the ring form again", rings <= 2 + asked and "left:" not in node.log(), node.log())
        checks.that("and so has membership", children(node)["membership"] == membership)
        node.stop()
        node.start().wait_members(2, 60)
        wait_for("all processes", lambda: all_ready(node), 30)
        checks.that("a restart puts the installation in force", "restart-needed" not in node.ctl("status").stdout, node.ctl("status"))


def under_corosyncs_name():
    with Cluster(1, start=False) as cluster:
        node = cluster.node(1)
        program = installed_on(cluster) / "corosync"
        program.symlink_to("motet")
        # Under this name it has no options for its directories.
        script = 'mount -t tmpfs own /run && mount -t tmpfs own /var/lib && exec "$@"'
        node.command = lambda *_: ["unshare", "--mount", "sh", "-c", script, "-", program, "-f", "-c", node.config]
        node.start().wait_log("motet-membership is ready", 30)
        node.process.send_signal(signal.SIGUSR2)
        node.wait_log("has taken over", 30)
        name = Path(f"/proc/{node.daemon()}/comm").read_text()
        checks.that("a successor keeps the name corosync", name == "corosync\n", name)
        node.stop()


def mixed_start():
    for name in ("motet-config", "motet-membership", "motet-cpg"):
        with Cluster(1, start=False) as cluster:
            cluster.record.crashes_expected = True
            node = cluster.node(1)
            install(installed_on(cluster), OTHER, only=[name])
            status = node.start().process.wait(120)
            named = f"{name} has {OTHER}, and the running motet has {MARK}; restart motet" in node.log()
            checks.that(f"no node starts with a {name} of other formats, and the log says why", status != 0 and named, node.log())


def without_a_word():
    """Either side may be a program that knows no marks."""
    for side, script in {"worker": "env -u MOTET_INNER_FORMATS", "supervisor": f"env 'MOTET_INNER_FORMATS={OTHER}'"}.items():
        with Cluster(1, start=False) as cluster:
            cluster.record.crashes_expected = True
            node, folder = cluster.node(1), installed_on(cluster)
            install(folder, OTHER, only=["motet-cpg"])
            (folder / "motet-cpg").rename(folder / "cpg")
            (folder / "motet-cpg").write_text(f'#!/bin/sh\nexec {script} {folder}/cpg "$@"\n')
            (folder / "motet-cpg").chmod(0o755)
            status = node.start().process.wait(120)
            words = f"has {OTHER}, and the running motet has others" if side == "worker" else f"motet-cpg does not have {MARK}"
            checks.that(f"the {side} alone refuses too", status != 0 and words in node.log(), node.log())


need_namespaces()
os.environ["LD_LIBRARY_PATH"] = f"{BUILD}/libs/worker/.libs"
running_node()
under_corosyncs_name()
mixed_start()
without_a_word()
checks.end()
