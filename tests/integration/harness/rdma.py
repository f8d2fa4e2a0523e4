"""The emulated machine in which tests/rdma runs."""

from __future__ import annotations

import glob
import os
import shutil
from collections.abc import Sequence

from .build import BUILD, LIBRARIES, TOP, binary
from .emulated import GUEST, EmulatedMachine

HERE = os.path.join(TOP, "tests/rdma")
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


class Machine(EmulatedMachine):
    name, needs = "motet-rdma", ("ibverbs-providers", "librdmacm1")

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

    def run(self, command: Sequence[str], limit: int, mtu: int = 1500) -> tuple[int, str]:
        """Status and output of a command in the machine; what it puts into /out is in self.out."""
        status, said = self.execute(("sh", "-c", IN_GUEST, "-", mtu, limit, *command), limit)
        return status, said + self.vms("copy", f"{GUEST}:/out/.", self.out)[1]
