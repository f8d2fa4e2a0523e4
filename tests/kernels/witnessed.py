"""A pair with a witness, and its faults. The packaged witness runs on the host, at the machines' switch."""

import re
import shutil
import subprocess

import faults
from clusters import PAIR, Cluster, T
from rack import Wrong

ADDRESS = "10.77.0.200"


class Witness:
    def __init__(self, rack, folder):
        self.rack, self.folder, self.process = rack, folder, None
        self.command = [folder / "usr/sbin/motet-witness", "--directory", folder / "state"]

    def install(self, package):
        shutil.rmtree(self.folder, ignore_errors=True)
        subprocess.run(["dpkg-deb", "-x", package, self.folder], check=True, timeout=60)

    def on_switch(self, *lines):
        subprocess.run(["ip", "-n", self.rack.folder.name, "-batch", "-"], input="\n".join(lines), text=True, check=True, timeout=60)

    def start(self):
        """Saved machines go back in time, so the record of their later rings is deleted."""
        self.stop()
        for record in self.folder.glob("state/*.ring"):
            record.unlink()
        self.on_switch("link set dev br0 address 52:54:00:77:00:c8", f"address replace {ADDRESS}/24 dev br0")
        self.process = subprocess.Popen(["ip", "netns", "exec", self.rack.folder.name, *self.command], stderr=subprocess.DEVNULL)

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait(60)


class WitnessedPair(Cluster):
    """ext4 on a shared disk; Pacemaker, sbd without a disk. The witness prefers beta, so that a split moves the file system."""

    nodes = PAIR

    def __init__(self, rack, witness):
        super().__init__(rack)
        self.witness = witness

    def build(self):
        rack = self.rack
        rack.run("alpha", f"mkfs.ext4 -q {self.device} 64M")
        self.follow_guide("sbd without a disk")
        self.add(self.mount_resource(), '<rsc_location id="place" rsc="data" node="alpha" score="100"/>')
        self.open_ssh()
        add = f"motetctl witness add {ADDRESS} --prefer beta"
        self.witness.on_switch("link set dev br0 address 52:54:00:77:00:c8")
        said = rack.run("alpha", f"! {add}")
        if not (carried := re.search(r"carry (\S+)", said)):
            raise Wrong(said)
        key = rack.run("alpha", f"cat {carried[1]}")
        subprocess.run([*self.witness.command, "--add", "-"], input=key, text=True, stdout=subprocess.DEVNULL, check=True, timeout=60)
        self.witness.start()
        rack.run("alpha", add)

    def before_fault(self):
        self.witness.start()
        self.rack.stay(T)
        self.rack.on_all("motetctl status | grep 'votes for this part'")


def split(cluster):
    faults.endanger(cluster)
    cluster.witness.on_switch(*(f"link set dev {node}-0 type bridge_slave isolated on" for node in PAIR))
    faults.expect_fencing(cluster)


def one_way(cluster):
    faults.endanger(cluster)
    cluster.rack.run("beta", "ip neighbour replace 10.77.0.1 lladdr 52:54:00:00:00:01 dev eth0 nud permanent")
    faults.expect_fencing(cluster)


def preferred_hangs(cluster):
    cluster.before_fault()
    cluster.rack.spared = ("alpha",)
    cluster.rack.run("beta", f"kill -STOP {faults.MAIN} {faults.MEMBERSHIP}")
    faults.expect_fencing(cluster)
    cluster.rack.stay(2 * T)


def witness_fails(cluster):
    cluster.before_fault()
    cluster.witness.stop()
    cluster.rack.stay(3 * T)


FAULTS = {
    "power": faults.power,
    "split": split,
    "one-way": one_way,
    "long-pause": faults.long_pause,
    "preferred-hangs": preferred_hangs,
    "witness-fails": witness_fails,
}
