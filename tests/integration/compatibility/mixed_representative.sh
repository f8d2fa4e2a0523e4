#!/bin/sh
# Runs first: nodes leave and come back four times.
# A Motet node as representative of a ring with two corosync nodes.
exec python3 "$(dirname "$0")/mixed_ring.py" mcc
