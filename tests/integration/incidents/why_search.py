#!/usr/bin/env python3
"""Each seed costs real nodes a member for a drawn cause, and the answer of `motetctl why` to their report is compared with that cause.

Half of the seeds have two faults: a trouble that the ring survives comes first, or a second fault strikes the same node or another one.
Half run under Pacemaker, whose device cuts the power while the fault lasts. No answer may exclude a true cause, whether it is made from
the events of all nodes or of one. Of two faults that would each have cost the same node, either one will do. The first screen has to tell
the cause in 90 % of the cases in which a record or a journal has it, and in 95 % of the single faults. The nodes share one wall clock, so
other clocks and a long time without power are put into their events afterwards."""

import argparse
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.append(sys.path[0] + "/..")
from faults import ALWAYS, FAULTS, OF_THE_NETWORK, SUDDEN, TELLING, TROUBLES, UNLESS_FENCED
from harness import Checks, Cluster, binary, has_knet, need_namespaces, skip, verdict
from harness.pacemaker import need_pacemaker
from machine import JOURNALD
from scene import Scene

TOKEN = 1500
TIMEOUT = TOKEN * 2.2 / 1000
PARTS = ("events.json", "status.json", "fencing.xml", "warnings.json")
SCREEN_LINES, SCREEN_COLUMNS = 24, 80
checks = Checks()


def with_other_clock(record, draw, off_at_ms, off_ms):
    """The clock is also set anew at a boot."""
    offset, starts = draw.choice((0, draw.randint(-5000, 5000), draw.randint(-7_200_000, 7_200_000))), 0
    for event in record["events"]:
        if (event["process"], event["kind"]) == ("motet", "start") and (starts := starts + 1) > 1 and off_ms:
            offset += draw.randint(-30_000, 30_000)
        event["time_ms"] += offset + (off_ms if event["time_ms"] >= off_at_ms else 0)
    return record


def keep_report(node, folder):
    """The node's own part of it; ssh reaches no other."""
    archive, folder = node.file("report.tar.gz"), folder / f"node{node.number}"
    no_ssh = node.cluster.file("no-ssh")
    os.makedirs(no_ssh, exist_ok=True)
    shutil.copy("/bin/false", f"{no_ssh}/ssh")
    node.cluster.must(node.number, "env", f"PATH={no_ssh}:{os.environ['PATH']}", binary("motetctl"), "report", archive)
    folder.mkdir()
    with tarfile.open(archive) as report:
        for member in report:
            if os.path.basename(member.name) in PARTS:
                (folder / os.path.basename(member.name)).write_bytes(report.extractfile(member).read())
    return folder / "events.json"


def strike(scene, fault, second):
    """Returns what was done, and for each victim the faults that have struck it, or else the cause of a trouble that has cost it."""
    draw, victim = scene.draw, scene.victim.number
    if second in TROUBLES:
        trouble, cause = TROUBLES[second]
        trouble(scene)
        if scene.is_out():
            return second + " alone", {victim: [cause]}
    FAULTS[fault][0](scene)
    if fault.startswith("rooms"):
        return f"{second}, then {fault}" if second else fault, {node.number: [fault] for node in scene.struck}
    if second == "then":
        time.sleep(draw.uniform(0, TIMEOUT))
        FAULTS[later := draw.choice([name for name in SUDDEN if name[:8] != fault[:8]])][0](scene)
        return f"{fault}, then {later}", {victim: [fault, later]}
    if second == "beside":
        time.sleep(draw.choice((0, draw.uniform(0, TIMEOUT))))
        FAULTS[other := draw.choice(SUDDEN)][0](scene.with_victim(scene.others[0]))
        scene.struck = [scene.victim, scene.others[0]]
        return f"{fault} beside {other}", {victim: [fault], scene.others[0].number: [other]}
    return f"{second}, then {fault}" if second else fault, {victim: [fault]}


def play(seed, folder):
    """Leaves the report in the folder, and the truth, unless the ring has survived the fault."""
    draw = random.Random(seed)
    fault = list(FAULTS)[seed % len(FAULTS)]
    size = 4 if fault.startswith("rooms") else draw.choice((2, 3, 3, 4, 5))
    transport = draw.choice(("knet" if has_knet() else "udps", "udps"))
    fate = draw.choice(("fenced", "fenced", "fenced", "returns", "gone"))
    seconds = [*TROUBLES, "loss"] + ["beside"] * 4 * (fault in SUDDEN and size > 2) + ["then"] * 5 * (fault in OF_THE_NETWORK)
    second = draw.choice(seconds) if seed // len(FAULTS) % 2 else None
    # Pacemaker ends with the Motet that these two restart.
    pacemaker = fault == "failed-stop" or (draw.random() < 0.5 and fault not in ("key", "file"))
    if pacemaker and fate == "returns":
        fate = "fenced"
    # A transport that may measure its paths gets by with shorter packets.
    totem = "knet_mtu: 1400" if fault == "long-packets" else ""
    with Cluster(size, transport, namespaces=True, start=False, token=TOKEN, token_coefficient=0, totem=totem) as cluster:
        scene = Scene(cluster, draw, TIMEOUT, pacemaker)
        if scene.is_out():
            return
        done, victims = strike(scene, fault, second)
        if not scene.wait(10 * TIMEOUT, lambda: scene.is_out() or len(scene.off) == size):
            return scene.repair()
        scene.wait(draw.uniform(1, 3) + TIMEOUT * (1 if pacemaker or len(victims) > 1 else 0))
        if fate == "gone" or (fate == "fenced" and not pacemaker):
            scene.switch_off(scene.struck)
            scene.wait(TIMEOUT * 1.5)
        scene.repair()
        off_at_ms, off_ms, fenced = time.time() * 1000, draw.choice((0, 600_000)) if scene.off else 0, bool(scene.off)
        living = scene.others if fate == "gone" else cluster.nodes
        for _ in range(2 if pacemaker else 1):  # it may fence a node that is back
            for node in living:
                scene.start(node)
            scene.wait(TIMEOUT if pacemaker else 0)
            if scene.off.intersection(living):
                fenced = True
                time.sleep(TIMEOUT * 1.5)
        for node in living:
            scene.start(node)
        cluster.wait_members(len(living), [node.number for node in living], 90)
        if flooded := not pacemaker and draw.random() < 0.25:
            scene.flood(draw.choice(living))
        time.sleep(1)
        (folder / "over-the-ring").write_text(living[0].ctl("--json", "why").stdout)
        for node in living:
            events = keep_report(node, folder)
            if not pacemaker and "out-of-memory" not in done:
                events.write_text(json.dumps(with_other_clock(json.loads(events.read_text()), draw, off_at_ms, off_ms)))
        words = [f"seed {seed}", done, f"{size} nodes", transport, fate] + ["under Pacemaker"] * pacemaker + ["flooded"] * flooded
        truth = {"case": ", ".join(words), "victims": victims, "fenced": fenced, "gone": scene.victim.number if fate == "gone" else 0}
        (folder / "truth").write_text(json.dumps(truth))


def why(program, folder, *words):
    command = [program, "--runtime-dir", folder, "why", *words]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout


def causes_of(faults):
    return {FAULTS[name][1] if name in FAULTS else name for name in faults}


def can_tell(truth, node, fault):
    """Whether anything that the report holds tells this fault from all others."""
    if fault == "failed-stop":
        return True
    tells = FAULTS[fault][2] if fault in FAULTS else ALWAYS
    return node != truth["gone"] and (tells == ALWAYS or fault in TELLING or (tells == UNLESS_FENCED and not truth["fenced"]))


def judge(program, folder):
    """Whether the first screen tells the cause of each victim, whether it could, and whether there was one fault."""
    truth = json.loads((folder / "truth").read_text())
    case, victims = truth["case"], {int(node): faults for node, faults in truth["victims"].items()}
    said = [(one["nodes"], one["causes"]) for one in json.loads(why(program, folder, "--json", folder))["incidents"]]
    every = {cause for faults in victims.values() for cause in causes_of(faults)}
    # Where a key or file was changed, Motet was also stopped. A node that is back before its fencing is lost a second time by that.
    also_true = {"orderly-stop"} if any(cause.endswith("-differs") for cause in every) else set()
    while len(said) > 1 and set(said[0][1]) == also_true:
        del said[0]
    lines = why(program, folder, *["--verbose"] * (every == {"orderly-stop"}), folder).splitlines()
    checks.that(f"{case}: it fits the terminal", max(map(len, lines)) <= SCREEN_COLUMNS, max(lines, key=len))
    screen, told = " ".join(" ".join(lines[:SCREEN_LINES]).split()), True
    for node, faults in victims.items():
        # A witness may choose the victim, and nobody has missed a node that went down for good together with all others.
        unknown = "2 nodes" in case or ("power-of-all" in case and node == truth["gone"])
        named = next((set(causes) for nodes, causes in said if node in nodes or unknown), set())
        true = causes_of(faults) | (also_true if node == truth["gone"] else set())
        checks.that(f"{case}: the cause of node {node} is among those named", true & named, said)
        told &= any(re.search(f"Cause {cause}:", screen) for cause in causes_of(faults)) or any(
            TELLING[fault] in screen for fault in faults if fault in TELLING
        )
    later = every | ({"machine-down"} if truth["fenced"] else set()) | ({"engine-killed"} if "Pacemaker" in case else set())
    checks.that(f"{case}: no later incident has a false cause", all(later & set(causes) for _, causes in said[1:]), said)
    for file in sorted(folder.glob("*/events.json")):
        alone = [set(one["causes"]) for one in json.loads(why(program, folder, "--json", file))["incidents"]]
        checks.that(f"{case}: {file.parent.name} alone does not exclude it", alone and (every | also_true) & alone[0], alone)
    asked = [set(one["causes"]) for one in json.loads((folder / "over-the-ring").read_text())["incidents"]]
    checks.that(f"{case}: nor does the answer without ssh", asked and (every | also_true) & asked[0], asked)
    could = all(any(can_tell(truth, node, fault) for fault in faults) for node, faults in victims.items())
    shown = [(nodes, causes if len(causes) <= 4 else "not known") for nodes, causes in said]
    print(f"# {case}: {'told' if told else 'NOT TOLD' if could else 'nothing tells'}: {shown}", flush=True)
    return told, could, not re.search(", then | beside | alone", case)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    usual = verdict.seed(8), int(os.environ.get("SEEDS") or (1 if os.environ.get("SEED") else 3))
    parser.add_argument("--seeds", type=int, nargs=2, default=usual, metavar=("FIRST", "COUNT"), help=f"{2 * len(FAULTS)} have all faults")
    parser.add_argument("--jobs", type=int, default=3)
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="for the events; seeds that are there already are only judged")
    parser.add_argument("--motetctl", default=binary("motetctl"), metavar="PROGRAM", help="whose answers are judged")
    parser.add_argument("--play", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    need_namespaces()
    need_pacemaker()
    if not shutil.which("nft") or not all(map(os.path.exists, ("/dev/loop-control", JOURNALD))):
        skip("nft, loop devices or journald are missing")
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
                verdicts.append(judge(options.motetctl, folder))
            else:
                print(f"# seed {seed}, {list(FAULTS)[seed % len(FAULTS)]}: no incident", flush=True)
    told, could = sum(told for told, _, _ in verdicts), [told for told, could, _ in verdicts if could]
    single = [told for told, could, single in verdicts if could and single]
    print(f"note - seeds from {options.seeds[0]}: the first screen tells {told} of {len(verdicts)} incidents", end="")
    print(f", and {sum(could)} of the {len(could)} that the report can tell; of single faults {sum(single)} of {len(single)}")
    checks.that("95 % of the single faults are told, or all but one", single.count(False) <= max(1, len(single) // 20), single)
    checks.that("90 % of those are told, or all but one", any(could) and could.count(False) <= max(1, len(could) // 10), could)
    checks.end()


main()
