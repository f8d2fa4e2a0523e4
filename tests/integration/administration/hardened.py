#!/usr/bin/env python3
"""A site without root's login, whose sudo wants a password: the commands ask once or print steps, and each node names the person."""

import os
import pty
import re
import select
import signal
import subprocess
import sys
import termios
import time

sys.path[0] += "/.."
from harness import Checks, wait_for
from harness.build import skip
from harness.site import Site

PASSWORD, WITNESS, USER = "it's $ecret", "10.9.0.3", 65534
WITNESS_PASSWORD = "of the witness alone"
PLACES = {"n1": 1, "n2": 2, WITNESS: 3}
# /run is each machine's own, so no other process finds that program.
ROOT = "/run/setpriv --reuid 0 --regid 0 --clear-groups env LD_LIBRARY_PATH=$LD_LIBRARY_PATH"
# An agent uses sudo only with the usual runtime directory.
LOGIN = f"""#!/bin/sh
echo {USER} >/proc/self/loginuid
unset SUDO_USER MOTET_RUNTIME_DIR
export HOME=$SITE/$MACHINE/home
exec setpriv --reuid {USER} --regid {USER} --clear-groups sh -c "$1"
"""
SSH = f"""#!/bin/sh
while [ $# -gt 2 ]; do shift; done
[ -d $SITE/${{1##*.}} ] || {{ echo "ssh: Could not resolve hostname $1" >&2; exit 255; }}
[ $(id -u) != 0 ] || {{ echo "root@$1: Permission denied (publickey)." >&2; exit 255; }}
exec {ROOT} on ${{1##*.}} log-in "$2"
"""
SUDO = f"""#!/bin/sh
echo "$* $(env)" >>$HOME/seen
while getopts nkSlp: option; do case $option in S) asks=yes ;; p) prompt=$OPTARG ;; l) exit 1 ;; esac; done
shift $((OPTIND - 1))
rule=$(cat $SITE/$MACHINE/sudoers)
[ "$rule" != requiretty ] || {{ echo "sudo: sorry, you must have a tty to run sudo" >&2; exit 1; }}
[ "$rule" = nopasswd ] || [ "$asks" ] || {{ echo "sudo: a password is required" >&2; exit 1; }}
[ "$rule" = nopasswd ] || [ "$rule" = token ] || for try in 1 2 3; do
    printf %s "$prompt" >&2
    IFS= read -r given || exit 1
    [ "$given" != "$rule" ] || break
    echo "$MACHINE" >>$HOME/wrong
    [ $try != 3 ] || exit 1
done
exec {ROOT} SUDO_USER=nobody "$@"
"""
checks = Checks()


def harden(site):
    usual = re.search(r"else (/\S+)\)", site.ctl(1, "--help").stdout)[1]
    if os.path.realpath(usual) != "/run/motet":
        skip("the runtime directory of this build is not /run/motet")
    script = f"cd $SITE/$MACHINE; install -d -o {USER} home; chmod 755 /run; install -m 4755 $(command -v setpriv) /run\n"
    for n in PLACES.values():
        site.run(n, "sh", "-ec", script + "mkdir -p run /run/motet; mount --bind run /run/motet").check_returncode()
    systemctl = (site.dir / "bin/systemctl").read_text().replace("\n", '\n[ "$1" != reload ] || exec corosync-cfgtool -R\n', 1)
    site.install({"log-in": LOGIN, "ssh": SSH, "sudo": SUDO, "systemctl": systemctl})
    if site.run(1, "log-in", "motetctl --version").returncode != 0:
        skip("other users cannot run the programs of this build")


def sudoers(site, *rules):
    """For each machine a password, nopasswd, requiretty, or token: it authenticates without a question."""
    for n, rule in enumerate(rules, 1):
        (site.dir / str(n) / "sudoers").write_text(rule)


def typed(site, command, password=PASSWORD):
    """On a terminal of machine 1: the status, the number of prompts, and all that was shown."""
    ours, theirs = pty.openpty()
    shown, prompts, until = "", 0, time.monotonic() + 120
    with subprocess.Popen(["on", "1", "log-in", command], env=site.env, stdin=theirs, stdout=theirs, stderr=theirs) as process:
        while time.monotonic() < until:
            ended = process.poll() is not None
            if select.select([ours], [], [], 0.1)[0]:
                shown += os.read(ours, 65536).decode()
            elif ended:
                break
            if shown.count("password for sudo") > prompts:
                prompts += 1
                for_witness = f"on {WITNESS} (the witness)" in shown.rpartition("password for sudo")[2]
                os.write(ours, f"{WITNESS_PASSWORD if for_witness else password}\n".encode())
        process.kill()
    assert termios.tcgetattr(theirs)[3] & termios.ECHO and PASSWORD not in shown, shown
    os.close(ours)
    os.close(theirs)
    return process.returncode, prompts, shown


def key(site, n=1):
    return site.report(n, "status")["supervisor"]["key_fingerprint"]


def has_entry(site, n, what, **wanted):
    def events():
        return site.report(n, "events")["events"]

    checks.that(what, wait_for(what, lambda: any(wanted.items() <= event.items() for event in events()), 20, lambda: str(events())))


def asks_once(site):
    for rules, command, questions in (
        ((PASSWORD, PASSWORD, WITNESS_PASSWORD), "motetctl key rotate", 2),
        (("nopasswd", PASSWORD, WITNESS_PASSWORD), "sudo motetctl key rotate", 2),
        (("nopasswd", "nopasswd", WITNESS_PASSWORD), "sudo motetctl key rotate", 1),
        ((PASSWORD, "token", "token"), "motetctl key rotate", 1),
    ):
        sudoers(site, *rules)
        before, done = key(site), typed(site, command)
        rotated = before != key(site) == key(site, 2)
        checks.that(f"{command} asks once for each password of {rules}", done[:2] == (0, questions) and rotated, done)
    checks.that("no machine was sent another one's password", not list(site.dir.glob("*/home/wrong")))
    sudoers(site, PASSWORD, PASSWORD, PASSWORD)
    for command in ("cluster status", "why --all", "report ~/report.tgz", "witness key", "cluster stop --force", "cluster start"):
        done = typed(site, "TMPDIR=~ motetctl " + command)
        checks.that(f"{command} asks once", done[:2] == (0, 1) and not re.search("denied|not asked|Not reached", done[2]), done)
    files = [path for path in site.dir.rglob("*") if path.is_file() and path.name != "sudoers"]
    checks.that("no argument, environment or file has the password", not any(PASSWORD.encode() in path.read_bytes() for path in files))


def audits(site):
    login = {"login_uid": USER} if site.run(1, "log-in", "cat /proc/self/loginuid").stdout == str(USER) else {}
    who = {"action": "command", "uid": 0, "sudo_user": "nobody", "typed_by": "nobody@n1", **login}
    for n in (1, 2):
        has_entry(site, n, f"node {n} names person, command and key", subject="key rotate", key_fingerprint=key(site), **who)
        changes = [one for one in site.report(n, "events")["events"] if one.get("subject") == "key rotate" and "changes" in one]
        checks.that(f"node {n} names what it has changed", changes and "totem.config_version: " in changes[0]["changes"][0], changes)
    has_entry(site, 2, "also if it was down", subject="cluster start", **who)
    has_entry(site, 1, "witness key leaves an entry", subject="witness key", **who)
    has_entry(site, 1, "other requests have the login uid", action="reload", **login)


def refuses(site):
    sudoers(site, PASSWORD, PASSWORD, PASSWORD)
    done = typed(site, "motetctl cluster status", "wrong")
    wrong = "".join(path.read_text() for path in site.dir.glob("*/home/wrong"))
    checks.that("a wrong password is tried once", done[1] == 1 and wrong == "1\n" and "password is wrong" in done[2], (done, wrong))
    done = typed(site, "motetctl key rotate", "\x03")
    checks.that("Ctrl-C ends the question", done[0] in (-2, 130), done)
    sudoers(site, "nopasswd", "nopasswd", PASSWORD)
    before, done = key(site), site.run(1, "log-in", "motetctl key rotate")
    checks.that("the witness's sudo is tried first", key(site) == before and "sudo does not run motet-witness" in done.stderr, done)
    (site.dir / "3/witness").rename(site.dir / "3/kept")
    site.run(3, "systemctl", "restart", "motet-witness")
    done = site.run(1, "log-in", f"motetctl witness add --force {WITNESS}")
    modes = [path.stat().st_mode & 0o777 for path in site.dir.glob("1/home/*.key")]
    checks.that("a user gets the file to carry", modes == [0o600] and "sudo does not run motet-witness" in done.stderr, done)


def prints_steps(site):
    before = key(site)
    sudoers(site, "nopasswd", PASSWORD, PASSWORD)
    done = site.run(1, "log-in", "sudo motetctl key rotate")
    checks.that("without a terminal there are steps", "sudo: a password is required" in done.stderr and "# on n2" in done.stdout, done)
    sudoers(site, "nopasswd", "requiretty", "requiretty")
    status, prompts, shown = typed(site, "motetctl key rotate")
    checks.that("requiretty is named, and nothing changes", (status, prompts, key(site)) == (1, 0, before) and "a tty" in shown, shown)
    sudoers(site, "nopasswd", "nopasswd", "nopasswd")
    for command, place in re.findall(r"^  (.*)     # on ([\w.]+)", shown, re.M):
        # Real machines have their files at one path.
        done = site.run(PLACES[place], "log-in", command.replace(f"{site.dir}/1/", f"{site.dir}/{PLACES[place]}/"))
        hidden = all(path.stat().st_mode & 0o77 == 0 for path in [site.key(2), *site.dir.glob("*/home/motet.*")])
        checks.that(f"on {place}: {command}", done.returncode == 0 and hidden, done)
    wait_for("a well cluster with a new key", lambda: before != key(site) == key(site, 2) and not site.troubles(2), 40)
    checks.that("the steps leave no copy", not list(site.dir.glob("*/home/motet.*")) and not list(site.dir.glob("*/etc/*.proposed")))


signal.signal(signal.SIGINT, signal.default_int_handler)  # a run in the background would hand it down as ignored
with Site(3) as pair:
    made = pair.ctl(1, "create", "--start", "--name", "shop", "n1=10.9.0.1", "n2=10.9.0.2", "--witness", WITNESS)
    assert made.returncode == 0, made
    harden(pair)
    for part in (asks_once, audits, prints_steps, refuses):
        part(pair)
checks.end()
