#!/bin/sh
# Runs first: it takes a minute.
# The scenarios of many nodes on few processors.
exec "${MOTET_BUILD:-.}/tests/sim/sim" --scenario "$(dirname "$0")"/large/*.txt
