#!/bin/sh
# A fixed range of seeds for every check; more_seeds.sh goes on from there.
[ -z "${SEED:-}" ] || FIRST=$SEED SEEDS=${SEEDS:-1}
exec "${MOTET_BUILD:-.}/tests/sim/sim" --seeds "${FIRST:-1}" "${SEEDS:-${MOTET_SIM_SEEDS:-200}}" --jobs 1
