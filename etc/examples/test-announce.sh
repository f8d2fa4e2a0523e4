#!/bin/sh
# A test of announce.c through a partition and a crash. Build that program, and run: python3 playground.py sh test-announce.sh
set -eu
speaks() { MOTET_RUNTIME_DIR=$1 timeout 30 ./announce hello >/dev/null 2>&1; }
fail() { echo "FAILED: $1"; exit 1; }

playground cut 3
speaks "$NODE1" || fail "the majority goes on"
speaks "$NODE3" && fail "the minority is silent"

playground mend
playground crash 1
speaks "$NODE3" || fail "a node that is back counts again"
echo passed
