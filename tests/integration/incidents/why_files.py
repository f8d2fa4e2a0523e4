#!/usr/bin/env python3
"""`motetctl why` on files as people send them, and on made-up ones: it tells the incident, or says what it could not read and fails."""

import gzip
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, binary
from harness.build import LIBRARIES, TOP

CABLE, FAILED_STOP = (Path(TOP, "tests/vectors/reports", name) for name in ("cable-0.7", "failed-stop"))
EVENTS = sorted(CABLE.glob("*/events.json"))
checks = Checks()
os.environ["LD_LIBRARY_PATH"] = LIBRARIES


def why(*words, given=None):
    env = dict(os.environ, PATH="/nonexistent")  # No other program may be needed.
    command = [shutil.which("prlimit"), "--as=1073741824", binary("motetctl"), "--runtime-dir", "nowhere", "why", *words]
    done = subprocess.run(command, input=given, capture_output=True, timeout=120, check=False, env=env)
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def pack(name, folder, mode="w:gz"):
    with tarfile.open(name, mode) as archive:
        archive.add(folder, "motet-report")
    return name


def with_part(name, text):
    """The report, in which the last node has this part."""
    shutil.rmtree("changed", ignore_errors=True)
    shutil.copytree(CABLE, "changed")
    Path("changed", EVENTS[-1].parent.name, name).write_text(text)
    return pack("changed.tgz", "changed")


def reads():
    status, answer, _ = why(CABLE)
    checks.that("a report of 0.7 begins with its incident", status == 0 and "Cause     carrier-lost" in answer.splitlines()[1], answer)
    for name, mode in (("ticket-4711", "w:gz"), ("a:b.json", "w"), ("report.tar.gz", "w:xz"), ("report", "w:bz2")):
        checks.that(f"the archive {name} is known by its content", why(pack(name, CABLE, mode)) == (0, answer, ""), why(name))
    checks.that("also in a pipe", why("/dev/stdin", given=Path("ticket-4711").read_bytes()) == (0, answer, ""))
    with open("ticket-4711", "rb") as file:
        done = subprocess.run([binary("motetctl"), "why", "/dev/stdin"], stdin=file, capture_output=True, text=True, timeout=60)
    checks.that("and as standard input", done.stdout == answer, done)
    shutil.copytree(CABLE, "ticket/Störung")
    for kind in ("zip", "gztar"):
        said = why(shutil.make_archive("again", kind, "ticket"))
        checks.that(f"a report is read that was packed again as {kind}, under a name that is no ASCII", said == (0, answer, ""), said)
    for number, file in enumerate(EVENTS):
        Path(f"{number}.gz").write_bytes(b"\xef\xbb\xbf" + file.read_bytes().replace(b"\n", b"\r\n"))
    said = why(*(f"{number}.gz" for number in range(len(EVENTS))))
    checks.that("events are read as Windows saves them, whatever their name", said[0] == 0 and "carrier-lost" in said[1], said)
    status, answer, _ = why(FAILED_STOP)
    checks.that("Pacemaker's reason is quoted", status == 0 and "db failed there" in "".join(answer.splitlines()[:8]), answer)
    incident = json.loads(why("--json", FAILED_STOP)[1])["incidents"][0]
    checks.that("and gives the cause", incident["causes"] == ["fenced-as-member"] and incident["quotes"], incident)


def writes_nothing():
    with tarfile.open(pack("odd.tar", CABLE, "w"), "a") as archive:
        for name, kind in (("made", tarfile.DIRTYPE), ("link", tarfile.SYMTYPE), ("$(touch made)/status", tarfile.REGTYPE)):
            member = tarfile.TarInfo(name)
            member.type, member.linkname = kind, "odd.tar"
            archive.addfile(member)
    before = os.listdir()
    checks.that("no member of an archive reaches the disk or a shell", why("odd.tar")[0] == 0 and os.listdir() == before, os.listdir())


def refuses():
    whole, event = EVENTS[-1].read_text(), '{"kind":"log","node":1%s}'
    for text, words in (
        (whole[:-50], "its end is missing"),
        ('{"events":[]}', "has no events"),
        (whole + " " * (4 << 20), "longer than 4 MiB"),
        ('{"events":[' + event % (',"x":' + "[" * 100000 + "]" * 100000) + "]}", "16 levels"),
        ('{"events":[' + event % "".join(f',"{n}":0' for n in range(100000)) + "]}", "1024 fields"),
        ('{"events":[' + event % "" + ",{}" * 1000000 + "]}", "16384 events"),
    ):
        Path("events").write_text(text)
        status, answer, complaint = why("events")
        checks.that(f"a file is refused: {words}", (status, answer) == (1, "") and words in complaint, (status, answer, complaint))
        status, answer, complaint = why(with_part("events.json", text))
        checks.that("in a report, the rest is told", status == 1 and "was away" in answer and words in complaint, (status, complaint))
    Path("lines").write_text("\n".join(map(json.dumps, json.loads(whole)["events"])) + '\n{"time_ms":17')
    said = why("lines")
    checks.that("a damaged line is told", said[0] == 1 and said[1] and "damaged in 1 place" in said[2], said)
    attributes = "".join(f' a{n}=""' for n in range(50000))
    histories = [("fencing.xml", f"<pacemaker-result{attributes}/>"), ("fencing.xml", "<pacemaker-result>")]
    for name, text in (*histories, ("warnings.json", "{"), ("status.json", "{")):
        status, answer, complaint = why(with_part(name, text))
        checks.that(f"so is a damaged {name}", status == 1 and "carrier-lost" in answer and complaint.count("\n") == 1, complaint)
    Path("cut").write_bytes(Path("ticket-4711").read_bytes()[:-200])
    Path("empty").touch()
    os.mkdir("nothing")
    huge, small = tarfile.TarInfo("journal"), tarfile.TarInfo("status")
    huge.size = 3 << 30
    Path("bomb").write_bytes(gzip.compress(huge.tobuf()) + gzip.compress(bytes(1 << 20)) * (3 << 10))
    Path("crowd").write_bytes(gzip.compress(small.tobuf() * 70000))
    plain = Path(pack("plain", CABLE, "w")).read_bytes() + bytes(1 << 18)
    Path("altered").write_bytes(gzip.compress(plain, 0).replace(b'"node"', b'"nope"', 1))
    sparse = tarfile.TarInfo("journal")
    sparse.size, sparse.pax_headers = 1 << 30, {"GNU.sparse.major": "1", "GNU.sparse.minor": "0", "GNU.sparse.realsize": "1"}
    holes = gzip.compress(b"0\n" * (1 << 19)) * 256
    Path("holes").write_bytes(gzip.compress(sparse.tobuf() + b"%d\n" % (1 << 26)) + holes)
    for name, words in (
        ("altered", "gzip data are damaged"),
        ("holes", "memory"),
        ("cut", "cut short"),
        (pack("other", "nothing"), "no events.json"),
        ("missing", "No such file"),
        ("empty", "is empty"),
        ("bomb", "more than 2 GiB"),
        ("crowd", "more than 65536 members"),
    ):
        said = why(name)
        checks.that(f"nothing is told of what cannot be opened: {words}", said[:2] == (2, "") and words in said[2], said)


with tempfile.TemporaryDirectory() as scratch:
    os.chdir(scratch)
    reads()
    writes_nothing()
    refuses()
checks.end()
