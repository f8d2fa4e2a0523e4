#!/usr/bin/env python3
"""Every maximum in a service is either a pool of libs/base/pools.h or known not to be one, and the manual shows each pool."""
import re
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
PLACES = ("workers/cpg", "workers/confdb", "workers/quorum", "workers/sam", "libs/ipc", "libs/worker")
NO_POOLS = {
    "of one value, request, reply or line": "Shown Text Name Flat Type Notice Level Beat Reply Pid File Votes Narrow Value "
    "Item Status StatusGroups StatusMembers DumpLines Event Unit Troubles Snapshot",
    "of one connection": "Iterations TokensOwed EmptyRounds",
    "more than there can be connections": "Connections Clients",
    "filled by admins alone": "SubsystemKeys Pending Told Tries Repeats Voters",
    "filled by all nodes of a ring": "Processes GroupMembers Assembling",
    "nobody is refused at it": "Watched Warm Closed Waiting WhileSyncing",
    "a time": "OwnMessage Read Step Hold Pause Orphan Wait OldDecision Delivering Delivery Readers",
}


def amount(expression: str) -> str:
    """As the manual writes it."""
    number, _, unit = expression.partition(" * ")
    return {"0": "no bound"}.get(number, number) + (" MiB" if unit else "")


def main() -> int:
    """A line for each rule."""
    known = {f"k{name}Max" for names in NO_POOLS.values() for name in names.split()}
    files = [path for place in PLACES for path in (TOP / place).rglob("*") if path.suffix in (".h", ".cpp")]
    strays = [
        f"{path.relative_to(TOP)}: {name}"
        for path in files
        if "service" not in path.relative_to(TOP).parts  # of third parties, for admins only
        for name, value in re.findall(r"\b(k\w+Max) = ([^;,]*)", path.read_text())
        if name not in known and not value.startswith("pools::")
    ]
    manual = (TOP / "docs/reference/roles.md").read_text()
    table = re.findall(r'Pool k\w+\{"([^"]+)", ([^,]+), ([^,]+), ([^}]+)\}', (TOP / "libs/base/pools.h").read_text())
    rows = [f"| {name} | {' | '.join(map(amount, numbers))} |" for name, *numbers in table]
    found = {
        "every maximum of a service is in the table of pools, or is known to be no pool": strays,
        "roles.md shows the table": [row for row in rows if row not in manual] if rows else ["no pool found"],
    }
    for rule, faults in found.items():
        print(f"not ok - {rule}: {'; '.join(faults)}" if faults else f"ok - {rule}")
    return int(any(found.values()))


if __name__ == "__main__":
    sys.exit(main())
