"""The installed units of Motet, Pacemaker and diskless sbd on three machines. Whatever ends the engine of the machine that has the
resource, the resource must not start elsewhere before it has stopped there or sbd wants the reset.

sbd runs in its test mode and opens no watchdog device: this program cuts the machine's power when sbd asks for it.
"""
import itertools
import json
import math
import re
import time
from collections.abc import Iterable
from pathlib import Path

from lab import Checks, evidence, install, numbers, online, root_of, run, succeeds, tool

NODES = FIRST, SECOND, VICTIM = ("f", "g", "h")
WATCHDOG_SECONDS = 5
FENCING_SECONDS = 2 * WATCHDOG_SECONDS
# As docs/guide/times.md has it: above token + consensus + stonith-watchdog-timeout.
DELAYS = ("20", "no")
KILL = "kill -KILL $(systemctl show -p MainPID --value corosync)"
FAULTS = {
    "all processes are killed": "systemctl kill -s KILL corosync",
    "the supervisor is killed": KILL,
    "the supervisor crashes": "kill -SEGV $(systemctl show -p MainPID --value corosync)",
    "systemd's watchdog ends the supervisor": "kill -STOP $(systemctl show -p MainPID --value corosync)",
    "the engine exits with a failure": "corosync-cfgtool -k 3",
    # What an administrator or a monitor does next.
    "it is killed and restarted": f"{KILL}; sleep 1; systemctl restart --no-block corosync",
    "it is killed and started": f"{KILL}; sleep 1; systemctl start --no-block corosync",
    "it is killed and restarted without the waiting unit": (
        f"systemctl stop motet-await-reset; {KILL}; sleep 1; systemctl restart --no-block corosync"
    ),
    "it is killed and stopped": f"{KILL}; sleep 1; systemctl stop --no-block corosync",
    "it is killed, and Pacemaker restarted": f"{KILL}; sleep 1; systemctl restart --no-block pacemaker",
    "it is ended by TERM and restarted": f"{KILL.replace('KILL', 'TERM')}; sleep 1; systemctl restart --no-block corosync",
}
CASES = tuple(itertools.product(DELAYS, FAULTS))

# -Z exactly twice: only then sbd says what it would do. Once means a crash dump, three times a late reboot.
SBD = f"""SBD_PACEMAKER=yes
SBD_STARTMODE=always
SBD_DELAY_START=no
SBD_WATCHDOG_DEV=/dev/null
SBD_WATCHDOG_TIMEOUT={WATCHDOG_SECONDS}
SBD_MOVE_TO_ROOT_CGROUP=no
SBD_SYNC_RESOURCE_STARTUP=yes
SBD_OPTS="-Z -Z -R -v"
"""
HARMLESS = "test ! -e /dev/watchdog && test ! -w /proc/sysrq-trigger && test ! -w /proc/sys/kernel/sysrq"
# Pacemaker asks for a reset by killing sbd.
WANTS_RESET = re.compile("Would have fenced|instead of panicking|sbd.service: Main process exited, code=killed")
# The first thing of a start and the last of a stop is the record, so that it never makes the resource's life look shorter.
AGENT = """#!/bin/sh
record() { echo "$(date +%s.%N) $1" >>/var/lib/records; }
case $1 in
start) record start; touch /run/recorder ;;
stop) [ ! -e /run/recorder ] || { rm /run/recorder; record stop; } ;;
monitor) [ -e /run/recorder ] || exit 7 ;;
meta-data) echo '<resource-agent name="Recorder"><version>1.0</version><parameters/><actions/></resource-agent>' ;;
*) exit 3 ;;
esac
"""
RESOURCE = '<primitive id="work" class="ocf" provider="test" type="Recorder"/>'
PLACE = f'<rsc_location id="place" rsc="work" node="{VICTIM}" score="100"/>'


def write(node: str, path: str, text: str) -> None:
    """A file on a machine."""
    run(node, f"mkdir -p $(dirname {path}) && cat >{path}", text=text)


def prepare(root: Path, packages: Path) -> None:
    """Three machines with everything installed and nothing started."""
    tool("up", *NODES, "--from", root)
    address = numbers(NODES)
    entries = "".join(f"  - {{nodeid: {n}, name: {name}, ring0_addr: 10.77.0.{address[name]}}}\n" for n, name in enumerate(NODES, 1))
    totem = "totem: {version: 2, cluster_name: fenced, transport: udps, token_coefficient: 0}\n"
    for node in NODES:
        if not succeeds(node, HARMLESS):
            raise RuntimeError(f"{node} could reset the machine that runs this test, so sbd is not started on it")
        run(node, "systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync", check=False)
        for unit in ("sbd", "pacemaker"):
            write(node, f"/etc/systemd/system/{unit}.service.d/test.conf", "[Service]\nCapabilityBoundingSet=~CAP_SYS_BOOT\n")
        install(node, packages, "sbd")
        run(node, "systemctl kill -s KILL pacemaker; systemctl disable -q --now pacemaker corosync; rm -f /var/lib/pacemaker/cib/*")
        # Only so that its case does not take a minute longer.
        write(node, "/etc/systemd/system/corosync.service.d/test.conf", "[Service]\nWatchdogSec=12\n")
        write(node, "/etc/motet/motet.yaml", f"{totem}nodelist:\n{entries}quorum: {{provider: corosync_votequorum}}\n")
        write(node, "/etc/default/sbd", SBD)
        write(node, "/usr/lib/ocf/resource.d/test/Recorder", AGENT)
        run(node, "chmod 755 /usr/lib/ocf/resource.d/test/Recorder; touch /var/lib/records; systemctl enable -q sbd")
    run(FIRST, "corosync-keygen -k /etc/motet/authkey >/dev/null")
    for node in NODES[1:]:
        tool("copy", f"{FIRST}:/etc/motet/authkey", f"{node}:/etc/motet")


def recorded(node: str, what: str, since: float) -> float:
    """When the resource first did that on a machine, which may be off."""
    lines = (line.split() for line in (root_of(node) / "var/lib/records").read_text().splitlines())
    return min((float(at) for at, done in lines if done == what and float(at) >= since), default=math.inf)


def journal(node: str, since: float) -> list[tuple[float, str]]:
    """What sbd and systemd have said."""
    said = run(node, f"journalctl -q -b -o json --since @{int(since)} -t sbd -t systemd")
    return [(int(line["__REALTIME_TIMESTAMP"]) / 1e6, str(line["MESSAGE"])) for line in map(json.loads, said.splitlines())]


def is_armed(node: str) -> bool:
    """Until sbd has seen a healthy cluster it feeds the watchdog whatever happens."""
    return succeeds(node, "journalctl -q -b -t sbd | grep 'Active cluster'")


def strike(checks: Checks, delay: str, fault: str) -> None:
    """One case. It ends with the victim's power cut."""
    name = f"SBD_DELAY_START={delay}, {fault}"
    run(VICTIM, f"sed -i 's/^SBD_DELAY_START=.*/SBD_DELAY_START={delay}/' /etc/default/sbd")
    struck = time.time()
    run(VICTIM, FAULTS[fault], check=False)
    story: list[tuple[float, str]] = []
    reset = math.inf

    def elsewhere() -> float:
        return min(recorded(node, "start", struck) for node in (FIRST, SECOND))

    def has_moved() -> bool:
        nonlocal story, reset
        if reset == math.inf:
            story = journal(VICTIM, struck)
            reset = min((at for at, text in story if WANTS_RESET.search(text)), default=math.inf)
            if reset < math.inf:
                tool("off", VICTIM)
        return min(elsewhere(), recorded(VICTIM, "start", struck)) < math.inf

    checks.soon(f"{name}: the resource is started anew", has_moved, 120, evidence(FIRST))
    times = {"stopped": recorded(VICTIM, "stop", struck), "reset wanted": reset, "started elsewhere": elsewhere()}
    print(f"# {name}: " + ", ".join(f"{what} {at - struck:.1f} s" for what, at in times.items() if at < math.inf), flush=True)
    told = "\n".join(f"{at - struck:.1f} {text}" for at, text in story)
    checks.that(f"{name}: the resource never runs twice", min(times["stopped"], reset) <= elsewhere(), told)
    checks.that(f"{name}: systemd does not stop sbd", not any(text.startswith("Stopping sbd") for _, text in story), told)
    tool("off", VICTIM)


def restart_in_order(checks: Checks) -> None:
    """What keeps sbd armed after a death must not delay an orderly restart."""
    tool("up", VICTIM)
    run(VICTIM, "sed -i 's/^SBD_DELAY_START=.*/SBD_DELAY_START=no/' /etc/default/sbd; systemctl start --no-block pacemaker")
    checks.soon(f"{VICTIM} is back", lambda: online(FIRST, VICTIM) and is_armed(VICTIM), 180, evidence(VICTIM))
    run(VICTIM, "systemctl restart corosync")
    units = "corosync pacemaker sbd motet-await-reset"
    checks.soon(
        "after an orderly restart all units are active again",
        lambda: run(VICTIM, f"systemctl is-active {units}", check=False).split() == ["active"] * 4,
        60,
        evidence(VICTIM),
    )
    said = run(VICTIM, "journalctl -q -b -u motet-await-reset")
    checks.that("an orderly restart waits for no reset", "Finished" in said and "to reset this node;" not in said, said)


def check(checks: Checks, root: Path, packages: Path, cases: Iterable[tuple[str, str]] = CASES) -> None:
    """All cases, one after the other on the same cluster."""
    prepare(root, packages)
    began = time.time()
    for node in NODES:
        run(node, "systemctl daemon-reload; systemctl start --no-block pacemaker")
    if not checks.soon("Pacemaker runs under sbd", lambda: all(online(FIRST, node) for node in NODES), 180, evidence(FIRST)):
        return
    run(FIRST, f"crm_attribute -t crm_config -n stonith-watchdog-timeout -v {FENCING_SECONDS}s")
    run(FIRST, f"cibadmin --create --scope resources --xml-text '{RESOURCE}'; cibadmin --create --scope constraints --xml-text '{PLACE}'")
    for number, (delay, fault) in enumerate(cases):
        if number > 0:
            tool("up", VICTIM)
            run(VICTIM, "sed -i 's/^SBD_DELAY_START=.*/SBD_DELAY_START=no/' /etc/default/sbd; systemctl start --no-block pacemaker")

        def is_ready() -> bool:
            return succeeds(VICTIM, "test -e /run/recorder") and is_armed(VICTIM) and succeeds(FIRST, "crm_resource --wait")

        if not checks.soon(f"the resource runs on {VICTIM}, and sbd watches", is_ready, 180, evidence(VICTIM)):
            return
        strike(checks, delay, fault)
    restart_in_order(checks)
    wronged = [(node, text) for node in (FIRST, SECOND) for _, text in journal(node, began) if WANTS_RESET.search(text)]
    checks.that("no healthy machine is reset", not wronged, wronged)
    tool("down", *NODES)
