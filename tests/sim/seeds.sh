#!/bin/sh
# A fixed range of seeds for every check; more_seeds.sh goes on from there.
exec "${MOTET_BUILD:-.}/tests/sim/sim" --seeds "${FIRST:-1}" "${SEEDS:-${MOTET_SIM_SEEDS:-200}}" --jobs 1
