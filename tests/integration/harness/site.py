"""Machines for the commands that change a cluster: each has a network, files and a Motet of its own. `ssh` and `systemctl` are
stand-ins that lead there; tests/machines has the same with the real ones."""

from __future__ import annotations

import functools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from .build import BUILD, LIBRARIES, binary, need_namespaces
from .cluster import Record
from .verdict import wait_for

INSIDE = "MOTET_SITE"

ON = """#!/bin/sh
n=$1; shift
export MACHINE=$n MOTET_CONFIG=$SITE/$n/etc/$FILE MOTET_RUNTIME_DIR=$SITE/$n/run MOTET_STATE_DIR=$SITE/$n/state
[ ! -d $SITE/etc ] || set -- unshare --mount sh -c 'mount --bind $SITE/$MACHINE/etc $SITE/etc && exec "$@"' - "$@"
exec nsenter --net=/run/netns/m$n "$@"
"""
# With $SITE/kill-at the command that calls it is killed at the so-manieth call that changes something, before or just behind it.
SSH = """#!/bin/sh
while [ "$1" != -- ]; do shift; done
n=${2##*.}
[ -d $SITE/$n ] && [ ! -e $SITE/$n/off ] || { echo "ssh: connect to host $2 port 22: No route to host" >&2; exit 255; }
[ -e $SITE/kill-at ] || exec on $n sh -c "$3"
moment() {
    case $request in *'"do":"write"'* | *'"do":"join"'* | *'"do":"stop-units"'* | *'"do":"retire"'*) ;; *) return ;; esac
    echo >>$SITE/moments
    [ $(wc -l <$SITE/moments) -lt $(cat $SITE/kill-at) ] || { kill -9 $PPID; exit 255; }
}
while IFS= read -r request; do moment; printf '%s\\n' "$request"; moment; done | on $n sh -c "$3"
"""
SYSTEMCTL = """#!/bin/sh
home=$SITE/$MACHINE
if [ "$*" = "restart motet-witness" ]; then
    [ ! -e $home/witness.pid ] || { kill $(cat $home/witness.pid); sleep 0.2; }
    setsid motet-witness </dev/null >>$home/log 2>&1 &
    echo $! >$home/witness.pid
fi
[ "${2:-motet}" = motet ] || exit 0
case $1 in stop | restart)
    if [ -e $home/pid ]; then
        kill $(cat $home/pid)
        for i in $(seq 400); do grep -qs '^State:.[^Z]' /proc/$(cat $home/pid)/status || break; sleep 0.05; done
        rm $home/pid
    fi
esac
if [ $1 = restart ] || [ $1 = start ]; then
    (set -C; : >$home/pid) 2>/dev/null || exit 0
    setsid motet --foreground --config $MOTET_CONFIG --runtime-dir $home/run --state-dir $home/state </dev/null >>$home/log 2>&1 &
    echo $! >$home/pid
    for i in $(seq 400); do motetctl quorum >/dev/null 2>&1 && break; sleep 0.05; done
fi
"""


class Site:
    """Machines 1 to `count` with the addresses 10.9.0.N. The test goes on in namespaces of its own, and all ends with it."""

    def __init__(self, count: int, file: str = "motet.yaml") -> None:
        need_namespaces()
        if INSIDE not in os.environ:
            os.environ[INSIDE] = "1"
            # A shell is the first process there, as it collects those that have lost their parent.
            enter = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit $?', "-"]
            os.execvp("unshare", [*enter, sys.executable, *sys.argv])
        self.dir, self.count = Path(tempfile.mkdtemp(prefix="motet-site-")), count
        self.wiped_logs: dict[int, str] = {}
        self.dir.chmod(0o755)
        programs = self.dir / "bin"
        programs.mkdir()
        built = ("motet", "motetctl", "corosync-cfgtool", "corosync-blackbox")
        wrappers = {name: f'#!/bin/sh\nexec {binary(name)} "$@"\n' for name in built}
        wrappers["motet-witness"] = f'#!/bin/sh\nexec {binary("motet-witness")} --directory $SITE/$MACHINE/witness "$@"\n'
        for name, text in {"on": ON, "ssh": SSH, "systemctl": SYSTEMCTL, "journalctl": "#!/bin/sh\n", **wrappers}.items():
            (programs / name).write_text(text)
            (programs / name).chmod(0o755)
        self.env = dict(os.environ, SITE=str(self.dir), FILE=file, MOTET_LIBEXECDIR=BUILD, LD_LIBRARY_PATH=LIBRARIES, TMPDIR=str(self.dir))
        self.env["PATH"] = f"{programs}:{os.environ['PATH']}"
        script = "mkdir -p /run/netns; mount -t tmpfs none /run/netns; ip link add br0 up type bridge\n"
        # The commands put a machine's CIB aside.
        script += "for d in /var/lib/pacemaker /etc/pacemaker /etc/corosync/qdevice; do [ ! -d $d ] || mount -t tmpfs none $d; done\n"
        for n in range(1, count + 1):
            script += f"ip netns add m{n}; ip link add h{n} master br0 up type veth peer name eth0 netns m{n}\n"
            script += f"ip -n m{n} address add 10.9.0.{n}/24 dev eth0; ip -n m{n} link set eth0 up; ip -n m{n} link set lo up\n"
            for folder in ("etc", "state"):
                (self.dir / str(n) / folder).mkdir(parents=True)
        subprocess.run(["sh", "-ec", script], check=True)

    def __enter__(self) -> Site:
        self.record = Record([functools.partial(self._all_logs, n) for n in range(1, self.count + 1)])
        return self

    def __exit__(self, _kind: object = None, error: BaseException | None = None, _where: object = None) -> None:
        self.record.close(error)
        self.wipe()
        shutil.rmtree(self.dir, ignore_errors=True)

    def _all_logs(self, n: int) -> str:
        return self.wiped_logs.get(n, "") + self.log(n)

    def log(self, n: int) -> str:
        file = self.dir / str(n) / "log"
        return file.read_text(errors="replace") if file.exists() else ""

    def run(self, n: int, *words: object) -> subprocess.CompletedProcess[str]:
        """A command on a machine."""
        command = ["on", str(n), *map(str, words)]
        return subprocess.run(command, env=self.env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)

    def ctl(self, n: int, *words: object) -> subprocess.CompletedProcess[str]:
        return self.run(n, "motetctl", *words)

    def report(self, n: int, *words: object) -> dict[str, Any]:
        """What motetctl --json prints."""
        found: dict[str, Any] = json.loads(self.ctl(n, "--json", *words).stdout or "{}")
        return found

    def file(self, n: int) -> Path:
        return self.dir / str(n) / "etc" / self.env["FILE"]

    def key(self, n: int) -> Path:
        return self.dir / str(n) / "etc" / "authkey"

    def key_of_each(self) -> Path:
        """One path at which, from now on, each machine has its own key."""
        (self.dir / "etc").mkdir(exist_ok=True)
        return self.dir / "etc" / "authkey"

    def edit(self, n: int, old: str, new: str) -> None:
        text = self.file(n).read_text()
        assert old in text, text
        self.file(n).write_text(text.replace(old, new))

    def off(self, n: int) -> None:
        """Motet stops, and ssh does not get there."""
        self.run(n, "systemctl", "stop")
        (self.dir / str(n) / "off").touch()

    def on(self, n: int, start: bool = True) -> None:
        (self.dir / str(n) / "off").unlink(missing_ok=True)
        if start:
            self.run(n, "systemctl", "restart")

    def cable(self, n: int, plugged: bool) -> None:
        subprocess.run(["ip", "link", "set", f"h{n}", "up" if plugged else "down"], check=True)

    def wipe(self, *machines: int) -> None:
        """These machines, or all, are new again."""
        for n in machines or range(1, self.count + 1):
            home = self.dir / str(n)
            if (home / "pid").exists():
                os.killpg(int((home / "pid").read_text()), signal.SIGTERM)
            self.run(n, "systemctl", "stop")
            self.wiped_logs[n] = self._all_logs(n)
            shutil.rmtree(home)
            for folder in ("etc", "state"):
                (home / folder).mkdir(parents=True)

    def ring(self, n: int) -> list[int]:
        return [member["id"] for member in self.report(n, "members").get("members", []) if member["state"] == "joined"]

    def wait_ring(self, n: int, size: int) -> None:
        wait_for(f"a ring of {size} on machine {n}", lambda: len(self.ring(n)) == size, 60)

    def troubles(self, n: int) -> str:
        return "\n".join(self.report(n, "health")["health"]["troubles"])

    def losses(self, n: int) -> list[str]:
        """Each time that this machine has lost quorum."""
        return [event["text"] for event in self.report(n, "events")["events"] if event.get("quorate") is False]

    def alike(self, *machines: int) -> bool:
        """They have one file and one key, on disk and in force."""
        in_force = [self.report(n, "status").get("supervisor", {}) for n in machines]
        found = {(self.file(n).read_text(), self.key(n).read_bytes()) for n in machines}
        return len(found) == 1 and len({(one.get("config_version"), one.get("key_fingerprint")) for one in in_force}) == 1
