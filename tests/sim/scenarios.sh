#!/bin/sh
# Every scenario file: the properties hold, and what its name says does happen. Also with other delays and losses than those
# of its own seed, so that no scenario passes by luck. The seeds run side by side, since each takes minutes under the sanitizers.
printf '%s\n' 0 101 102 103 | xargs -n 1 -P 4 "${MOTET_BUILD:-.}/tests/sim/sim" --scenario "$(dirname "$0")"/scenarios/*.txt --seed
