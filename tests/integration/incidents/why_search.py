#!/usr/bin/env python3
"""Each seed costs real nodes a member for a drawn cause, and the answer of `motetctl why` is compared with that cause.

No answer may exclude the true cause, whether it is made from the events of all nodes or of one. From those of all it has to be one
incident, which names the cause alone in 95 % of the cases that a record can tell. The nodes share one wall clock, so other clocks and a
long time without power are put into their events afterwards."""

import argparse
import json
import os
import random
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.append(sys.path[0] + "/..")
from harness import Checks, Cluster, binary, has_knet, need_namespaces, skip
from scene import ALWAYS, FAULTS, UNLESS_FENCED, Scene

TOKEN = 1500
TIMEOUT = TOKEN * 2.2 / 1000
checks = Checks()


def with_other_clock(record, draw, off_at_ms, off_ms):
    """The clock is also set anew at a boot."""
    offset, starts = draw.choice((0, draw.randint(-5000, 5000), draw.randint(-7_200_000, 7_200_000))), 0
    for event in record["events"]:
        if (event["process"], event["kind"]) == ("motet", "start") and (starts := starts + 1) > 1 and off_ms:
            offset += draw.randint(-30_000, 30_000)
        event["time_ms"] += offset + (off_ms if event["time_ms"] >= off_at_ms else 0)
    return record


def play(seed, folder):
    """Leaves the events of each node in the folder, and the truth, unless the ring has survived the fault."""
    draw = random.Random(seed)
    fault = list(FAULTS)[seed % len(FAULTS)]
    strike, cause, tells = FAULTS[fault]
    size, transport = draw.choice((2, 3, 3, 5)), draw.choice(("knet" if has_knet() else "udps", "udps"))
    fate = draw.choice(("fenced", "fenced", "fenced", "returns", "gone"))
    # A transport that may measure its paths gets by with shorter packets.
    totem = "knet_mtu: 1400" if fault == "long-packets" else ""
    with Cluster(size, transport, namespaces=True, start=False, token=TOKEN, token_coefficient=0, totem=totem) as cluster:
        scene = Scene(cluster, draw, TIMEOUT)
        if scene.is_out():
            return
        strike(scene)
        limit = time.monotonic() + 10 * TIMEOUT
        while not scene.is_out() and len(scene.off) < size:
            if time.monotonic() > limit:
                return scene.repair()
            time.sleep(0.1)
        time.sleep(draw.uniform(1, 3))
        if fate != "returns":
            scene.switch_off(scene.struck)
            time.sleep(TIMEOUT * 1.5)
        scene.repair()
        off_at_ms, off_ms = time.time() * 1000, draw.choice((0, 600_000)) if scene.off else 0
        living = scene.others if fate == "gone" else cluster.nodes
        for node in living:
            if not node.running():
                node.start()
        cluster.wait_members(len(living), [node.number for node in living], 90)
        if flooded := draw.random() < 0.25:
            scene.flood(draw.choice(living))
        for node in living:
            (folder / f"{node.number}.events").write_text(json.dumps(with_other_clock(node.report("events"), draw, off_at_ms, off_ms)))
        truth = {
            "case": f"seed {seed}, {fault}, {size} nodes, {transport}, {fate}" + (", flooded" if flooded else ""),
            "cause": cause,
            "victim": scene.victim.number,
            "can_tell": fate != "gone" and (tells == ALWAYS or (tells == UNLESS_FENCED and fate == "returns")),
        }
        (folder / "truth").write_text(json.dumps(truth))


def incidents_in(files):
    command = [binary("motetctl"), "--runtime-dir", files[0].parent, "--json", "why", *files]
    return json.loads(subprocess.run(command, capture_output=True, check=True, timeout=60).stdout)["incidents"]


def judge(seed, folder):
    """Whether the cause was named alone; None if no record could tell."""
    truth, files = json.loads((folder / "truth").read_text()), sorted(folder.glob("*.events"))
    random.Random(seed).shuffle(files)
    case, cause = truth["case"], truth["cause"]
    # Where a key or file was changed, Motet was also stopped. A node that is back before its fencing is lost a second time by that.
    also_true = {"orderly-stop"} if cause.endswith("-differs") else set()
    found = incidents_in(files)
    while len(found) > 1 and set(found[0]["causes"]) == also_true:
        del found[0]
    said = [(one["nodes"], one["causes"]) for one in found]
    print(f"# {case}: {said}")
    true = {cause} | (set() if truth["can_tell"] else also_true)
    checks.that(f"{case}: the cause is among those named", said and true & set(said[0][1]), said)
    # A witness may choose the victim, and nobody has missed a node that went down for good together with all others.
    unknown = "2 nodes" in case or ("power-of-all" in case and "gone" in case)
    checks.that(f"{case}: the node is named", said and (truth["victim"] in said[0][0] or unknown), said)
    later = {cause} | (set() if "returns" in case else {"machine-down"})
    checks.that(f"{case}: no later incident has a false cause", all(later & set(causes) for _, causes in said[1:]), said)
    for file in files:
        first = [one["causes"] for one in incidents_in([file])][:1]
        checks.that(f"{case}: node {file.stem} alone does not exclude it", first and ({cause} | also_true) & set(first[0]), first)
    once = all("machine-down" in causes for _, causes in said[1:])
    return bool(said) and said[0][1] == [cause] and once if truth["can_tell"] else None


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", type=int, nargs=2, default=(8, 3), metavar=("FIRST", "COUNT"), help=f"{len(FAULTS)} have all faults")
    parser.add_argument("--jobs", type=int, default=3)
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="for the events; seeds that are there already are only judged")
    parser.add_argument("--play", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    need_namespaces()
    if not shutil.which("nft") or not os.path.exists("/dev/loop-control"):
        skip("nft or loop devices are missing")
    if options.play is not None:
        play(options.play, options.keep)
        checks.end()

    def played(seed):
        folder = (options.keep or Path(scratch)) / str(seed)
        if folder.exists():
            return seed, folder, None
        folder.mkdir(parents=True)
        return seed, folder, subprocess.run([sys.argv[0], "--play", str(seed), "--keep", folder], capture_output=True, text=True)

    verdicts = []
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(options.jobs) as pool:
        for seed, folder, done in pool.map(played, range(options.seeds[0], sum(options.seeds))):
            if done:
                checks.steady(f"seed {seed} is played", done.returncode == 0, (done.stdout + done.stderr)[-1500:])
            if (folder / "truth").exists():
                verdicts.append(judge(seed, folder))
            else:
                print(f"# seed {seed}, {list(FAULTS)[seed % len(FAULTS)]}: no incident", flush=True)
    alone, vague = verdicts.count(True), verdicts.count(False)
    print(f"note - seeds from {options.seeds[0]}: {len(verdicts)} incidents; named alone: {alone} of the {alone + vague} that can be")
    checks.that("95 % are named alone, or all but one", alone and vague <= max(1, (alone + vague) // 20), (alone, vague))
    checks.end()


main()
