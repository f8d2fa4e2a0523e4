"""A site loses neither logs nor a node when it comes from Corosync or from the last release. Each part starts from a fresh machine."""

import functools
from collections.abc import Callable
from pathlib import Path

from lab import Checks, apt, back_to_corosync, evidence, install, ring_of, run, succeeds, tool

NODE = "n"
LOGS = ("/var/log/corosync/corosync.log", "/var/log/cluster/monitor.log")
RULES = "/etc/logrotate.d"
OWN_RULE = "".join(f"{log} {{\n daily\n rotate 365\n compress\n missingok\n}}\n" for log in LOGS)
SILENT = "totem {\n version: 2\n cluster_name: silent\n}\nnodelist {\n node {\n name: n\n nodeid: 1\n ring0_addr: n\n }\n}\n"
SILENT += "quorum {\n provider: corosync_votequorum\n}\n"
LINE = '"crypto_cipher: none"'
DROP_INS = "/etc/systemd/system/corosync.service.d"
DROP_IN = '[Service]\nEnvironment="COROSYNC_OPTIONS=-c /etc/corosync/site.conf"\n'
VERSIONS = "dpkg --list corosync motet 'libmotet*'"


def night_keeps_all(checks: Checks, what: str) -> None:
    """Each log has 300 old days. logrotate is forced once."""
    for log in LOGS:
        days = f"for day in $(seq 300); do echo old | gzip >{log}.$day.gz; done"
        run(NODE, f"mkdir -p $(dirname {log}); rm -f {log}*; seq 2000 >{log}; {days}")
    said = run(NODE, "rm -f /var/log/pacemaker/*.gz; logrotate --force /etc/logrotate.conf 2>&1; echo status $?", check=False)
    left = [int(run(NODE, f"zcat -f {log}.* | grep -c old", check=False)) for log in LOGS]
    checks.that(f"{what}: a night keeps the old logs", left == [300, 300] and said == "status 0", (left, said))


def edited_rule(checks: Checks, packages: Path, _last: Path) -> None:
    run(NODE, f"cat >{RULES}/corosync", text=OWN_RULE)
    install(NODE, packages)
    night_keeps_all(checks, "an edit of Debian's rule")
    back_to_corosync(NODE)
    night_keeps_all(checks, "and after the way back")


def removed_rule(checks: Checks, packages: Path, _last: Path) -> None:
    run(NODE, f"rm {RULES}/corosync")
    install(NODE, packages)
    night_keeps_all(checks, "Debian's rule was removed")
    back_to_corosync(NODE)
    night_keeps_all(checks, "and after the way back")


def untouched_rule(checks: Checks, packages: Path, last: Path) -> None:
    install(NODE, last)
    run(NODE, f"echo yesterday >{LOGS[0]}.1; seq 2000 >{LOGS[0]}")
    install(NODE, packages)
    run(NODE, "logrotate --force /etc/logrotate.conf")
    checks.that("the day that the last release had not compressed stays", "yesterday" in run(NODE, f"zcat -f {LOGS[0]}.*"))
    run(NODE, f"grep -q {LOGS[0]} {RULES}/corosync && grep -q /var/log/motet {RULES}/motet")
    checks.that("the rule of the last release is gone", not succeeds(NODE, f"test -e {RULES}/10-motet"))


def overridden_rule(checks: Checks, packages: Path, last: Path) -> None:
    run(NODE, f"rm {RULES}/corosync; cat >{RULES}/site", text=OWN_RULE)
    install(NODE, last)
    install(NODE, packages)
    night_keeps_all(checks, "a rule of the site that the last release overrode")


def edited_last_rule(checks: Checks, packages: Path, last: Path) -> None:
    install(NODE, last)
    run(NODE, f"sed -i 's/rotate 31/rotate 365/' {RULES}/10-motet")
    install(NODE, packages)
    night_keeps_all(checks, "an edit of the last release's rule")
    run(NODE, f"rm {RULES}/10-motet")
    install(NODE, packages, "--reinstall -o Dpkg::Options::=--force-confmiss")
    checks.that("the manual's command brings the new rules", succeeds(NODE, f"test -e {RULES}/motet -a -e {RULES}/corosync"))


def pattern_without_log(checks: Checks, packages: Path, _last: Path) -> None:
    run(NODE, "systemctl stop corosync; DEBIAN_FRONTEND=noninteractive apt-get -y purge corosync")
    run(NODE, f"rm -f {LOGS[0]}; cat >{RULES}/site", text=OWN_RULE.replace("corosync.log", "*.log"))
    install(NODE, packages)
    checks.that("a site's pattern keeps a log that does not exist yet", not succeeds(NODE, f"test -e {RULES}/corosync"))
    night_keeps_all(checks, "that pattern")


def runs_in_clear_text() -> str:
    """By a silent file beside a key. Returns the engine's process."""
    run(NODE, "corosync-keygen; cat >/etc/corosync/corosync.conf; systemctl restart corosync", text=SILENT)
    return run(NODE, "systemctl show -p MainPID --value corosync")


def settles(checks: Checks, then: Callable[[], object]) -> None:
    run(NODE, "sed -i '/^totem {/a crypto_cipher: none' /etc/corosync/corosync.conf")
    then()
    run(NODE, "systemctl restart corosync")
    checks.soon("with that line Motet runs", ring_of(NODE, 1), 30, evidence(NODE))
    status = run(NODE, "motetctl status", check=False)
    checks.that("in clear text", "UNENCRYPTED" in status and "key-unused" not in status, status)


def unused_key_of_corosync(checks: Checks, packages: Path, _last: Path) -> None:
    pid = runs_in_clear_text()
    tool("copy", *packages.glob("motet_*.deb"), f"{NODE}:/root")
    said = run(NODE, "dpkg -x motet_*.deb unpacked && unpacked/usr/bin/motetctl migrate --check; echo status $?")
    checks.that("the check refuses, and names the line", LINE in said and said.endswith("status 1") and "systemctl" not in said, said)
    said = install(NODE, packages)
    checks.that("apt installs, restarts nothing, and names it", LINE in said and succeeds(NODE, f"test -e /proc/{pid}/exe"), said)
    run(NODE, f"cd /etc/corosync; mv corosync.conf site.conf; mkdir -p {DROP_INS}; cat >{DROP_INS}/site.conf", text=DROP_IN)
    said = install(NODE, packages, "--reinstall")
    checks.that("so does an update, -c in a drop-in", "site.conf names no" in said and succeeds(NODE, f"test -e /proc/{pid}/exe"), said)
    run(NODE, f"cd /etc/corosync; mv site.conf corosync.conf; rm {DROP_INS}/site.conf; systemctl daemon-reload")
    settles(checks, lambda: None)
    checks.that("and Corosync has ended", not succeeds(NODE, f"test -e /proc/{pid}/exe"))


def unused_key_of_last(checks: Checks, packages: Path, last: Path) -> None:
    install(NODE, last)
    before = runs_in_clear_text(), run(NODE, VERSIONS)
    try:
        said = "no refusal: " + install(NODE, packages)[:100]
    except RuntimeError as refusal:
        said = str(refusal)
    after = run(NODE, "systemctl show -p MainPID --value corosync"), run(NODE, VERSIONS)
    checks.that("an upgrade refuses, names the line, and changes nothing", LINE in said and after == before, (said, before, after))
    settles(checks, functools.partial(install, NODE, packages))


def unused_key_of_removed(checks: Checks, packages: Path, last: Path) -> None:
    install(NODE, last)
    runs_in_clear_text()
    apt(NODE, "remove motet")
    said = install(NODE, packages)
    checks.that("after a removal of the last release nothing starts", LINE in said and not succeeds(NODE, "motetctl status"), said)
    settles(checks, lambda: None)


def check(checks: Checks, root: Path, packages: Path, last: Path) -> None:
    """`root` has Debian's corosync."""
    rules = (edited_rule, removed_rule, untouched_rule, overridden_rule, edited_last_rule, pattern_without_log)
    for part in (*rules, unused_key_of_corosync, unused_key_of_last, unused_key_of_removed):
        tool("up", NODE, "--from", root)
        part(checks, packages, last)
        tool("down", NODE)
