#!/usr/bin/env python3
"""A random administrator: draws clusters, states, commands and mistakes, and judges what motetctl says. See docs/internals/testing.md."""
import argparse
import json
import os
import re
import shutil
import signal
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from image import PACKAGES, build_packages, make_image
from lab import tool
from play import Play, Wrong

SEED_LIMIT = 2400  # seconds


def play_one(seed, image, logs, keys):
    """In a process of its own, as the environment names the lab."""
    play = Play(seed)
    tool("down", "--all")
    try:
        play.run(image, keys)
    except Wrong as wrong:
        play.say(f"WRONG: {wrong}")
        for machine in play.cluster.number:
            with open(logs / f"{seed}-{machine}.journal", "w") as file:
                subprocess.run(["journalctl", "-D", play.cluster.disk(machine, "/var/log/journal")], stdout=file, timeout=60)
    finally:
        print("drawn:", json.dumps([play.results, play.keys]), flush=True)
        play.cluster.ended.set()
        tool("down", "--all")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seeds", type=int, nargs="+")
    parser.add_argument("--build", nargs=2, metavar=("TARBALL", "VERSION"), help="makes the packages")
    parser.add_argument("--suite", choices=PACKAGES, default="bookworm", help="the release of Debian; trixie has Pacemaker 3")
    parser.add_argument("--packages", type=Path, help="for that suite")
    parser.add_argument("--files", type=Path, help="a DESTDIR of make install with the prefix /usr, to go over the packages")
    parser.add_argument("--keys", default="", metavar="PATTERN", help="only applies each key of the schema that matches")
    parser.add_argument("--jobs", type=int, default=2 * os.cpu_count())
    parser.add_argument("--logs", type=Path, default=Path("administrator-logs"))
    parser.add_argument("--image", type=Path, help=argparse.SUPPRESS)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if options.image:
        return play_one(options.seeds[0], options.image, options.logs, options.keys)
    if os.geteuid() != 0 or not shutil.which("systemd-nspawn") or not (options.packages or options.build):
        parser.error("needs root, systemd-nspawn, and --packages or --build")
    packages = options.packages or build_packages(options.suite, Path(options.build[0]), options.build[1])
    options.logs.mkdir(parents=True, exist_ok=True)
    lab = os.environ.get("MACHINES", "administrator")
    results, keys = [], set()

    def is_right(seed):
        log = options.logs / f"{seed}.log"
        words = ["timeout", "--foreground", str(SEED_LIMIT), sys.executable, __file__, str(seed), "--image", image, "--logs", options.logs]
        words += ["--keys", options.keys]
        with open(log, "w") as file:
            done = subprocess.run(words, stdout=file, stderr=file, env=os.environ | {"MACHINES": f"{lab}{seed}", "BOOT_TIMEOUT": "180"})
        for drawn in map(json.loads, re.findall("^drawn: (.*)", log.read_text(), re.M)):
            results.extend(drawn[0])
            keys.update(drawn[1])
        wrong = sorted(set(re.findall("WRONG: (.*)", log.read_text()))) + ["it has not come to its end"] * (done.returncode != 0)
        print(f"not ok - seed {seed}: {'. '.join(wrong)}; see {log}" if wrong else f"ok - seed {seed}", flush=True)
        return not wrong

    try:
        image = make_image(lab, options.suite, packages, options.files)
        with ThreadPoolExecutor(options.jobs) as pool:
            right = list(pool.map(is_right, options.seeds))
    finally:
        tool("down", "--all")
    print(f"{len(results)} drawn commands {dict(Counter(results))}, with {len(keys)} keys of the schema")
    print(f"{right.count(True)} passed, {right.count(False)} failed")
    return int(not all(right))


if __name__ == "__main__":
    sys.exit(main())
