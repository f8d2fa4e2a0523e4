"""The virtual machine with Soft-RoCE in which tests/rdma runs."""

from __future__ import annotations

import os
import shutil
import subprocess
import tempfile
from collections.abc import Sequence

from .build import BUILD, LIBRARIES, TOP, binary, skip

HERE = os.path.join(TOP, "tests/rdma")
MACHINE = os.path.join(HERE, "rdma-vm")
PREPARE_LIMIT = 300  # seconds; 136 MiB are fetched once


class Machine:
    """The virtual machine with everything of the build tree that it needs. run() may be called once."""

    def __init__(self, keep: str | None = None) -> None:
        if os.uname().machine != "x86_64":
            skip("the virtual machine needs x86-64")
        try:
            prepared = subprocess.run([MACHINE, "--prepare"], capture_output=True, text=True, timeout=PREPARE_LIMIT)
        except subprocess.TimeoutExpired:
            skip(f"the packages of the virtual machine did not come within {PREPARE_LIMIT} s")
        if prepared.returncode != 0:
            skip("the virtual machine cannot be prepared: " + (prepared.stderr.strip().splitlines() or ["?"])[-1])
        self.keep = keep

    def __enter__(self) -> Machine:
        self.work = tempfile.mkdtemp(prefix="motet-rdma-")
        self.out = self.keep or os.path.join(self.work, "out")
        os.makedirs(self.out, exist_ok=True)
        self.stage(os.path.join(self.work, "stage"))
        return self

    def __exit__(self, *_: object) -> None:
        shutil.rmtree(self.work, ignore_errors=True)

    @staticmethod
    def stage(where: str) -> None:
        os.makedirs(os.path.join(where, "libexec"))
        for name in ("motet", "motetctl", "ordercheck", "tests/bench/cpgload"):
            shutil.copy(binary(name), where)
        for name in ("guest.sh", "guest_bench.sh"):
            shutil.copy(os.path.join(HERE, name), where)
        os.makedirs(os.path.join(where, "lib"))
        for name in ("libcpg.so.4", "libcorosync_common.so.4", "libconfdb.so.4", "libcmap.so.4", "libmotet-rsm.so.0"):
            shutil.copy(os.path.join(LIBRARIES, name), os.path.join(where, "lib"))
        for name in os.listdir(BUILD):
            path = os.path.join(BUILD, name)
            if name.startswith("motet-") and os.path.isfile(path) and os.access(path, os.X_OK):
                shutil.copy(binary(name), os.path.join(where, "libexec"))

    def run(self, command: Sequence[str], limit: int, mtu: int = 1500) -> tuple[int, str]:
        """Status and output of a command in the machine; what it puts into /out is in self.out."""
        run = subprocess.run([MACHINE, "--dir", os.path.join(self.work, "stage"), "--nodes", "3", "--mtu", str(mtu), "--mem", "1500",
                              "--timeout", str(limit), "--boot-timeout", "300", "--out", self.out, "--", *command],
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=limit + 400)
        return run.returncode, run.stdout
