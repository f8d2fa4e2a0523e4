"""A patch night on machines that really reboot, under a client that sends all the time, with a Pacemaker that would fence."""

import subprocess
import time
from pathlib import Path

from cluster_tools import does
from day_two import FIRST, NODES, SECOND, define_work, history, never_ran_twice, prepare, works
from fencing import write
from lab import HERE, Checks, evidence, members, root_of, run, succeeds

THREE = NODES[:3]
THIRD = THREE[2]
# It only takes a note, which must never be there.
DEVICE = """#!/bin/sh
[ $# != 0 ] || action=$(sed -n 's/^action=//p')
case ${action:-metadata} in
metadata) echo '<resource-agent name="fence_note"><parameters/><actions><action name="reboot"/></actions></resource-agent>' ;;
reboot | off) date >>/var/lib/fenced ;;
esac
"""
DEVICE_XML = (
    '<primitive id="power" class="stonith" type="fence_note"><instance_attributes id="power-own">'
    f'<nvpair id="power-nodes" name="pcmk_host_list" value="{" ".join(THREE)}"/></instance_attributes></primitive>'
)
LOAD = """[Unit]
Requires=corosync.service
After=corosync.service
[Service]
ExecStart=/bin/sh -c 'while sleep 0.1; do motetctl lock -w 5 load -- true; done'
"""
PATCH = "test ! -e /etc/unwilling && echo patched >>/var/lib/patches"
NIGHT = f"motetctl cluster restart --run '{PATCH}' --reboot"


def boots() -> dict[str, str]:
    return {node: run(node, "cat /proc/sys/kernel/random/boot_id") for node in THREE}


def patches() -> dict[str, int]:
    return {node: (root_of(node) / "var/lib/patches").read_text().count("patched") for node in THREE}


def set_up(checks: Checks, root: Path, packages: Path) -> None:
    prepare(root, packages, THREE)
    for node in THREE:
        write(node, "/usr/sbin/fence_note", DEVICE)
        write(node, "/etc/systemd/system/load.service", LOAD)
        run(node, "chmod 755 /usr/sbin/fence_note; touch /var/lib/fenced /var/lib/patches; systemctl daemon-reload")
    does(checks, FIRST, f"motetctl create --start --name demo {' '.join(THREE)}")
    define_work(checks)
    does(checks, FIRST, f"cibadmin --create --scope resources --xml-text '{DEVICE_XML}' && crm_attribute -n stonith-enabled -v true")
    works(checks, *THREE)
    for node in THREE:
        run(node, "systemctl start load")
    checks.soon("every failure would be survived", lambda: succeeds(FIRST, "motetctl cluster check"), 60, evidence(FIRST))


def night(checks: Checks) -> None:
    """It is killed while the first node boots, and the command fails on the second."""
    before = boots()
    said = run(FIRST, f"{NIGHT} --dry-run")
    checks.that("a dry run tells the order", f"Order: {SECOND}, {THIRD}." in said and boots() == before, said)
    with subprocess.Popen([HERE / "machines", "run", FIRST, "bash", "-c", f"echo $$ >/run/night; exec {NIGHT}"]) as first:
        checks.soon(f"{SECOND} leaves", lambda: members(FIRST) == 2, 120)
        time.sleep(1)
        run(FIRST, "kill -9 $(cat /run/night)")
        first.wait(30)
    checks.soon("and boots", lambda: members(FIRST) == 3, 120, evidence(FIRST))
    run(THIRD, "touch /etc/unwilling")
    said = run(FIRST, f"{NIGHT} 2>&1", check=False, timeout=600)
    checks.that("a command that fails ends the night", "status 1" in said and boots()[THIRD] == before[THIRD], said)
    run(THIRD, "rm /etc/unwilling")
    so_far = patches()
    said = run(FIRST, f"{NIGHT} 2>&1", check=False, timeout=600)
    checks.that("a repetition skips what is finished", patches() == so_far | {THIRD: 1} and f"# on {SECOND}" in said, (patches(), said))
    does(checks, SECOND, NIGHT)
    checks.that("all are patched and rebooted", all(patches().values()) and not set(boots().values()) & set(before.values()), patches())
    for node in THREE:
        checks.that(f"a unit that ran and is not enabled runs again on {node}", succeeds(node, "systemctl is-active load"))
    works(checks, *THREE)


def single_nodes(checks: Checks) -> None:
    """As Ansible would, without ssh and on two nodes at once."""
    for node in THREE:
        run(node, "systemctl stop ssh.socket ssh", check=False)
    stops = [subprocess.Popen([HERE / "machines", "run", node, "motetctl", "node", "stop"]) for node in (FIRST, SECOND)]
    statuses = [stop.wait(300) for stop in stops]
    checks.that("only one of two nodes stops", sorted(statuses) == [0, 1] and members(THIRD) == 2, statuses)
    checks.that("the resource runs", history(THREE)[-1][0] == "start", history(THREE))
    for node in (FIRST, SECOND):
        does(checks, node, "motetctl node start")
    works(checks, *THREE)


def check(checks: Checks, root: Path, packages: Path) -> None:
    """Nobody is fenced."""
    set_up(checks, root, packages)
    night(checks)
    single_nodes(checks)
    never_ran_twice(checks, THREE)
    checks.that("nobody was fenced", not any((root_of(node) / "var/lib/fenced").read_text() for node in THREE))
