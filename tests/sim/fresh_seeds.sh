#!/bin/sh
# fresh_seeds.sh NUMBER: 20,000 seeds over all kinds of draw, 10,000 more over knet, and 1,000 of the fabric. No other NUMBER below ten million
# gives any of them.
set -eu
sim=${MOTET_BUILD:-.}/tests/sim first=$(($1 * 10000)) status=0
echo "note - the seeds begin at $first, and so far behind the first seed of each kind of draw"
"$sim/sim" --seeds "$first" 10000 --jobs "$(nproc)" || status=1
for kind in 200000000000 300000000000 400000000000 500000000000 1000000000000; do
    "$sim/sim" --seeds $((kind + first)) 2000 --jobs "$(nproc)" || status=1
done
"$sim/sim" --seeds $((100000000000 + first)) 10000 --jobs "$(nproc)" || status=1
"$sim/fabric/fabric" --seeds "$first" 1000 || status=1
exit $status
