"""A line that loses nothing and lets packets overtake each other, for kernels without netem.

As a program, `jitter.py PORT MS SECONDS` in the namespace of the bridge: for so long, each packet of that port takes up to MS."""

from __future__ import annotations

import fcntl
import heapq
import os
import random
import select
import struct
import subprocess
import sys
import time

TUNSETIFF, TAP_WITHOUT_HEADER = 0x400454CA, 0x1002


def _tap(name: str) -> int:
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITHOUT_HEADER))
    return fd


def _links(*orders: str) -> None:
    subprocess.run(["ip", "-batch", "-"], input="".join(f"link {order}\n" for order in orders), text=True, check=True, timeout=30)


def _relay(port: str, most: float, seconds: float) -> None:
    near, far = _tap("near"), _tap("far")
    _links("add aside up type bridge", "set near master br0 up", "set far master aside up", f"set {port} master aside")
    under_way: list[tuple[float, int, bytes]] = []
    end = time.monotonic() + seconds
    while (now := time.monotonic()) < end:
        while under_way and under_way[0][0] <= now:
            os.write(*heapq.heappop(under_way)[1:])
        for fd in select.select([near, far], [], [], (under_way[0][0] if under_way else end) - now)[0]:
            due = min(time.monotonic() + random.uniform(0, most), end - most)
            heapq.heappush(under_way, (due, far if fd == near else near, os.read(fd, 65536)))
    _links(f"set {port} master br0", "set near nomaster", "del aside")


if __name__ == "__main__":
    _relay(sys.argv[1], float(sys.argv[2]) / 1000, float(sys.argv[3]))
