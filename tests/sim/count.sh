#!/bin/sh
# A sample of the count of graphs, without knet and over it; `make check-long TEST=count` plays all of them.
"${MOTET_BUILD:-.}/tests/sim/sim_count" --every 8 || exit
exec "${MOTET_BUILD:-.}/tests/sim/sim_count" --every 16 --knet
