#!/usr/bin/env python3
"""Motet beside corosync (knet, aes256, sha256) on imperfect networks, both with default settings. Run it as root.
Only corosync's real-time class is off; under `nice -n -10` it has the priority of motet-membership.

Light clients on all nodes send 30 messages a second; a message's time lasts until the last member has it.
  p50_ms, p99_ms, max_ms   with nothing else on the ring
  goodput_%                of a flood of 16 KiB messages (node 1, or 1 to 4), as a share of what the line can carry
  beside_ms, elsewhere_ms  median of light messages of another group during the flood, from flooding nodes and from the others
  overflow_%               packets for which the switch had no room during the flood
  missing...               light messages that some member lacked 10 s after the phase; each counts as delivered then
  false_rings, expelled    ring changes although all nodes lived; runs in which a living node was put out
  machine_late_ms          longest wait for a processor; above 500 a run counts as `disturbed`, and for nothing else
Counts are sums over the turns, the rest are medians with their range. In parentheses: how many times better than corosync.
Exit status 1: a run failed, or Motet put out a living node in a cell where corosync did not.
Needs cc, corosync, iproute2, ethtool and nft. MOTET_BUILD names the build tree, in which tests/bench/cpgload is built too.
"""
import argparse
import dataclasses
import fnmatch
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[2] / "integration"))
import measure
from cells import CELLS
from harness import LIBRARIES
from harness.namespaces import enclose
from measure import Figures

Turns = dict[str, list[Figures]]  # by engine
ENGINES = ["corosync", "udps", "knet", "tcp"]
COUNTS = {"missing", "missing_in_flood", "false_rings", "expelled", "failed", "disturbed"}
WITHOUT_RATIO = {"overflow_%", "machine_late_ms"}
DISTURBED_MS = 500


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog="cells: " + " ".join(CELLS),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cells", nargs="*", default=["*"], help="names or patterns, such as 'loss-*'")
    parser.add_argument("--engines", nargs="+", choices=ENGINES, default=ENGINES)
    parser.add_argument("--prefix", help="of an installed Motet, to be measured instead of the build tree")
    parser.add_argument("--beside", metavar="corosync|PREFIX", help="what the last node of Motet's rings runs")
    parser.add_argument("--turns", type=int, default=1)
    parser.add_argument("--jobs", type=int, default=1, help="runs at a time; a flood needs a processor or two")
    parser.add_argument("--seconds", type=float, help="of each phase, instead of the cell's own")
    parser.add_argument("--totem", action="append", default=[], metavar="'KEY: VALUE'", help="a setting for all engines")
    parser.add_argument("--json", type=Path, help="file for the figures of every turn")
    parser.add_argument("--keep", type=Path, help="folder for logs and statistics")
    parser.add_argument("--inside", nargs=4, help=argparse.SUPPRESS)
    return parser.parse_args()


def run_inside(args: argparse.Namespace) -> None:
    enclose()
    name, engine, turn, tools = args.inside
    cell = CELLS[name]
    if args.seconds:
        cell = dataclasses.replace(cell, seconds=args.seconds, flood=cell.flood and args.seconds)
    tempfile.tempdir = "/dev/shm"  # nobody is to wait for a disk
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", tempfile.tempdir], check=True)
    memory = Path(tempfile.tempdir, "work")
    memory.mkdir()
    cluster = measure.machines(cell, engine, args.prefix, args.beside, args.totem)
    try:
        print(json.dumps(measure.run(cell, engine, cluster, Path(tools), memory)), flush=True)
    finally:
        if args.keep:
            shutil.copytree(memory, args.keep / f"{name}.{engine}.{turn}", dirs_exist_ok=True)
    os._exit(0)  # the kernel ends all that was started


def run_outside(args: argparse.Namespace, tools: Path, name: str, engine: str, turn: int) -> Figures:
    limit = ["timeout", "--signal=KILL", str(120 + 2 * (args.seconds or 0))]
    done = subprocess.run([*limit, sys.executable, "-B", *sys.argv, "--inside", name, engine, str(turn), str(tools)],
                          text=True, capture_output=True)
    if done.returncode != 0 or "Traceback" in done.stderr:  # also in the thread of an event
        print(f"{name} with {engine} failed: {(done.stdout + done.stderr)[-800:]}", file=sys.stderr)
        return {"failed": 1}
    figures: Figures = json.loads(done.stdout)
    return {"disturbed": 1} if figures.get("machine_late_ms", 0) > DISTURBED_MS else figures


def summary(turns: Turns, figure: str) -> dict[str, float]:
    found = {engine: [run[figure] for run in runs if figure in run] for engine, runs in turns.items()}
    return {engine: sum(values) if figure in COUNTS else statistics.median(values) for engine, values in found.items() if values}


def rounded(value: float) -> str:
    return f"{value:.0f}" if value >= 10 else f"{value:.1f}"


def entry(figure: str, engine: str, values: dict[str, float], runs: list[Figures]) -> str:
    if engine not in values:
        return ""
    value, theirs = values[engine], values.get("corosync")
    text = rounded(value) if figure not in COUNTS else f"{value:.0f}"
    if figure not in COUNTS and len(each := [run[figure] for run in runs if figure in run]) > 1:
        text += f" [{rounded(min(each))}-{rounded(max(each))}]"
    if engine == "corosync" or figure in COUNTS or figure in WITHOUT_RATIO or not value or not theirs:
        return text
    return f"{text} ({value / theirs if figure == 'goodput_%' else theirs / value:.2f})"


def print_row(cell: str, figure: str, entries: list[str]) -> None:
    print(f"{cell:19}{figure:18}{''.join(f'{text:28}' for text in entries)}".rstrip(), flush=True)


def print_cell(name: str, turns: Turns) -> None:
    for figure in dict.fromkeys(figure for runs in turns.values() for run in runs for figure in run):
        values = summary(turns, figure)
        if any(values.values()) or figure == "goodput_%":
            print_row(name, figure, [entry(figure, engine, values, runs) for engine, runs in turns.items()])


def wrong(turns: Turns) -> bool:
    expelled = summary(turns, "expelled")
    return bool(summary(turns, "failed")) or (any(expelled.values()) and not expelled.get("corosync"))


def main() -> int:
    args = arguments()
    if args.inside:
        run_inside(args)
    for pattern in args.cells:
        if not fnmatch.filter(CELLS, pattern):
            sys.exit(f"no cell is called {pattern}; --help lists them")
    names = dict.fromkeys(name for pattern in args.cells for name in fnmatch.filter(CELLS, pattern))
    results: dict[str, Turns] = {}
    with tempfile.TemporaryDirectory(prefix="wires.") as folder, ThreadPoolExecutor(args.jobs) as pool:
        tools = Path(folder)
        tools.chmod(0o755)
        for program in ("client", "delay"):
            source = Path(__file__).with_name(f"{program}.c")
            places = [f"-I{source.resolve().parents[3]}/libs/client/include", f"-L{LIBRARIES}"]
            subprocess.run(["cc", "-std=c23", "-O2", "-Wall", "-Wextra", *places, "-o", tools / program, source, "-lcpg"], check=True)
        runs = {name: [(engine, pool.submit(run_outside, args, tools, name, engine, turn))
                       for turn in range(args.turns) for engine in args.engines
                       if engine != "tcp" or (CELLS[name].flood and CELLS[name].flooders == 1 and not CELLS[name].event)] for name in names}
        print_row("cell", "figure", args.engines)
        try:
            for name in names:
                results[name] = {engine: [run.result() for whose, run in runs[name] if whose == engine] for engine in args.engines}
                print_cell(name, results[name])
                if args.json:
                    args.json.write_text(json.dumps(results) + "\n")
        finally:
            pool.shutdown(cancel_futures=True)
    return int(any(map(wrong, results.values())))


if __name__ == "__main__":
    sys.exit(main())
