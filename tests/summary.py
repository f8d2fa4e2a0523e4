#!/usr/bin/env python3
"""Counts what `make check` ran, from the logs it left, and ends with `N passed, N failed`.

A GoogleTest program counts each of its tests; a script counts each line `ok - NAME`, `not ok - NAME` or
`skip - NAME: why`; a test that printed neither counts as one by its exit status. Of a test that was late, the repeat counts.

summary.py [--skips FILE]: with FILE, a skip that it does not list is a failure.
"""
import argparse
import pathlib
import re
import sys

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--skips", type=pathlib.Path, metavar="FILE")
options = parser.parse_args()
allowed = []
for line in options.skips.read_text().splitlines() if options.skips else []:
    if line and not line.startswith("#"):
        fields = [field.strip() for field in line.split("|")]
        if len(fields) != 3 or not all(fields):
            sys.exit(f"{options.skips}: not a test, a text and a reason: {line}")
        allowed.append(fields[:2])

passed = failed = skipped = late = 0
logs = sorted(pathlib.Path(".").glob("tests/**/*.trs")) + sorted(pathlib.Path("build-sanitized").glob("tests/**/*.trs"))
for trs in logs:
    result = re.search(r":test-result: (\w+)", trs.read_text())
    log = trs.with_suffix(".log").read_text(errors="replace")
    ok = sum(int(n) for n in re.findall(r"^\[  PASSED  \] (\d+) test", log, re.M))
    bad = sum(int(n) for n in re.findall(r"^\[  FAILED  \] (\d+) test", log, re.M))
    ok += len(re.findall(r"^ok - ", log, re.M))
    bad += len(re.findall(r"^not ok - ", log, re.M))
    skips = re.findall(r"^skip - (.*)", log, re.M) + re.findall(r"^\[  SKIPPED \] (.*) \(\d+ ms\)$", log, re.M)
    outcome = result.group(1) if result else "ERROR"
    if outcome in ("PASS", "XFAIL") and ok + bad + len(skips) == 0:
        ok = 1
    if outcome == "SKIP" and not skips:
        skips = ["it does not say why"]
    if outcome in ("FAIL", "LATE", "ERROR", "XPASS") and bad == 0:
        bad = 1
    if bad:
        print(f"FAIL {trs.with_suffix('')} (see {trs.with_suffix('.log')})")
        lines = log.splitlines()
        earlier = [line for line in lines[:-30] if line.startswith(("not ok - ", "[  FAILED  ]"))]
        print("\n".join(earlier[:10] + lines[-30:]))
    for text in skips:
        if options.skips and not any(trs.stem == test and text.startswith(start) for test, start in allowed):
            print(f"FAIL {trs.with_suffix('')}: a skip that {options.skips} does not list: {text}")
            bad += 1
        else:
            print(f"SKIP {trs.with_suffix('')}: {text}")
            skipped += 1
    if ":repeated: yes" in trs.read_text():
        late += 1
        first = re.search(r"^late - (.*)", trs.with_suffix(".late.log").read_text(errors="replace"), re.M)
        print(f"LATE {trs.with_suffix('')}: {first[1][:300] if first else ''}")
    passed, failed = passed + ok, failed + bad
if not logs:
    print("no test ran")
    failed += 1
if skipped:
    print(f"{skipped} skipped")
print(f"{late} late and repeated")
print(f"{passed} passed, {failed} failed")
sys.exit(failed > 0)
