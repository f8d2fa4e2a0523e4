#!/usr/bin/env python3
"""Installs the Debian packages on real systemd machines and uses them as an administrator does; `make check-machines` runs it.

  check.py [--tarball FILE --version V] [--only STEP,...] [--packages SUITE=DIR]... [--last DIR] [--keep]

Machines are containers with systemd of their own (tests/machines/machines). Steps run side by side, each in a lab of its own:
  tutorial  the commands of docs/guide/tutorial.md on three empty machines print what that page shows
  tasks     the same for the tasks and troubleshooting, each on a new cluster; TASKS=PATTERN chooses headings
  migrate   three nodes of Debian's corosync with Pacemaker and a resource, Debian 12 and 13 mixed, become Motet one by one
  cluster   a reboot, a power cut, a program built with the development package
  back      one node returns to Debian's corosync; Motet is purged
  upgrade   a fenced cluster under load goes from the last release to the packages, to other inner formats, and back
  package   on single machines of Debian 13: Lintian, the starter file, the unit's names, upgrades, purges, a machine without systemd
  pcs       pcs makes, changes and destroys a cluster
  crmsh     crm cluster init, and the way back from the package that it needs
  fips      a ring, a new key and a witness under OpenSSL's FIPS provider, on Debian 13
  pair      a pair gets a witness, another one, and none
  day_two   motetctl makes, changes and restarts a cluster over ssh, while Pacemaker's resource runs; Debian 12 and 13
  database  the same and an upgrade, under PostgreSQL with PAF and a client that writes
  night     three nodes are patched and rebooted under load, with interruptions; single nodes stop and start without ssh
  fencing   the engine dies under Pacemaker and sbd, in each way, with and without SBD_DELAY_START: the resource never runs twice
  moves     from Corosync and from the last release: every rule of logrotate stays in force, and an unused key costs no node
  tools     packages are exchanged under running programs; Ansible and Puppet manage a pair; the way back from there
Not by default, as it takes a compiler that changes every day:
  releases  Debian 12, 13 and unstable: two nodes of each in an encrypted ring, then all of them in one, over knet and over udps
  units     the unit tests, with the compiler and libraries of each of these; an hour
"""
import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import automation
import cluster_tools
import database
import day_two
import example_cluster
import fencing
import fips
import moves
import night
import package
import tasks
import tutorial
import upgrade
import witness
from builds import STORE, build, build_root, last_release, make_root, suites_of
from lab import HERE, Checks, engine_pid, evidence, install, members, numbers, online, place_of_work, quorate, ring_of, run, skip
from lab import back_to_corosync, succeeds, tool, works_again

TOP = HERE.parent.parent
sys.path.append(str(TOP / "tests/integration"))
from harness.traffic import DELIVERED, holes, order_faults, read_log  # noqa: E402

# Debian 13 on which no cluster software is installed, and from which apt can install it.
FRESH = """
    -corosync -corosync-qdevice -corosync-qnetd -pacemaker -pacemaker-cli-utils -pcs -crmsh csync2 lintian logrotate openssh-server sudo
    openssl +openssl-provider-fips acl libmicrohttpd12t64 libqb-dev librdmacm1t64 libxml2 libarchive13t64 libyaml-cpp0.8
    +corosync(-qdevice|-qnetd)? +pacemaker(-cli-utils)? +pcs +crmsh +systemd-standalone-sysusers
    +lib(cfg|cmap|corosync-common|cpg|quorum|sam|votequorum)[0-9]+(t64)?
""".split()
# The same of Debian 12.
FRESH_BOOKWORM = """
    -corosync -corosync-qdevice -corosync-qnetd -pacemaker -pacemaker-cli-utils -pacemaker-resource-agents -resource-agents
    -libcrmcluster29 -libcfg7 -libcmap4 -libcorosync-common4 -libcpg4 -libquorum5 -libvotequorum8
    openssh-server sudo libmicrohttpd12 libqb-dev librdmacm1 libxml2 libarchive13 libyaml-cpp0.7
    +corosync(-qdevice|-qnetd)? +pacemaker(-cli-utils|-resource-agents)? +resource-agents +libcrmcluster29
    +lib(cfg|cmap|corosync-common|cpg|quorum|votequorum)[0-9]+
    postgresql -resource-agents-paf +resource-agents-paf -sbd +sbd
""".split()
# The longest come first, so that the last ones end together.
USUAL_STEPS = "tasks,fencing,upgrade,day_two,pcs,database,package,night,moves,tools,pair,migrate,cluster,back,crmsh,fips,tutorial"
FROM_THE_LAST_RELEASE = {"tasks", "upgrade", "database", "moves"}
MIGRATION = ("migrate", "cluster", "back")  # each goes on with the machines of the one before
AT_ONCE = 3
# The systems besides those in which the packages are built: their release of Debian, their packages, and the steps that boot them.
SYSTEMS = {
    "manual": ("bookworm", example_cluster.PACKAGES, {"tasks", "upgrade"}),
    "fresh-bookworm": ("bookworm", FRESH_BOOKWORM, {"day_two", "pair", "database", "night"}),
    "fresh": ("trixie", FRESH, {"package", "pcs", "crmsh", "fips", "day_two"}),
    "tools": ("bookworm", automation.PACKAGES, {"tools"}),
    "empty": ("bookworm", tutorial.EMPTY, {"tutorial"}),
}
NODES = {"a": "bookworm", "b": "trixie", "c": "bookworm"}
PAIRS = {"bookworm": ("p", "q"), "trixie": ("r", "s"), "sid": ("t", "u")}
CONFIGURATION = """totem {{
    version: 2
    cluster_name: machines
    transport: {transport}
    crypto_cipher: aes256
    crypto_hash: sha256
}}
nodelist {{
{nodes}}}
quorum {{
    provider: corosync_votequorum
}}
logging {{
    to_logfile: yes
    logfile: /var/log/corosync/corosync.log
    to_syslog: yes
    timestamp: on
}}
"""
RESOURCE = (
    '<primitive id="work" class="ocf" provider="pacemaker" type="Dummy"><operations>'
    '<op id="work-monitor" name="monitor" interval="10s"/></operations></primitive>'
)


def serves(node: str) -> bool:
    """Whether Motet and Pacemaker run and the ring is whole."""
    return members(node) == 3 and succeeds(node, "systemctl is-active -q pacemaker motet")


def configure(nodes: dict[str, int], transport: str = "knet") -> None:
    """One corosync.conf and key for these machines, of the numbers that their addresses have."""
    entries = "".join(
        f"    node {{\n        name: {name}\n        nodeid: {number}\n        ring0_addr: 10.77.0.{number}\n    }}\n"
        for name, number in nodes.items()
    )
    first = next(iter(nodes))
    run(first, "corosync-keygen -l -k /etc/corosync/authkey >/dev/null")
    for node in nodes:
        if node != first:
            tool("copy", f"{first}:/etc/corosync/authkey", f"{node}:/etc/corosync")
        run(node, "cat > /etc/corosync/corosync.conf", text=CONFIGURATION.format(nodes=entries, transport=transport))


def first_cluster(checks: Checks) -> None:
    """Debian's corosync and Pacemaker on all machines, with a resource that runs."""
    configure(numbers(tuple(NODES)))
    for node in NODES:
        # What Pacemaker has learnt of the one-node cluster that Debian's package starts with would not fit.
        run(node, "systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync; rm -f /var/lib/pacemaker/cib/*")
        run(node, "systemctl enable -q corosync pacemaker; systemctl start corosync pacemaker")
    checks.soon("three machines run Debian's corosync", lambda: members("a") == 3, 60, evidence("a"))
    checks.soon("Pacemaker answers", lambda: succeeds("a", "crmadmin -D 2>/dev/null | grep -q ."), 60, evidence("a"))
    run("a", "crm_attribute -t crm_config -n stonith-enabled -v false; crm_attribute -t crm_config -n no-quorum-policy -v stop")
    run("a", f"cibadmin --create --scope resources --xml-text '{RESOURCE}'")
    checks.soon("the resource runs", lambda: place_of_work("a") != "", 60, evidence("a"))


def move(checks: Checks, node: str, other: str, packages: Path) -> None:
    """The steps of docs/guide/migration.md on one node; another one is asked how it goes."""
    tool("copy", *packages.glob("motet_*.deb"), f"{node}:/root")
    steps = run(node, "dpkg -x motet_*.deb unpacked && unpacked/usr/bin/motetctl migrate --check")
    run(node, "\n".join(line for line in steps.splitlines() if line.startswith("    systemctl stop")))
    checks.soon(f"{node}: its work has moved", lambda: place_of_work(other) not in ("", node), 60, evidence(other))
    installed = "dpkg-query -W -f '${db:Status-Abbrev} ${Package}\\n' | sed -n 's/^ii  *//p'"
    replaced = ("corosync", "libcfg7", "libcmap4", "libcorosync-common4", "libcpg4", "libquorum5", "libsam4", "libvotequorum8")
    before = {name for name in run(node, installed).split() if name not in replaced}
    said = install(node, packages)
    after = set(run(node, installed).split())
    checks.that(f"{node}: one apt command installs Motet and removes Corosync alone", before | {"motet"} <= after, (before - after, said))
    checks.soon(f"{node}: Motet runs and the ring is whole", lambda: members(node) == 3 and quorate(node), 60, evidence(node))
    checks.that(f"{node}: corosync.service is Motet", run(node, "systemctl show -p MainPID --value corosync") == engine_pid(node) != "0")
    run(node, "systemctl start pacemaker")
    checks.soon(f"{node}: Pacemaker is online on Motet", lambda: works_again(other, node), 90, evidence(node))
    checks.that(f"{node}: the log file is written", succeeds(node, "test -s /var/log/corosync/corosync.log"))
    package.logs_rotate(checks, node)


def migrate(checks: Checks, packages: dict[str, Path]) -> None:
    """One node after the other."""
    first_cluster(checks)
    for node, suite in NODES.items():
        move(checks, node, next(name for name in NODES if name != node), packages[suite])
    checks.soon("the resource runs on Motet nodes only", lambda: place_of_work("a") != "", 60, evidence("a"))
    for node in NODES:
        convert(checks, node, next(name for name in NODES if name != node))


def convert(checks: Checks, node: str, other: str) -> None:
    """From Corosync's file to Motet's own, as docs/guide/migration.md has it, the key's move included."""
    run(node, "motetctl config convert /etc/corosync/corosync.conf >/etc/motet/motet.yaml")
    run(node, "mv /etc/corosync/corosync.conf /etc/corosync/corosync.conf.old")
    if node == "a":
        run(node, "mv /etc/corosync/authkey /etc/motet/ && sed -i '/keyfile:/d' /etc/motet/motet.yaml")
    run(node, f"crm_standby -N {node} -v on; systemctl restart motet")
    checks.soon(f"{node}: is in the ring again with its new file", lambda: members(other) == 3 and quorate(node), 60, evidence(node))
    checks.that(f"{node}: motet.yaml is in use", succeeds(node, "journalctl -b -u motet | grep -q 'configuration /etc/motet/motet.yaml'"))
    checks.soon(f"{node}: may work again", lambda: works_again(other, node), 90, evidence(node))


def cluster(checks: Checks) -> None:
    """What happens to machines, and a program of a user's."""
    run("a", "reboot", check=False)
    time.sleep(3)
    tool("up", "a", timeout=120)
    checks.soon("a: after a reboot Motet and Pacemaker are back", lambda: serves("a"), 90, evidence("a"))
    tool("off", "b")
    checks.soon("the others notice a power cut and stay quorate", lambda: members("a") == 2 and quorate("a"), 30, evidence("a"))
    checks.soon("the resource runs all the same", lambda: place_of_work("a") in ("a", "c"), 60, evidence("a"))
    tool("up", "b", timeout=120)
    checks.soon("b: is back after a power cut", lambda: serves("b"), 90, evidence("b"))
    for node in ("a", "b"):
        compile_member(node)
        checks.that(
            f"{node}: a program built with pkg-config libcpg works", succeeds(node, "./ordercheck --log log --seconds 1 && test -s log")
        )
        checks.that(f"{node}: manual pages of functions are there", succeeds(node, "test -e /usr/share/man/man3/cpg_initialize.3.gz"))
        load = "_comp_load motetctl 2>/dev/null || _completion_loader motetctl"  # its name since version 2.12, and before
        completion = f"source /usr/share/bash-completion/bash_completion; {load}; complete -p motetctl"
        checks.that(f"{node}: completions are found", "_motetctl" in run(node, completion, check=False))


def compile_member(node: str) -> None:
    """A program outside of the source, as a user builds it."""
    tool("copy", TOP / "tests/integration/clients/ordercheck.c", f"{node}:/root")
    run(node, "cc -Wall -o ordercheck ordercheck.c $(pkg-config --cflags --libs libcpg)")


def back(checks: Checks) -> None:
    """One node returns to Debian's corosync, then nothing of Motet is left there."""
    run("c", "crm_standby -N c -v on; systemctl stop pacemaker motet")
    run("c", "motetctl config convert --for-corosync /etc/motet/motet.yaml >/etc/corosync/corosync.conf")
    said = back_to_corosync("c")
    kept = succeeds("c", "dpkg-query -W -f '${db:Status-Abbrev}\\n' corosync pacemaker | grep -c ^ii | grep -qx 2")
    checks.that("c: apt leads back, and Pacemaker stays", kept, said)
    run("c", "systemctl start corosync pacemaker")
    run("a", "crm_standby -N c -D", check=False)   # Pacemaker on c may not answer yet
    checks.soon(
        "c: Debian's corosync in a ring with Motet", lambda: members("c") == 3 and succeeds("c", "pgrep -x corosync"), 60, evidence("c")
    )
    checks.soon("c: Pacemaker is online again", lambda: online("a", "c"), 90, evidence("c"))
    package.logs_rotate(checks, "c")
    run("c", "DEBIAN_FRONTEND=noninteractive apt-get -q -y purge motet 'libmotet-*' 2>&1", check=False)
    places = "/etc/motet /var/lib/motet /usr/libexec/motet /etc/systemd/system/motet.service /etc/logrotate.d/*motet"
    left = run("c", f"ls -d {places} 2>/dev/null; getent passwd | grep ^motet-", check=False)
    checks.that("c: a purge leaves nothing of Motet", left == "", left)
    checks.that("c: and Debian's corosync goes on, enabled", members("c") == 3 and succeeds("c", "systemctl is-enabled corosync"))


def start_member(node: str) -> None:
    """A client that sends and receives until it is stopped."""
    run(node, "setsid ./ordercheck --log log --seconds 600 --rate 300 --linger 60 >said 2>&1 </dev/null & echo $! >pid; sleep 1")


def releases(checks: Checks, packages: dict[str, Path]) -> None:
    """Rings of one release each, then one of all, over each transport."""
    number = numbers(tuple(node for pair in PAIRS.values() for node in pair))
    for suite, pair in PAIRS.items():
        configure({node: number[node] for node in pair})
        for node in pair:
            run(node, "systemctl disable -q --now pacemaker corosync")
            install(node, packages[suite])
            compile_member(node)
        checks.soon(f"{suite}: two nodes form an encrypted ring", ring_of(pair[0], 2), 60, evidence(pair[0]))
    for transport in ("knet", "udps"):
        for node in number:
            run(node, "systemctl stop motet")
        configure(number, transport)
        for node in number:
            run(node, "systemctl start motet")
        for node in number:
            checks.soon(f"{node}: is in one ring of all releases over {transport}", ring_of(node, len(number)), 60, evidence(node))
        agree(checks, transport, tuple(number))
    for node in number:
        said = run(node, "journalctl -u motet | grep -i 'system call'", check=False)
        checks.that(f"{node}: no system call was refused", said == "", said)


def agree(checks: Checks, ring: str, nodes: tuple[str, ...]) -> None:
    """A member on each node sends for a while; each gets all messages, and all in one order."""
    for node in nodes:
        start_member(node)
    time.sleep(10)
    for name, seconds in (("USR1", 1), ("TERM", 0)):   # sends no more; ends
        for node in nodes:
            run(node, f"kill -{name} $(cat pid)", check=False)
        time.sleep(seconds)
    logs = {}
    with tempfile.TemporaryDirectory() as directory:
        for node in nodes:
            checks.that(f"{node}: its member sent to the end over {ring}", succeeds(node, "grep '^sent' said"), evidence(node)())
            tool("copy", f"{node}:/root/log", f"{directory}/{node}")
            logs[node] = read_log(f"{directory}/{node}/log")
    faults = order_faults(logs)
    senders = {(record[1], record[2]) for log in logs.values() for record in log if record[0] == DELIVERED}
    faults += [f"{node} misses {gap} of {sender}" for node, log in logs.items() for sender in senders for gap in holes(log, *sender)]
    last = {node: {(record[1], record[2]): record[3] for record in log if record[0] == DELIVERED} for node, log in logs.items()}
    faults += [f"{node} stops at {ends}, {nodes[0]} at {last[nodes[0]]}" for node, ends in last.items() if ends != last[nodes[0]]]
    sent = sum(number + 1 for number in last[nodes[0]].values())
    checks.that(
        f"{len(nodes)} members got the same {sent} messages in one order over {ring}",
        not faults and len(senders) == len(nodes) and sent > 100 * len(nodes),
        faults or f"{sent} messages of {len(senders)} senders",
    )


def unit_tests(checks: Checks, root: Path, tarball: Path, version: str) -> None:
    """The unit tests, built and run with the compiler and libraries of a release."""
    out = STORE / f"tests-{root.name}"
    try:
        build(root, tarball, version, out, "--check", "tests/unit/")
        checks.that(f"{root.name}: all unit tests pass", True)
    except RuntimeError as error:
        checks.that(f"{root.name}: all unit tests pass (logs in {out})", False, error)


def up(nodes: dict[str, str]) -> None:
    """Boots machines, those of one release at once."""
    for suite in sorted(set(nodes.values())):
        tool("up", *(node for node in nodes if nodes[node] == suite), "--from", STORE / suite)


def play(checks: Checks, step: str, options: argparse.Namespace) -> None:
    packages, last = options.packages, options.last
    match step:
        case "tutorial":
            tutorial.check(checks, STORE / "empty", packages["bookworm"])
        case "tasks":
            tasks.check(checks, STORE / "manual", packages["bookworm"], last)
        case "upgrade":
            upgrade.check(checks, STORE / "manual", packages["bookworm"], last)
        case "moves":
            moves.check(checks, STORE / "bookworm", packages["bookworm"], last)
        case "migrate":
            up(NODES)
            migrate(checks, packages)
        case "cluster":
            cluster(checks)
        case "back":
            back(checks)
        case "package":
            package.check(checks, STORE / "fresh", packages["trixie"])
        case "pcs":
            cluster_tools.with_pcs(checks, STORE / "fresh", packages["trixie"])
        case "crmsh":
            cluster_tools.with_crmsh(checks, STORE / "fresh", packages["trixie"])
        case "fips":
            fips.check(checks, STORE / "fresh", packages["trixie"])
        case "day_two":
            day_two.check(checks, STORE / "fresh-bookworm", packages["bookworm"])
            tool("down", "--all")
            day_two.check(checks, STORE / "fresh", packages["trixie"])
        case "pair":
            witness.check(checks, STORE / "fresh-bookworm", packages["bookworm"])
        case "night":
            night.check(checks, STORE / "fresh-bookworm", packages["bookworm"])
        case "database":
            database.check(checks, STORE / "fresh-bookworm", packages["bookworm"], last)
        case "fencing":
            fencing.check(checks, STORE / "bookworm", packages["bookworm"])
        case "tools":
            automation.check(checks, STORE / "tools", packages["bookworm"])
        case "releases":
            up({node: suite for suite, pair in PAIRS.items() for node in pair})
            releases(checks, packages)
        case "units":
            for suite in PAIRS:
                unit_tests(checks, STORE / suite, options.tarball, options.version)
        case _:
            raise ValueError(f"there is no step {step}")


def in_this_lab(options: argparse.Namespace) -> int:
    """Steps that share their machines."""
    checks, steps = Checks(), options.in_this_lab.split(",")
    tool("down", "--all")  # of a run that was killed, or kept
    try:
        for step in steps:
            play(checks, step, options)
    except Exception as error:
        checks.that(f"the step {step} came to its end", False, f"{type(error).__name__}: {error}")
    finally:
        if not options.keep:
            tool("down", "--all", check=False)
    print(f"note - {', '.join(steps)}: {(time.monotonic() - checks.start) / 60:.1f} min{', FAILED' if checks.bad else ''}", flush=True)
    return int(checks.bad > 0)


def side_by_side(steps: list[str]) -> bool:
    """Each in a process of its own, because the environment names the lab."""

    def passes(job: str) -> bool:
        lab = f"{os.environ.get('MACHINES', 'motet-check')}-{job.split(',')[0].replace('_', '-')}"
        command = [sys.executable, *sys.argv, "--in-this-lab", job]
        return subprocess.run(command, env=os.environ | {"MACHINES": lab}, check=False).returncode == 0

    migration = ",".join(step for step in MIGRATION if step in steps)
    jobs = list(dict.fromkeys(migration if step in MIGRATION else step for step in steps if step != "tasks"))
    # The tasks run several clusters at once by themselves.
    good = "tasks" not in steps or passes("tasks")
    with ThreadPoolExecutor(AT_ONCE) as pool:
        return all(list(pool.map(passes, jobs))) and good


def make_systems(steps: list[str]) -> None:
    """Two at a time, as each keeps one processor busy at most."""
    with ThreadPoolExecutor(2) as pool:
        made = [pool.submit(build_root, suite) for suite in suites_of(steps)]
        made += [pool.submit(make_root, suite, STORE / name, words) for name, (suite, words, users) in SYSTEMS.items() if users & {*steps}]
    for system in made:
        system.result()


def main() -> int:
    """Makes systems and packages, and runs the steps."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tarball", type=Path, help="of which the packages are built")
    parser.add_argument("--version")
    parser.add_argument("--only", default=USUAL_STEPS)
    parser.add_argument(
        "--packages", action="append", default=[], metavar="SUITE=DIR", help="take a release's packages from there and build none"
    )
    parser.add_argument("--last", type=Path, metavar="DIR", help="the same for the last release of Motet, on Debian 12")
    parser.add_argument("--only-systems", action="store_true", help="make the root file systems of the steps, and no more")
    parser.add_argument(
        "--keep",
        action="store_true",
        help="leave the machines for a look; MACHINES=motet-check-STEP tests/machines/machines down --all takes them away",
    )
    parser.add_argument("--in-this-lab", help=argparse.SUPPRESS)
    options = parser.parse_args()
    steps = options.only.split(",")
    if unknown := set(steps) - {*USUAL_STEPS.split(","), "releases", "units"}:
        parser.error(f"--only {','.join(sorted(unknown))}: no such step; --help lists them")
    given = {suite: Path(place).resolve() for suite, _, place in (word.partition("=") for word in options.packages)}
    for suite, place in given.items():
        if suite not in PAIRS or not list(place.glob("motet_*.deb")):
            parser.error(f"--packages {suite}={place}: wants bookworm, trixie or sid, and a directory with the packages of Motet")
    if options.last and not list(options.last.glob("motet_*.deb")):
        parser.error(f"--last {options.last}: wants a directory with the packages of Motet")
    lacking = {suite: STORE / f"packages-{suite}" for suite in suites_of(steps) if suite not in given and steps != ["units"]}
    if (lacking or "units" in steps) and not (options.tarball and options.version or options.only_systems):
        parser.error("these steps need --tarball and --version, or --packages for each release of Debian that they use")
    if os.geteuid() != 0:
        skip("needs root")
    for program in ("mmdebstrap", "systemd-nspawn", "ip", "dpkg-scanpackages"):
        if shutil.which(program) is None:
            skip(f"{program} is missing (apt install mmdebstrap systemd-container iproute2 dpkg-dev)")

    signal.signal(signal.SIGTERM, signal.default_int_handler)
    options.packages = given | lacking
    if not options.in_this_lab:
        make_systems(steps)
        if options.only_systems:
            return 0
        for suite, place in lacking.items():
            build(STORE / suite, options.tarball, options.version, place)
    if FROM_THE_LAST_RELEASE & set(steps):
        options.last = (options.last or last_release("bookworm")).resolve()
    return in_this_lab(options) if options.in_this_lab else int(not side_by_side(steps))


if __name__ == "__main__":
    sys.exit(main())
