#!/usr/bin/env python3
"""Storage clusters on emulated machines with Debian's kernel, systemd and the packages. Needs root and a Debian host.

A part is one cluster over one transport. Over knet it begins on Corosync and migrates; over udps it begins on the last release and is
upgraded. Then it is saved, and each fault strikes a fresh copy. Right is: no acknowledged write is lost, no file system is mounted twice
or damaged, and only the faulty node is fenced.
ENGINE=corosync plays the faults on Debian's Corosync.

The part `witness` is a pair that gets one under running sbd, and `device` a pair with corosync-qdevice whose system disks hang.
The part `selinux` has cases of its own, which --faults does not select.
"""

import argparse
import concurrent.futures
import itertools
import os
import platform
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import arbitrated
import enforcing
import witnessed
from clusters import CLUSTERS
from faults import FAULTS, MOTET_ONLY, migration, upgrade
from rack import HERE, SWITCH_SECONDS, Rack, Wrong

sys.path.append(str(HERE.parent / "machines"))
from builds import HOST, last_release

HOME = Path(os.environ.get("VMS_DIR", "/var/tmp")) / "motet-kernels"
PARTS = [f"{cluster}/{transport}" for cluster in CLUSTERS for transport in ("knet", "udps")] + ["selinux", "witness", "device"]
PACKAGES = "corosync pacemaker pacemaker-cli-utils resource-agents fence-agents sbd dlm-controld gfs2-utils lvm2 lvm2-lockd drbd-utils"
PACKAGES += " psmisc e2fsprogs openssh-server corosync-qdevice"
POST_JOIN_SECONDS = 30  # DLM fences nobody so soon after a node has joined


def engine_of(folder):
    found = [*folder.glob("motet_*.deb"), *folder.glob("libmotet-clients_*.deb")]
    if len(found) != 2:
        sys.exit(f"check-kernels: {folder} has not one set of Motet's packages; make deb builds them")
    return found


def libraries_of(folder):
    depends = subprocess.check_output(["dpkg-deb", "-f", engine_of(folder)[0], "Depends"], text=True).split(",")
    return [name for name in (entry.split()[0] for entry in depends) if name.startswith("lib") and "motet" not in name]


def make_systems(options):
    rack = Rack("motet-systems", HOME, ())
    previous = any(part.endswith("udps") for part in options.only) and (options.previous or last_release(HOST))
    libraries = sorted({*libraries_of(options.packages), *(libraries_of(previous) if previous else ())})
    if "selinux" in options.only:
        rack.vms("make", HOST, HOME / "selinux", *enforcing.PACKAGES.split(), *libraries)
    if options.only != ["selinux"]:
        rack.vms("make", HOST, HOME / "knet", *PACKAGES.split(), *libraries)
    if {"witness", "device"} & set(options.only) and options.engine == "motet":
        rack.vms("make", HOME / "knet", HOME / "motet", *engine_of(options.packages))
    if previous:
        rack.vms("make", HOME / "knet", HOME / "udps", *engine_of(previous))
    subprocess.run(["cc", "-O1", "-o", HOME / "writer", HERE / "writer.c"], check=True)


class Part:
    def __init__(self, name, options):
        kind, self.transport = name.split("/")
        self.name, self.options, self.kind = name, options, CLUSTERS[kind]
        label = f"{options.engine}-{kind}-{self.transport}"
        self.rack, self.saved, self.logs = Rack(label, HOME, self.kind.nodes), HOME / "saved" / label, HOME / "logs" / label
        self.results = []

    def set_up(self, cluster):
        self.rack.boot(HOME / self.transport)
        cluster.set_up(self.transport, HOME / "writer")
        if self.options.engine == "motet":
            (migration if self.transport == "knet" else upgrade)(cluster, engine_of(self.options.packages))
        cluster.goes_on()
        self.rack.stay(POST_JOIN_SECONDS if cluster.file_system == "gfs2" else 0)
        self.rack.save(self.saved / "new")
        return f"{cluster.check_data()} writes found"

    def strike(self, cluster, fault):
        rack = self.rack
        rack.load(self.saved / "new")
        rack.on_all("touch /run/writer.fast")
        cluster.goes_on()
        began = time.monotonic()
        fault(cluster)
        cluster.goes_on()
        rack.stay(SWITCH_SECONDS)
        # Locks of flock() are the kernel's; those of fcntl() need the ring too.
        times = [began, *(at for at, _, kind, _ in rack.acknowledged if at > began and kind == "fcntl")]
        still = max(after - before for before, after in itertools.pairwise(times))
        off = " ".join(sorted(set(cluster.nodes) - set(rack.running()))) or "nobody"
        return f"{cluster.check_data()} writes found, no write for {still:.0f} s, {off} is off"

    def case(self, name, play, *more):
        began = time.monotonic()
        try:
            good, said = True, play(self.kind(self.rack), *more)
        except (Wrong, OSError, subprocess.TimeoutExpired) as wrong:
            good, said = False, f"{wrong}; the consoles are in {self.logs / name}"
        self.rack.keep_consoles(self.logs / name)
        self.results.append(good)
        print(f"{'ok' if good else 'not ok'} - {self.name}, {name}: {said} # {time.monotonic() - began:.0f} s", flush=True)
        return good

    def run(self):
        began, motet = time.monotonic(), self.options.engine == "motet"
        first = "set-up" if not motet else "migration" if self.transport == "knet" else "upgrade"
        try:
            if (self.options.keep and (self.saved / "new").exists()) or self.case(first, self.set_up):
                for name in self.options.faults:
                    if name in FAULTS and (motet or name not in MOTET_ONLY) and (self.kind.pacemaker or name != "by-hand"):
                        self.case(name, self.strike, FAULTS[name])
        finally:
            self.rack.down()
            if not self.options.keep:
                shutil.rmtree(self.saved, ignore_errors=True)
        print(f"# {self.name} took {(time.monotonic() - began) / 60:.0f} min", flush=True)
        return self.results


class EnforcingPart(Part):
    def __init__(self, name, options):
        self.name, self.options, self.kind, self.results = name, options, enforcing.Enforcing, []
        self.rack, self.logs = Rack("motet-selinux", HOME, self.kind.nodes), HOME / "logs" / "motet-selinux"

    def run(self):
        kind = self.kind
        try:
            good = self.case("installation", kind.installation, HOME / "selinux", engine_of(self.options.packages))
            for play in (kind.clients, kind.upgrade, kind.cut, kind.removal):
                good = good and self.case(play.__name__, play)
        finally:
            self.rack.down()
        return self.results


class WitnessPart(Part):
    def __init__(self, name, options):
        self.name, self.options, self.results, label = name, options, [], "motet-witness"
        self.rack, self.saved, self.logs = Rack(label, HOME, witnessed.PAIR), HOME / "saved" / label, HOME / "logs" / label
        self.witness = witnessed.Witness(self.rack, HOME / "witness-host")
        self.kind = lambda rack: witnessed.WitnessedPair(rack, self.witness)

    def set_up(self, cluster):
        self.witness.install(*self.options.packages.glob("witness/motet-witness_*.deb"))
        self.rack.boot(HOME / "motet")
        self.rack.on_all("systemctl stop motet")
        cluster.set_up("knet", HOME / "writer")
        self.rack.save(self.saved / "new")
        return f"{cluster.check_data()} writes found"

    def run(self):
        try:
            if (self.options.keep and (self.saved / "new").exists()) or self.case("set-up", self.set_up):
                for name in self.options.faults:
                    if name in witnessed.FAULTS:
                        self.case(name, self.strike, witnessed.FAULTS[name])
        finally:
            self.witness.stop()
            self.rack.down()
            if not self.options.keep:
                shutil.rmtree(self.saved, ignore_errors=True)
        return self.results


class DevicePart(Part):
    def __init__(self, name, options):
        self.name, self.options, self.results, label = name, options, [], f"{options.engine}-device"
        self.rack, self.saved, self.logs = Rack(label, HOME, arbitrated.PAIR), HOME / "saved" / label, HOME / "logs" / label
        self.server = arbitrated.Server(self.rack)
        self.kind = lambda rack: arbitrated.ArbitratedPair(rack, self.server)

    def set_up(self, cluster):
        self.rack.boot(HOME / ("motet" if self.options.engine == "motet" else "knet"))
        self.rack.on_all("systemctl stop corosync")
        cluster.set_up("knet", HOME / "writer")
        self.rack.save(self.saved / "new")
        return f"{cluster.check_data()} writes found"

    def strike(self, cluster, fault):
        self.rack.load(self.saved / "new")
        return fault(cluster)

    def run(self):
        try:
            if (self.options.keep and (self.saved / "new").exists()) or self.case("set-up", self.set_up):
                for name in self.options.faults:
                    if name in arbitrated.FAULTS:
                        self.case(name, self.strike, arbitrated.FAULTS[name])
        finally:
            self.server.stop()
            self.rack.down()
            if not self.options.keep:
                shutil.rmtree(self.saved, ignore_errors=True)
        return self.results


def parse():
    clusters = "\n".join(f"  {name:11}{kind.__doc__}" for name, kind in CLUSTERS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=f"clusters:\n{clusters}", formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, metavar="CLUSTER/TRANSPORT")
    faults = list(FAULTS | witnessed.FAULTS | arbitrated.FAULTS)
    parser.add_argument("--faults", nargs="*", choices=faults, default=faults, metavar="FAULT", help=" ".join(faults))
    parser.add_argument("--packages", type=Path, default=Path("packages"), metavar="DIR")
    parser.add_argument("--previous", type=Path, metavar="DIR", help="the packages on which udps begins; by default they are built")
    parser.add_argument("--jobs", type=int, default=max(1, (os.cpu_count() or 1) // 2), help="parts side by side; each needs 2 processors")
    parser.add_argument("--keep", action="store_true", help="keep the saved clusters, and use those that were kept with their packages")
    parser.add_argument("--only-systems", action="store_true", help="make the systems of the parts, and no more")
    options = parser.parse_args()
    options.engine = os.environ.get("ENGINE") or "motet"
    options.only = [part for part in options.only if options.engine == "motet" or part.endswith(("knet", "device"))]
    if options.engine not in ("motet", "corosync") or not options.only:
        parser.error("ENGINE is motet or corosync, and Corosync has no udps")
    return options


def main():
    options, began = parse(), time.monotonic()
    if os.geteuid() != 0 or platform.machine() != "x86_64" or not all(map(shutil.which, ("qemu-system-x86_64", "qemu-img", "mmdebstrap"))):
        sys.exit("check-kernels: needs root on x86-64, and the packages qemu-system-x86, qemu-utils and mmdebstrap")
    HOME.mkdir(parents=True, exist_ok=True)
    make_systems(options)
    if options.only_systems:
        return 0
    special = {"selinux": EnforcingPart, "witness": WitnessPart, "device": DevicePart}
    parts = [special.get(name, Part)(name, options) for name in options.only]

    def interrupt(number, _frame):
        Rack.interrupted = True
        sys.exit(128 + number)

    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, interrupt)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        results = sum(pool.map(lambda part: part.run(), parts), [])
    print(f"{results.count(True)} passed, {results.count(False)} failed, in {(time.monotonic() - began) / 60:.0f} min")
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
