"""What /proc says of processes."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Iterable, Sequence
from typing import NamedTuple


def children(pid: int) -> list[int]:
    found: list[int] = []
    with contextlib.suppress(OSError):
        for task in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/task/{task}/children") as file:
                found += map(int, file.read().split())
    return found


def tree(pid: int) -> list[int]:
    """The process and its descendants, each before its children."""
    return [pid] + [below for child in children(pid) for below in tree(child)]


def signal_all(pids: Iterable[int], number: int) -> None:
    """Those that have ended are passed over."""
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, number)


def _stat(pid: int) -> list[str]:
    """The fields after the name; none if the process is gone."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", errors="replace") as file:
        return file.read().rpartition(")")[2].split()
    return []


def alive(pid: int) -> bool:
    """Whether the process exists and is no zombie."""
    return _stat(pid)[:1] not in ([], ["Z"])


def is_stopped(pid: int) -> bool:
    return _stat(pid)[:1] == ["T"]


def waits_for_disk(pid: int) -> bool:
    return _stat(pid)[:1] == ["D"]


def parent_of(pid: int) -> int:
    """0 if the process is gone."""
    return int(fields[1]) if (fields := _stat(pid)) else 0


def processor_seconds(pid: int) -> float:
    """What the process has used so far, without its children."""
    return sum(map(int, _stat(pid)[11:13])) / os.sysconf("SC_CLK_TCK")


def name_of(pid: int) -> str:
    """The first 15 letters of the program's name; empty if the process is gone."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/comm", errors="replace") as file:
        return file.read().strip()
    return ""


def rss_kib(pid: int) -> int:
    """Resident memory; 0 if the process is gone."""
    with contextlib.suppress(OSError), open(f"/proc/{pid}/status") as file:
        for line in file:
            if line.startswith("VmRSS:"):
                return int(line.split()[1])
    return 0


class Mapping(NamedTuple):
    """Sizes are in bytes."""

    begin: int
    size: int
    rights: str
    name: str
    resident: int
    locked: bool


def mappings(pid: int) -> list[Mapping]:
    """Those of a confined process need root."""
    with open(f"/proc/{pid}/smaps") as file:
        found = re.findall(r"^(\w+)-(\w+) (\S+) \S+ \S+ \d+ *(.*?)$.*?^Rss: +(\d+).*?^VmFlags:(.*?)$", file.read(), re.M | re.S)
    return [
        Mapping(int(begin, 16), int(end, 16) - int(begin, 16), rights, name, int(kib) * 1024, "lo" in flags.split())
        for begin, end, rights, name, kib, flags in found
    ]


def fd_count(pid: int) -> int:
    return len(os.listdir(f"/proc/{pid}/fd"))


def places_of(pid: int, pieces: Sequence[bytes]) -> list[tuple[str, int]]:
    """Where the process has any of these in memory of its own: the name of the mapping, and the index of the piece. Needs root."""
    found = set()
    with open(f"/proc/{pid}/maps") as maps, open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for span, rights, *rest in map(str.split, maps):
            begin, end = (int(address, 16) for address in span.split("-"))
            for at in range(begin, end, 1 << 24) if rights == "rw-p" else ():
                with contextlib.suppress(OSError, OverflowError):  # what the kernel keeps for itself
                    part = os.pread(memory.fileno(), min((1 << 24) + max(map(len, pieces)), end - at), at)
                    found |= {(rest[3] if len(rest) > 3 else span, index) for index, piece in enumerate(pieces) if piece in part}
    return sorted(found)
