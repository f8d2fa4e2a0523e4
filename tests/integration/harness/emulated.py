"""One machine of tests/kernels/vms that runs programs of the build tree."""

from __future__ import annotations

import glob
import os
import platform
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Sequence

from .build import LIBRARIES, TOP, skip

VMS = os.path.join(TOP, "tests/kernels/vms")
KERNEL_OPTIONS = "oops=panic audit=0 apparmor=0 init_on_alloc=1 rcupdate.rcu_expedited=1 sysctl.kernel.randomize_va_space=2"
GUEST = "guest"


class EmulatedMachine:
    """The virtual machine with everything of the build tree that it needs. execute() may be called once."""

    name: str
    needs: tuple[str, ...]  # Debian's packages, besides the programs' libraries

    def __init__(self, keep: str | None = None) -> None:
        if os.uname().machine != "x86_64" or os.geteuid() != 0 or not all(map(shutil.which, ("qemu-system-x86_64", "mmdebstrap"))):
            skip("the virtual machine needs root on x86-64, and the packages that tools/prepare installs for check-rdma")
        self.keep = keep
        self.system = os.path.join(os.environ.get("VMS_DIR", "/var/tmp"), self.name)  # it is made once

    def __enter__(self) -> EmulatedMachine:
        self.work = tempfile.mkdtemp(prefix=f"{self.name}-")
        self.out = self.keep or os.path.join(self.work, "out")
        os.makedirs(self.out, exist_ok=True)
        self.payload = os.path.join(self.work, "payload")
        self.stage(self.payload)
        self.env = dict(os.environ, VMS=os.path.basename(self.work), VMS_DIR=self.work, APPEND=KERNEL_OPTIONS)
        self.env.update(PROCESSORS="2", X86_MODEL="max", MEMORY="1500", CLOCK="host")
        for number in (signal.SIGTERM, signal.SIGHUP):  # the machine would not end with this process
            signal.signal(number, lambda which, _: sys.exit(128 + which))
        return self

    def __exit__(self, *_: object) -> None:
        self.vms("down", "--all")
        shutil.rmtree(self.work, ignore_errors=True)

    @staticmethod
    def stage(where: str) -> None:
        """Fills the folder that the machine gets as /payload."""
        raise NotImplementedError

    def vms(self, *words: object) -> tuple[int, str]:
        """Its status and output. Each of its commands has a time limit of its own."""
        command = [*(["flock", f"{self.system}.lock"] if words[0] == "make" else []), VMS, *map(str, words)]
        done = subprocess.run(command, env=self.env, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
        return done.returncode, done.stdout

    def packages(self) -> list[str]:
        """Those from which the programs get their libraries here."""
        files = glob.glob(f"{self.payload}/**", recursive=True)
        loaded = subprocess.run(["ldd", *files], capture_output=True, text=True).stdout
        names = set(re.findall(r"(\S+) => /", loaded)) - set(os.listdir(LIBRARIES))
        owners = subprocess.run(["dpkg-query", "-S", *(f"*/x86_64-linux-gnu/{name}" for name in names)], capture_output=True, text=True)
        return sorted(set(re.findall(r"^(\S+):amd64:", owners.stdout, re.M)))

    def execute(self, command: Sequence[object], limit: int) -> tuple[int, str]:
        """Boots the machine, and returns the status and output of a command there."""
        suite = platform.freedesktop_os_release().get("VERSION_CODENAME", "stable")
        status, said = self.vms("make", suite, self.system, *self.needs, *self.packages())
        if status != 0:
            skip(f"the virtual machine cannot be prepared: {said.strip()}")
        self.env["TIMEOUT"] = str(limit + 300)
        for step in (("up", GUEST, "--from", self.system), ("copy", self.payload, f"{GUEST}:/"), ("run", GUEST, *command)):
            status, said = self.vms(*step)
            if status != 0:
                console = os.path.join(self.work, self.env["VMS"], GUEST, "console")
                said += subprocess.run(["tail", "-n30", console], capture_output=True, errors="replace").stdout
                break
        return status, said
