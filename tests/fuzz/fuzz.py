#!/usr/bin/env python3
"""Builds the fuzz targets and runs them: first every input in tests/fuzz/known, which once showed a fault, then each target for a while.

Without --seconds it is a test: a fixed number of inputs from a fixed random number, the same each time, for three of the
targets. With it, it runs all, goes on from what the last run has found interesting, and does not stop at a fault; inputs
that show one lie in BUILD/found.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))
import seeds  # noqa: E402

SRC = Path(__file__).resolve().parents[2]
SKIP = 77
RUNS = 1500  # inputs of each target in a test
TEST_SECONDS = 20  # and then it is enough, on a slow machine
LENGTHS = {"reader_fuzz": 4000, "snapshot_fuzz": 1500, "restore_fuzz": 600, "pages_fuzz": 2000, "texts_fuzz": 600, "pacemaker_fuzz": 12000}
LENGTHS["why_fuzz"] = 50000
LENGTHS |= {"wire_fuzz": 4000, "services_fuzz": 4000, "file_edit_fuzz": 2000, "heartbeat_fuzz": 300, "trial_fuzz": 300}
KNOWN = {file: file.name.split("-")[0] + "_fuzz" for file in sorted((SRC / "tests/fuzz/known").iterdir())}
IN_TESTS = ["cpg_fuzz", "ring_fuzz", "server_fuzz"]
LIMITS = ("-rss_limit_mb=2048", "-timeout=20")


def can_fuzz() -> bool:
    if shutil.which("clang++-22") is None:
        return False
    program = b"extern \"C\" int LLVMFuzzerTestOneInput(const unsigned char*, unsigned long) { return 0; }"
    command = ("clang++-22", "-fsanitize=fuzzer,address", "-x", "c++", "-", "-o", "/dev/null")
    return subprocess.run(command, input=program, capture_output=True, check=False).returncode == 0


def build(out: Path, targets: list[str], dry: bool = False) -> None:
    out.mkdir(parents=True, exist_ok=True)
    (out / ".gitignore").write_text("*\n")
    # All names relative to the source, as a compiler cache may write them into the files of dependencies.
    command = ["make", "-s", f"-j{os.cpu_count() or 1}", "-f", "tests/fuzz/targets.mk", f"OUT={os.path.relpath(out, SRC)}", *targets]
    # Not under the rules of the make that may have started us.
    environment = {k: v for k, v in os.environ.items() if k not in ("MAKEFLAGS", "MFLAGS", "MAKELEVEL")}
    subprocess.run([*command, *(["-n"] if dry else [])], check=True, cwd=SRC, env=environment, stdout=subprocess.DEVNULL if dry else None)


def all_would_link() -> bool:
    """Linking all targets takes minutes. In its place: a target is linked with NAME.cpp wherever it, or such a source, reads NAME.h."""
    command = ["make", "-s", "--no-print-directory", "-j1", "-f", "tests/fuzz/targets.mk", "sources"]
    good = True
    for line in subprocess.run(command, check=True, cwd=SRC, capture_output=True, text=True).stdout.splitlines():
        target, *linked = (SRC / name for name in line.split())
        waiting, seen = [target], {target}
        while waiting:
            headers = [SRC / name for name in re.findall(r'^#include "(.*)"', waiting.pop().read_text(), re.M)]
            found = {file for header in headers for file in (header, header.with_suffix(".cpp")) if file.exists()} - seen
            seen |= found
            waiting += found
        if missing := sorted(str(file.relative_to(SRC)) for file in seen - {target, *linked} if file.suffix == ".cpp"):
            print(f"FAULT: targets.mk does not link {target.stem} with", *missing, flush=True)
            good = False
    return good


def environment() -> dict[str, str]:
    return {**os.environ, "ASAN_OPTIONS": "malloc_context_size=4:intercept_memcmp=0", "UBSAN_OPTIONS": "print_stacktrace=1"}


def run(command: list[str], what: str) -> bool:
    done = subprocess.run(command, env=environment(), capture_output=True, text=True, errors="replace", check=False)
    print(f"{'good' if done.returncode == 0 else 'FAULT'}: {what}", flush=True)
    if done.returncode != 0:
        print("\n".join(done.stderr.splitlines()[-60:]), flush=True)
    return done.returncode == 0


def run_known(out: Path, targets: list[str]) -> bool:
    good = True
    for file, target in KNOWN.items():
        if target not in targets:
            continue
        data = file.read_bytes()
        given = out / "input"
        given.write_bytes(seeds.from_hex(data.decode()) if file.suffix == ".hex" else data)
        good &= run([str(out / "bin" / target), *LIMITS, str(given)], f"known input {file.stem}")
    return good


def run_target(out: Path, target: str, seconds: int) -> bool:
    folders = {name: out / name / target for name in ("corpus", "seeds")}
    for folder in folders.values():
        folder.mkdir(parents=True, exist_ok=True)
    command = [str(out / "bin" / target), *LIMITS, f"-max_len={LENGTHS.get(target, 1200)}"]
    if (words := out / f"{target}.dict").exists():
        command.append(f"-dict={words}")
    found = out / "found"
    found.mkdir(exist_ok=True)
    command.append(f"-artifact_prefix={found}/{target}-")
    if seconds == 0:
        # The corpus is left out: the same inputs each time.
        command.append(f"-seed={os.environ.get('SEED') or os.environ.get('FIRST') or 1}")
        return run([*command, f"-runs={RUNS}", f"-max_total_time={TEST_SECONDS}", str(folders["seeds"])], target)
    # The search below goes on after any fault, and drops a first input that shows one without a word.
    starts = run([*command, "-runs=0", str(folders["seeds"])], f"the first inputs of {target}")
    before = set(found.glob(f"{target}-*"))
    command += ["-fork=1", "-ignore_crashes=1", "-ignore_timeouts=1", "-ignore_ooms=1", f"-max_total_time={seconds}"]
    subprocess.run([*command, *map(str, folders.values())], env=environment(), stderr=subprocess.DEVNULL, check=False)
    faults = sorted(set(found.glob(f"{target}-*")) - before)
    print(f"{target}: {len(list(folders['corpus'].iterdir()))} inputs kept, {len(faults)} with faults", *faults, sep="\n  ", flush=True)
    return starts and not faults


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build", type=Path, default=Path(os.environ.get("MOTET_BUILD", ".")) / "fuzz-build")
    parser.add_argument("--seconds", type=int, default=0, help="for each target; 0: the short run of a test")
    parser.add_argument("--only-build", action="store_true", help="ahead of the test, which has a time limit")
    parser.add_argument("targets", nargs="*", help="cpg_fuzz, for example; all by default")
    options = parser.parse_args()
    if not can_fuzz():
        if options.only_build:
            return 0
        print("skip - fuzz.py: clang++-22 with libFuzzer is not here")
        return SKIP
    out: Path = options.build.resolve()
    targets: list[str] = options.targets or (IN_TESTS if options.seconds == 0 else [])
    build(out, [], dry=True)  # a source that a target names may have moved
    replayed = [] if options.targets or options.seconds else sorted(set(KNOWN.values()))
    build(out, targets + replayed)
    if options.only_build:
        return 0
    targets = targets or sorted(file.stem for file in (out / "bin").glob("*_fuzz"))
    for source in [] if options.targets or not options.seconds else sorted((SRC / "tests/fuzz").glob("*_fuzz.cpp")):
        if source.stem not in targets:
            print(f"skip - {source.stem}: a library that it needs is missing")
    seeds.make(SRC, out)
    good = all_would_link()
    good &= run_known(out, targets + replayed)
    for target in targets:
        good &= run_target(out, target, options.seconds)
    return 0 if good else 1


if __name__ == "__main__":
    sys.exit(main())
