#!/usr/bin/env python3
"""No inner format changes while its mark stays the same, since USR2 would then put programs side by side that misread each other.

inner_formats.txt has the mark, and a digest of each format: of the layout of each saved state, which the compiler works out, and of the
code of each file that lays a format out by hand. Run these from the build tree:

    inner_formats.py --record       after you have raised the mark in libs/control/inner_formats.cpp
    inner_formats.py --same FILE    after a change of such a file that leaves its format as it was
"""

import hashlib
import re
import subprocess
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/integration"))
from harness import Checks, binary

RECORD = Path(__file__).with_suffix(".txt")
BY_HAND = """
    libs/base/archive.h libs/base/event_fields.h libs/config/live.cpp libs/config/report.h libs/config/snapshot.cpp
    libs/control/audit.h libs/control/control.h libs/control/messages.h libs/feed/feed.cpp libs/feed/feed.h
    libs/metrics/recorder.cpp libs/metrics/status_page.cpp libs/metrics/status_page.h libs/metrics/value_area.h libs/metrics/values.h
    libs/control/inquiry_line.h libs/metrics/connections.h
    libs/ring/layout.h libs/ring/state_page.h libs/sandbox/room.h libs/spool/record.h libs/spool/spool.cpp libs/spool/spool.h
    libs/status/kinds.h libs/status/membership.h libs/status/services.h libs/status/supervisor.h
    libs/ipc/backlog.h libs/ipc/event_pool.h libs/ipc/overflow.cpp libs/ipc/overflow.h libs/quorum/rule.h libs/wire/leases.cpp
    libs/wire/leases.h libs/worker/journal.cpp libs/worker/journal.h libs/worker/resume.cpp supervisor/upgrade/take_over.cpp
    workers/confdb/cfg_output.h workers/confdb/pages.cpp workers/confdb/reload/trying.cpp
""".split()
WORD = re.compile(r'//.*|/\*[\s\S]*?\*/|#include.*|("(?:\\.|[^"\\\n])*"|\w+|\S)')


def digest(text):
    """Comments, includes and white space do not count."""
    return hashlib.sha256(" ".join(filter(None, WORD.findall(text))).encode()).hexdigest()[:16]


def said(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=60, check=True).stdout


def present():
    shapes = re.split(r"^(\w[\w ]*): ", said(binary("tests/lint/inner_shapes")), flags=re.M)[1:]
    found = {"mark": said(binary("motet"), "--inner-formats").strip()}
    found |= {f"saved state of {name}": digest(shape) for name, shape in zip(shapes[::2], shapes[1::2])}
    return found | {name: digest((TOP / name).read_text()) for name in BY_HAND}


def fault(recorded, now):
    changed = ", ".join(name for name in {**recorded, **now} if recorded.get(name) != now.get(name))
    if recorded["mark"] != now["mark"]:
        return "the mark is new; run tests/lint/inner_formats.py --record"
    return changed and f"{changed}: changed under the same mark; the first lines of tests/lint/inner_formats.py say what to do"


def main(arguments):
    recorded, now = dict(line.split(": ") for line in RECORD.read_text().splitlines()), present()
    if arguments == ["--record"] and recorded["mark"] != now["mark"]:
        recorded = now
    elif arguments[:1] == ["--same"] and arguments[1:] and set(arguments[1:]) <= set(BY_HAND):
        recorded |= {name: now[name] for name in arguments[1:]}
    elif arguments:
        sys.exit("inner_formats.py: --record needs a build with a new mark, and --same needs files of BY_HAND")
    if arguments:
        RECORD.write_text("".join(f"{name}: {value}\n" for name, value in recorded.items()))
    checks = Checks()
    checks.that("every inner format is that of its mark", not fault(recorded, now), fault(recorded, now))
    checks.that("another field is noticed, and a comment is not", digest("u32 a; // b") == digest("u32  a;") != digest("u32 a, b;"))
    checks.end()


if __name__ == "__main__":
    main(sys.argv[1:])
