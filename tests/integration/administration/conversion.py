#!/usr/bin/env python3
"""A conversion keeps who may do what, or fails. The check reads the file that a start would read."""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, binary
from harness.namespaces import enclose

CONF = "totem {\nversion: 2\ncluster_name: c\ntransport: udpu\n}\nnodelist {\nnode {\nnodeid: 1\nring0_addr: 127.0.0.1\n}\n}\n"
ACCESS = {
    "site": "uidgid {\nuid: daemon\nuid: 4711\n}\nuidgid {\ngid: 4712\nrole: read\n}\n",
    "shop.yaml": "uidgid:\n  - {uid: 4713, role: member, cpg_groups: 'a b*', cmap_prefixes: shop.}\n",
}
ODD = (("x-a\x1b[2J", "1"), ("x-b", "\x1b[2J"), ("x-c", "\x9b2J"))
checks = Checks()


def motetctl(*words: object) -> subprocess.CompletedProcess[str]:
    environment = dict(os.environ, LD_LIBRARY_PATH=LIBRARIES)
    command = [binary("motetctl"), *map(str, words)]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=90, check=False)


def rights(file: Path) -> list[bytes]:
    """The keys of its snapshot that say who may do what, with their values."""
    command = [binary("motet-config"), "--config", str(file), "--snapshot-fd", "1"]
    snapshot = subprocess.run(command, capture_output=True, timeout=90, check=True).stdout
    return snapshot[snapshot.rindex(b"totem.version") :].split(b"uidgid.")[1:]


def refuses(what: str, words: str, *command: object) -> None:
    done = motetctl("config", *command)
    checks.that(what, done.returncode == 1 and not done.stdout and words in done.stderr, done)


def places() -> tuple[Path, Path]:
    """Of the two usual files, on a file system of this test."""
    usage = subprocess.run([binary("motet-config"), "--help"], capture_output=True, text=True, timeout=30, check=True).stdout
    yaml = Path(usage.split("(default: ")[1].split(",")[0])
    top = next(folder for folder in yaml.parents[1:] if folder.exists())
    for folder in {top, Path("/etc")}:
        layer = tempfile.mkdtemp(dir="/run")
        script = f"mkdir {layer}/u {layer}/w; mount -t overlay o -o lowerdir={folder},upperdir={layer}/u,workdir={layer}/w {folder}"
        subprocess.run(["sh", "-ec", script], check=True, timeout=30)
    conf = yaml.parents[1] / "corosync/corosync.conf"
    for file in (yaml, conf):
        file.parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "own", file.parent], check=True, timeout=30)
        (file.parent / "uidgid.d").mkdir()
    return yaml, conf


def keeps_rights(yaml: Path, conf: Path) -> None:
    conf.write_text(CONF)
    for name, text in ACCESS.items():
        (conf.parent / "uidgid.d" / name).write_text(text)
    done = motetctl("config", "convert", conf)
    yaml.write_text(done.stdout)
    checks.that("the result has the rights of uidgid.d", rights(yaml) == rights(conf) and len(rights(conf)) == 6, (done, rights(conf)))
    back = Path("/run/back.conf")
    back.write_text(motetctl("config", "convert", yaml).stdout)
    checks.that("and so has the way back, beside what is left there", rights(back) == rights(conf), back.read_text())
    yaml.unlink()

    left = yaml.parent / "uidgid.d/left"
    left.write_text("uidgid {\ngid: 4712\n}\n")
    refuses("a file that would raise a role at the new place is named", str(left), "convert", conf)
    left.unlink()
    broken = conf.parent / "uidgid.d/broken"
    broken.write_text("uidgid {\nrole: read\n")
    refuses("so is one that cannot be understood", str(broken), "convert", conf)
    broken.write_text("uidgid {\nuid: 5\nRole: read\n}\n")
    refuses("and a misspelt role, which would leave an admin", "uidgid.Role", "convert", conf)
    broken.unlink()

    target = Path("/run/target.conf")
    target.write_text(CONF)
    conf.unlink()
    conf.symlink_to(target)
    checks.that("a link's target is converted with what stands beside the link", "4712" in motetctl("config", "convert", target).stdout)


def options_of_the_unit(conf: Path) -> None:
    options, named = Path("/etc/default/corosync"), Path("/run/site.conf")
    options.write_text('COROSYNC_OPTIONS="-p"\n')
    checks.that("an option that stays in force is no obstacle", motetctl("config", "convert", conf).returncode == 0)
    options.write_text(f'COROSYNC_OPTIONS="-c {named}"\n')
    refuses("the check misses the file that the unit names", f"{named}: cannot be read", "check")
    named.write_text(CONF.replace("version: 2", "version: 2\ntoken: soon"))
    refuses("and finds its faults", f"{named}:", "check")
    named.write_text(CONF)
    for words in ([conf], [named], ["--for-corosync", named]):
        refuses(f"no start would read the conversion of {words}", "/etc/default/corosync", "convert", *words)
    checks.that("another file is converted all the same", motetctl("config", "convert", "/run/back.conf").returncode == 0)


def text_stays_text() -> None:
    odd = Path("/run/odd.yaml")
    odd.write_text("totem:\n  version: 2\n" + "".join(f"{json.dumps(name)}: {json.dumps(value)}\n" for name, value in ODD))
    for words in (["convert", odd], ["check", odd], ["explain", "a\x1b[2J"], ["check", "/run/a\x1b[2J"], ["needs", "/run/a\x1b[2J"]):
        done = motetctl("config", *words)
        raw = {"\x1b", "\x9b"} & set(done.stdout + done.stderr)
        checks.that(f"config {words[0]} prints no control character", not raw and done.stderr, done)


enclose()
subprocess.run(["sh", "-ec", "ip link set lo up; mount -t tmpfs -o mode=755 own /run"], check=True, timeout=30)
own, corosyncs = places()
keeps_rights(own, corosyncs)
options_of_the_unit(corosyncs)
text_stays_text()
checks.end()
