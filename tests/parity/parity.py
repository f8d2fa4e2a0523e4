#!/usr/bin/env python3
"""The same histories on the distribution's Corosync and on Motet, over udps and over knet (docs/internals/testing.md).

Motet may be worse only by a rule of listed.py. A history with any other difference against it is played again, and the difference counts
if it comes again at the same step. What the clients read and the nodes logged in such a history is kept in tests/parity/logs."""

from __future__ import annotations

import argparse
import collections
import concurrent.futures
import multiprocessing
import os
import pathlib
import shutil
import sys
import time
from dataclasses import dataclass

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "integration"))
from draw import draw
from harness import BUILD, Checks, need_corosync, need_knet, need_namespaces, skip, stalls
from history import History
from play import CLOSED, play
from seen import Run
from verdicts import ALL, LISTED, ONCE, STALLED, UNLISTED, Verdict, confirm, judge

TRANSPORTS = ("udps", "knet")
LOGS = pathlib.Path(BUILD, "tests/parity/logs")


@dataclass
class Result:
    history: History
    runs: dict[str, Run]  # by "corosync" and by Motet's transports
    verdicts: dict[str, list[Verdict]]  # by the latter

    def story(self):
        lines = [str(self.history)]
        for index, step in enumerate(self.history.steps):
            lines.append(f"{index + 1:3}. {step}")
            for engine, run in self.runs.items():
                verdict = f"  => {self.verdicts[engine][index]}" if engine in self.verdicts else ""
                lines.append(f"       {engine:9}{run.scenes[index]}{verdict}")
        return "\n".join(lines)

    def keep(self, name):
        folder = LOGS / name
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        (folder / "story.log").write_text(self.story() + "\n")
        for engine, run in self.runs.items():
            events = [(scene.begin, f"=== {scene.begin:.3f} {step}") for step, scene in zip(self.history.steps, run.scenes)]
            events += [(word.read, repr(word)) for word in run.words]
            (folder / f"{engine}-clients.log").write_text("".join(f"{line}\n" for _, line in sorted(events)))
            for node, log in run.logs.items():
                (folder / f"{engine}-{node}.log").write_text(log)

    def steps_with(self, *words):
        """Pairs of a transport and the index of a step."""
        return [(name, index) for name, verdicts in self.verdicts.items() for index, v in enumerate(verdicts) if v.word in words]


def play_all(players, history, kind, transports):
    plays = {"corosync": players.submit(play, history, "c", "knet")}
    plays.update({transport: players.submit(play, history, kind, transport) for transport in transports})
    runs = {engine: future.result() for engine, future in plays.items()}
    return Result(history, runs, {transport: judge(history, runs["corosync"], runs[transport]) for transport in transports})


def examine(players, history, kind, transports):
    result = play_all(players, history, kind, transports)
    if doubts := result.steps_with(UNLISTED, STALLED):
        beginning = history.only(range(max(index for _, index in doubts) + 1))
        replay = play_all(players, beginning, kind, sorted({transport for transport, _ in doubts}))
        replay.keep(f"{history.seed}-replay")
        for transport in replay.verdicts:
            result.runs[transport].crashes.extend(replay.runs[transport].crashes)
        for transport, index in doubts:
            result.verdicts[transport][index] = confirm(result.verdicts[transport][index], replay.verdicts[transport][index])
    return result


def report(checks, result, whole_story):
    def described(steps):
        return [f"{name}, step {index + 1} ({result.history.steps[index]}): {result.verdicts[name][index]}" for name, index in steps]

    history = result.history
    faults = described(result.steps_with(UNLISTED)) + [line for transport in result.verdicts for line in result.runs[transport].crashes]
    if whole_story or faults or result.steps_with(ONCE, STALLED):
        result.keep(str(history.seed))
    if whole_story:
        print(result.story())
    for line in described(result.steps_with(ONCE, STALLED)):
        print(f"# seed {history.seed}, {line}")
    again = f"again: make check-parity SEED={history.seed}"
    checks.that(str(history), not faults, "".join(f"\n    {line}" for line in [*faults, again]))
    if late := [(name, index) for name, index in result.steps_with(STALLED) if result.verdicts[name][index].repeated]:
        checks.in_time(f"seed {history.seed} is played without a stall", False, described(late))


def summary(results, transports, seconds):
    steps = sum(len(result.history.steps) for result in results)
    print(f"{len(results)} histories of {steps} steps in {seconds:.0f} s. Beside Corosync, Motet's steps were")
    for transport in transports:
        verdicts = [verdict for result in results for verdict in result.verdicts[transport]]
        words = collections.Counter(verdict.word for verdict in verdicts)
        rules = collections.Counter(name for verdict in verdicts if verdict.word == LISTED for name in verdict.details)
        print(f"  over {transport}: {', '.join(f'{words[word]} {word}' for word in ALL)}")
        if rules:
            print(f"    listed: {', '.join(f'{count} {name}' for name, count in rules.most_common())}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", type=int, help="play this history alone, and print it")
    parser.add_argument("--steps", type=int, nargs="+", help="play only the steps with these numbers")
    parser.add_argument("--seeds", type=int, default=40, help="how many histories")
    parser.add_argument("--first", type=int, default=1, help="the seed of the first")
    parser.add_argument("--jobs", type=int, default=6, help="histories at once")
    parser.add_argument("--release", metavar="TREE", help="judge the Motet that is built there")
    parser.add_argument("--transports", nargs="+", choices=[*TRANSPORTS, "both", *CLOSED], default=TRANSPORTS, help="both: knet and udps")
    options = parser.parse_args()
    need_namespaces()
    need_corosync()
    need_knet()
    for program in ("nft", "corosync-qdevice", "corosync-qnetd"):
        if shutil.which(program) is None:
            skip(f"{program} is not installed")
    if options.release:
        os.environ["MOTET_OTHER_BUILD"] = os.path.abspath(options.release)
    alone = options.seed is not None
    histories = [draw(seed) for seed in ([options.seed] if alone else range(options.first, options.first + options.seeds))]
    if options.steps:
        histories = [history.only({number - 1 for number in options.steps}) for history in histories]

    checks, results, begin = Checks(), [], time.monotonic()
    # A process for each play, as the harness keeps one stack of fixtures; spawned, as this one has threads.
    players = concurrent.futures.ProcessPoolExecutor(options.jobs * (1 + len(options.transports)), multiprocessing.get_context("spawn"))
    examiners = concurrent.futures.ThreadPoolExecutor(options.jobs)
    try:
        kind = "o" if options.release else "m"
        futures = {examiners.submit(examine, players, history, kind, options.transports): history for history in histories}
        for future in concurrent.futures.as_completed(futures):
            if error := future.exception():
                checks.that(f"seed {futures[future].seed} can be played", False, repr(error))
            else:
                results.append(future.result())
                report(checks, results[-1], whole_story=alone)
    finally:
        examiners.shutdown(wait=False, cancel_futures=True)
        players.shutdown(cancel_futures=True)
    summary(results, options.transports, time.monotonic() - begin)
    checks.end()


if __name__ == "__main__":
    with stalls.measuring():
        main()
