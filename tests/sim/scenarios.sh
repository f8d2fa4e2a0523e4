#!/bin/sh
# Every scenario file: the properties hold, and what its name says does happen. Also with other delays and losses than those
# of its own seed, so that no scenario passes by luck.
for seed in 0 101 102 103; do
    "${MOTET_BUILD:-.}/tests/sim/sim" --scenario "$(dirname "$0")"/scenarios/*.txt --seed $seed || exit
done
