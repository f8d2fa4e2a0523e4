#!/bin/sh
# The demonstration itself, as anybody runs it.
here=$(cd "$(dirname "$0")" && pwd)
if told=$(python3 "$here/../../../etc/examples/kvstore/demo.py" --build-dir "${MOTET_BUILD:-.}"); then
	echo "ok - three stores are equal after a crash and a partition in mid-stream"
else
	echo "not ok - the demonstration failed: $told"
	exit 1
fi
if echo "$told" | awk 'NR > 22 || length > 80 || (/minority/ && !/Node 3/) { exit 1 }'; then
	echo "ok - it fits one screen, and calls only the node that is cut off a minority"
else
	echo "not ok - it is too long, or names a wrong minority: $told"
	exit 1
fi
