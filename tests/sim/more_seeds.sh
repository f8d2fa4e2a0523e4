#!/bin/sh
# Runs first: it takes a minute.
# From the end of seeds.sh to the last seed in which sim_mutants looks for its faults; `make sim SEEDS=150000 FIRST=...` is the long form.
"${MOTET_BUILD:-.}/tests/sim/sim" --seeds 100000000000 200 --jobs 1 || exit
"${MOTET_BUILD:-.}/tests/sim/sim" --seeds 300000000000 200 --jobs 1 || exit
"${MOTET_BUILD:-.}/tests/sim/sim" --seeds 400000000000 200 --jobs 1 || exit
"${MOTET_BUILD:-.}/tests/sim/sim" --seeds 1000000000000 200 --jobs 1 || exit
exec "${MOTET_BUILD:-.}/tests/sim/sim" --seeds 201 800 --jobs 1
