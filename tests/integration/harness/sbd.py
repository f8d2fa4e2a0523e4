"""A node with Pacemaker and diskless sbd that cannot harm this machine, and whose watchdog is the test."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import socket
import threading
import time
from typing import Callable

from .cluster import Cluster
from .pacemaker import Pacemaker

WATCHDOG_SECONDS = 5
CAP_SYS_BOOT = 22

# Even in its test mode sbd switches the machine's SysRq keys on, and a Pacemaker that finds no sbd reboots by itself. So the node
# gets a /dev with harmless devices only, and both files of SysRq are covered.
DISARM = """
mkdir /run/dev
mount -t tmpfs -o mode=755 tmpfs /run/dev
for d in null zero random urandom; do touch /run/dev/$d; mount --bind /dev/$d /run/dev/$d; done
mkdir /run/dev/shm
mount --bind /dev/shm /run/dev/shm
ln -s /proc/self/fd /run/dev/fd
mount --rbind /run/dev /dev
for f in /proc/sysrq-trigger /proc/sys/kernel/sysrq; do [ ! -e $f ] || mount --bind /dev/null $f; done
"""
INSPECT = """
for f in /dev/watchdog*; do [ ! -e $f ] || echo $f; done
for f in /proc/sysrq-trigger /proc/sys/kernel/sysrq; do [ ! -e $f ] || [ $f -ef /dev/null ] || echo $f; done
cat /proc/self/status >/run/status
"""
SETTINGS = {
    "SBD_DEVICE": "",
    "SBD_WATCHDOG_DEV": "/dev/null",  # sbd's word for "open none"
    "SBD_WATCHDOG_TIMEOUT": str(WATCHDOG_SECONDS),
    "SBD_PACEMAKER": "yes",
    "SBD_SYNC_RESOURCE_STARTUP": "yes",
    "SBD_DELAY_START": "no",
    "SBD_MOVE_TO_ROOT_CGROUP": "no",
    "PCMK_logfacility": "none",
}
HARMLESS = ("/usr/bin/env", *(f"{k}={v}" for k, v in SETTINGS.items()), "setpriv", "--bounding-set=-sys_boot", "--inh-caps=-sys_boot")
# -Z exactly twice: only then sbd says what it would do. Once means a crash dump, three times a late reboot.
SBD = ("sbd", "-Z", "-Z", "-R", "-v", "-p", "/run/sbd.pid", "watch")
WANTS_RESET = re.compile("Would have fenced|instead of panicking")


def now() -> float:
    """The clock of /proc/uptime, which a shell script on any node can read too."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class SbdNode(Pacemaker):
    """`note` is given every line that sbd logs."""

    def __init__(self, cluster: Cluster, number: int, note: Callable[[str, str], None]) -> None:
        super().__init__(cluster, number)
        self.note = note
        self.armed = False  # sbd has seen a healthy cluster; before that it feeds the watchdog whatever happens
        self.reset_at: float | None = None
        self.sbd: int | None = None
        self.first = os.pidfd_open(self.cluster.node(self.number).init())
        self.syslog = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.closing = threading.Event()
        self.watchdog = threading.Thread(target=self._watch, daemon=True)
        self.logs = cluster.file(f"pacemaker-{self.name}")  # outside the node, to outlast a reset
        self.read_up_to = 0

    def prepare(self) -> None:
        super().prepare()
        os.mkdir(self.logs)
        self.must("sh", "-ec", f'{DISARM}\nchown hacluster:haclient "$0"; mount --bind "$0" /var/log/pacemaker', self.logs)
        dangers = self.must(*HARMLESS, "sh", "-ec", INSPECT).split()
        with open(self.path("/run/status")) as f:
            dangers += [line for line in f if line.startswith("Cap") and int(line.split()[1], 16) >> CAP_SYS_BOOT & 1]
        if dangers:
            raise RuntimeError(f"{self.name} could reset this machine, so nothing is started on it: {dangers}")
        self.syslog.bind(self.path("/dev/log"))
        self.syslog.settimeout(0.5)
        self.watchdog.start()

    def path(self, name: str) -> str:
        """A file of the node, from outside."""
        return f"/proc/{self.cluster.node(self.number).init()}/root{name}"

    def start_both(self) -> None:
        self.must(*HARMLESS, *SBD)
        self.sbd = next(pid for pid, name in self.processes().items() if name.startswith("sbd: inquisitor"))
        self.start(*HARMLESS)

    def new_log_lines(self) -> list[str]:
        """What Pacemaker has logged since the last call."""
        with contextlib.suppress(FileNotFoundError), open(os.path.join(self.logs, "pacemaker.log"), "rb") as f:
            f.seek(self.read_up_to)
            whole, newline, _ = f.read().rpartition(b"\n")
            self.read_up_to += len(whole + newline)
            return whole.decode(errors="replace").splitlines()
        return []

    def _watch(self) -> None:
        sbd_seen = now()
        end = sbd_seen + self.cluster.network.lifetime
        while now() < end and not self.closing.is_set():
            line = ""
            with contextlib.suppress(socket.timeout):
                line = self.syslog.recv(4096).decode(errors="replace")
            if said := re.search(r" sbd\[\d+\]: (.*)", line):
                self.note(self.name, "sbd: " + " ".join(said[1].split()))
                self.armed |= "Active cluster detected" in line
            if self.sbd is None or os.path.exists(f"/proc/{self.sbd}"):
                sbd_seen = now()
            # Pacemaker asks for a reset by killing sbd, after which nobody feeds the watchdog.
            if WANTS_RESET.search(line) or now() - sbd_seen > WATCHDOG_SECONDS:
                self.reset()
                return

    def reset(self) -> None:
        """The network card goes with the processes: a machine in reset does not even send ICMP errors."""
        self.reset_at = now()
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(self.first, signal.SIGKILL)
        self.note(self.name, "RESET")

    def close(self) -> None:
        self.closing.set()
        if self.watchdog.is_alive():
            self.watchdog.join(5)
        self.syslog.close()
        os.close(self.first)
