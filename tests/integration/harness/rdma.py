"""The machine of tests/kernels/vms in which tests/rdma runs."""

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

from .build import BUILD, LIBRARIES, TOP, binary, skip

HERE = os.path.join(TOP, "tests/rdma")
VMS = os.path.join(TOP, "tests/kernels/vms")
SYSTEM = os.path.join(os.environ.get("VMS_DIR", "/var/tmp"), "motet-rdma")  # it is made once
KERNEL_OPTIONS = "oops=panic audit=0 apparmor=0 init_on_alloc=1 rcupdate.rcu_expedited=1 sysctl.kernel.randomize_va_space=2"
# The arguments are the MTU, the time limit and the command.
IN_GUEST = """
mkdir /out && mount -t tmpfs -o mode=755 out /out && mount -t tmpfs tmp /tmp && cd /payload && PATH=/payload:$PATH && fab up $1 || exit 125
sysctl -q kernel.core_pattern=/out/core.%e.%p net.core.rmem_max=8388608 net.core.wmem_max=8388608
ulimit -n 65536
shift
LC_ALL=C timeout -k 10 "$@" </dev/null
status=$?
dmesg | tee /out/dmesg.txt | grep -E 'BUG:|Oops|WARNING:|general protection|hung task|soft lockup' | head -5
exit $status
"""


class Machine:
    """The virtual machine with everything of the build tree that it needs. run() may be called once."""

    def __init__(self, keep: str | None = None) -> None:
        if os.uname().machine != "x86_64" or os.geteuid() != 0 or not all(map(shutil.which, ("qemu-system-x86_64", "mmdebstrap"))):
            skip("the virtual machine needs root on x86-64, and the packages that tools/prepare installs for check-rdma")
        self.keep = keep

    def __enter__(self) -> Machine:
        self.work = tempfile.mkdtemp(prefix="motet-rdma-")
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
        os.makedirs(os.path.join(where, "libexec"))
        if other := os.environ.get("MOTET_OTHER_BUILD"):
            os.makedirs(os.path.join(where, "other"))
            for path in glob.glob(f"{other}/motet") + glob.glob(f"{other}/motet-*"):
                linked = os.path.join(other, ".libs", os.path.basename(path))  # behind libtool's wrapper
                if os.path.isfile(path) and os.access(path, os.X_OK):
                    shutil.copy(linked if os.path.exists(linked) else path, os.path.join(where, "other"))
        for name in ("motet", "motetctl", "ordercheck", "tests/bench/cpgload"):
            shutil.copy(binary(name), where)
        for name in ("fab", "guest.sh", "guest_bench.sh"):
            shutil.copy(os.path.join(HERE, name), where)
        os.makedirs(os.path.join(where, "lib"))
        for path in glob.glob(f"{LIBRARIES}/*.so.?"):
            shutil.copy(path, os.path.join(where, "lib"))
        for name in os.listdir(BUILD):
            path = os.path.join(BUILD, name)
            if name.startswith("motet-") and os.path.isfile(path) and os.access(path, os.X_OK):
                shutil.copy(binary(name), os.path.join(where, "libexec"))

    def vms(self, *words: object) -> tuple[int, str]:
        """Its status and output. Each of its commands has a time limit of its own."""
        command = [*(["flock", f"{SYSTEM}.lock"] if words[0] == "make" else []), VMS, *map(str, words)]
        done = subprocess.run(command, env=self.env, input="", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
        return done.returncode, done.stdout

    def packages(self) -> list[str]:
        """Those from which the programs get their libraries here."""
        files = glob.glob(f"{self.payload}/**", recursive=True)
        loaded = subprocess.run(["ldd", *files], capture_output=True, text=True).stdout
        names = set(re.findall(r"(\S+) => /", loaded)) - set(os.listdir(LIBRARIES))
        owners = subprocess.run(["dpkg-query", "-S", *(f"*/x86_64-linux-gnu/{name}" for name in names)], capture_output=True, text=True)
        return sorted(set(re.findall(r"^(\S+):amd64:", owners.stdout, re.M)))

    def run(self, command: Sequence[str], limit: int, mtu: int = 1500) -> tuple[int, str]:
        """Status and output of a command in the machine; what it puts into /out is in self.out."""
        suite = platform.freedesktop_os_release().get("VERSION_CODENAME", "stable")
        status, said = self.vms("make", suite, SYSTEM, "ibverbs-providers", "librdmacm1", *self.packages())
        if status != 0:
            skip(f"the virtual machine cannot be prepared: {said.strip()}")
        self.env["TIMEOUT"] = str(limit + 300)
        run = ("run", "fabric", "sh", "-c", IN_GUEST, "-", mtu, limit, *command)
        for step in (("up", "fabric", "--from", SYSTEM), ("copy", self.payload, "fabric:/"), run):
            status, said = self.vms(*step)
            if status != 0:
                console = os.path.join(self.work, self.env["VMS"], "fabric/console")
                said += subprocess.run(["tail", "-n30", console], capture_output=True, errors="replace").stdout
                break
        return status, said + self.vms("copy", "fabric:/out/.", self.out)[1]
