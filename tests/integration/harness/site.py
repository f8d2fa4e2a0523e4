"""A Cluster in namespaces whose machines begin without a configuration, for the commands that change a cluster. `ssh` and `systemctl`
are stand-ins; tests/machines has the same with the real ones."""

from __future__ import annotations

import json
import os
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from .build import BUILD, binary
from .cluster import Cluster
from .namespaces import SCRIPT, enclose
from .verdict import wait_for

ON = """#!/bin/sh
n=$1; shift
export MACHINE=$n MOTET_CONFIG=$SITE/$n/etc/motet.yaml MOTET_RUNTIME_DIR=$SITE/$n/run MOTET_STATE_DIR=$SITE/$n/state
. $SITE/bin/enter$n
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
    setsid motet-witness </dev/null >>$BENCH_STATE/$CLUSTER/n$MACHINE/log 2>&1 &
    echo $! >$home/witness.pid
fi
[ "${2:-motet}" = motet ] || exit 0
case $1 in stop | restart)
    [ ! -e $home/started ] || { "$CLUSTER_SH" stop $CLUSTER $MACHINE; rm $home/started; }
esac
if [ $1 = restart ] || [ $1 = start ]; then
    (set -C; : >$home/started) 2>/dev/null || exit 0
    "$CLUSTER_SH" start $CLUSTER $MACHINE --config $MOTET_CONFIG --runtime-dir $home/run --state-dir $home/state
    for i in $(seq 400); do motetctl quorum >/dev/null 2>&1 && break; sleep 0.05; done
fi
"""
# The commands put a machine's CIB aside, and must find no file or key that they have not written.
EMPTY = "for d in /var/lib/pacemaker /etc/pacemaker /etc/corosync; do [ ! -d $d ] || mount -t tmpfs none $d; done"


class Site:
    """Machines 1 to `count` with the addresses 10.9.0.N. The test goes on in namespaces of its own, and all ends with it."""

    def __init__(self, count: int) -> None:
        enclose()
        self.cluster = Cluster(count, namespaces=True, start=False, pids="shared", lifetime=4 * 3600)
        self.dir, self.count, self.log = Path(self.cluster.dir), count, self.cluster.log
        self.env = self.cluster.network.env
        self.env.update(BENCH_NET="10.9.0", CLUSTER_SH=SCRIPT, CLUSTER=self.cluster.network.id, MOTET_LIBEXECDIR=BUILD)
        self.env.update(SITE=str(self.dir), TMPDIR=str(self.dir), PATH=f"{self.dir}/bin:{os.environ['PATH']}")
        (self.dir / "bin").mkdir()
        built = ("motet", "motetctl", "corosync-cfgtool", "corosync-blackbox")
        wrappers = {name: f'#!/bin/sh\nexec {binary(name)} "$@"\n' for name in built}
        wrappers["motet-witness"] = f'#!/bin/sh\nexec {binary("motet-witness")} --directory $SITE/$MACHINE/witness "$@"\n'
        self.install({"on": ON, "ssh": SSH, "systemctl": SYSTEMCTL, "journalctl": "#!/bin/sh\n", **wrappers})

    def __enter__(self) -> Site:
        for node in self.cluster.__enter__().nodes:
            self.install({f"enter{node.number}": f'exec {shlex.join(node.entry())} "$@"\n'})
            self.cluster.must(node.number, "sh", "-ec", EMPTY)
        self.wipe()
        return self

    def __exit__(self, *failure: Any) -> None:
        try:
            self.wipe()
        finally:
            self.cluster.__exit__(*failure)

    def install(self, scripts: dict[str, str]) -> None:
        """Makes them commands of every machine."""
        for name, text in scripts.items():
            (self.dir / "bin" / name).write_text(text)
            (self.dir / "bin" / name).chmod(0o755)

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
        return self.dir / str(n) / "etc" / "motet.yaml"

    def key(self, n: int) -> Path:
        return self.dir / str(n) / "etc" / "authkey"

    def key_of_each(self) -> Path:
        """One path at which, until it is wiped, each machine has its own key."""
        shared = Path(tempfile.mkdtemp(dir=self.dir))
        for n in range(1, self.count + 1):
            self.cluster.must(n, "mount", "--bind", self.key(n).parent, shared)
        return shared / "authkey"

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

    def wipe(self, *machines: int) -> None:
        """These machines, or all, are new again. Their logs stay."""
        for n in machines or range(1, self.count + 1):
            home = self.dir / str(n)
            self.run(n, "systemctl", "stop")
            shutil.rmtree(home, ignore_errors=True)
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
