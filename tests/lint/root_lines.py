#!/usr/bin/env python3
"""Counts the lines of our own that the root process is made of, and fails beyond the bound.

Run from the top of the tree. It follows the includes from supervisor/main.cpp; a header brings the sources that define what it
declares: the one of its name, and those that have it as their first include and no header of their own.
"""
import re
import sys
from pathlib import Path

BOUND = 12163
FOREIGN = re.compile(r"#include <(qb/|libxml/|nlohmann/|yaml-cpp/|thread>)")


def includes(path: Path) -> list[Path]:
    """Headers of the tree."""
    return [Path(name) for name in re.findall(r'^#include "([^"]+)"', path.read_text(), re.M) if Path(name).exists()]


def sources(header: Path) -> list[Path]:
    """Programs of their own are not among them."""
    found = [path for path in header.parent.glob("*.cpp") if not path.stem.endswith("main")]
    alone = [path for path in found if not path.with_suffix(".h").exists()]
    if header.parts[0] == "supervisor":
        return [path for path in found if path.stem == header.stem] + alone
    return [path for path in found if path.stem == header.stem or (path in alone and includes(path)[:1] == [header])]


def main() -> int:
    """With -v, each file."""
    seen: set[Path] = set()
    todo = [Path("supervisor/main.cpp")]
    while todo:
        path = todo.pop()
        if path not in seen:
            seen.add(path)
            todo += includes(path) + (sources(path) if path.suffix == ".h" else [])
    lines = {path: len(path.read_text().splitlines()) for path in sorted(seen)}
    if "-v" in sys.argv:
        print(*(f"{count:6} {path}" for path, count in lines.items()), sep="\n")
    foreign = [f"{path} includes <{found[1]}" for path in lines if (found := FOREIGN.search(path.read_text()))]
    print(*foreign, f"the root process has {sum(lines.values())} lines of at most {BOUND}", sep="\n")
    return int(sum(lines.values()) > BOUND or bool(foreign))


if __name__ == "__main__":
    sys.exit(main())
