#!/bin/sh
# Every scenario file: the properties hold, and what its name says does happen. Also with other delays and losses than those
# of its own seed, so that no scenario passes by luck. With MOTET_SIM_SEEDS, as under the sanitizers, further seeds are left out.
seeds="0 101 102 103"
[ -z "${MOTET_SIM_SEEDS:-}" ] || seeds=0
for seed in $seeds; do
    "${MOTET_BUILD:-.}/tests/sim/sim" --scenario "$(dirname "$0")"/scenarios/*.txt --seed $seed || exit
done
