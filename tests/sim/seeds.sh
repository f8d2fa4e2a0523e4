#!/bin/sh
# Runs first: it keeps two processors busy.
# A fixed range of seeds for every check; `make sim SEEDS=150000 FIRST=...` is the long form.
exec "${MOTET_BUILD:-.}/tests/sim/sim" --seeds 1 "${MOTET_SIM_SEEDS:-1000}" --jobs 2
