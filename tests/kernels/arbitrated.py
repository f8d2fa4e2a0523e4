"""A pair with corosync-qdevice, whose system disks hang. corosync-qnetd runs on the host, at the machines' switch."""

import subprocess
import time

from clusters import PAIR, POINT, Cluster, T
from rack import Wrong

ADDRESS = "10.77.0.200"
WATCHDOG_SECONDS = 15  # as in the guide
DEVICE = f"""device {{
model: net
votes: 1
sync_timeout: {WATCHDOG_SECONDS * 1000}
net {{
host: {ADDRESS}
algorithm: ffsplit
tls: off
}}
}}"""


class Server:
    def __init__(self, rack):
        self.rack, self.process = rack, None

    def start(self):
        self.stop()
        switch = ["ip", "netns", "exec", self.rack.folder.name]
        script = f"ip link set dev br0 address 52:54:00:77:00:c8 && ip address replace {ADDRESS}/24 dev br0 && mount -t tmpfs tmpfs /run"
        script += " && mkdir /run/corosync-qnetd && exec corosync-qnetd -f -s off"
        self.process = subprocess.Popen([*switch, "sh", "-c", script], stderr=subprocess.DEVNULL)

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait(60)


class ArbitratedPair(Cluster):
    """ext4 on a shared disk; Pacemaker with its log file, sbd without a disk, and a quorum device."""

    nodes = PAIR

    def __init__(self, rack, server):
        super().__init__(rack)
        self.server = server

    def build(self):
        rack = self.rack
        self.server.start()
        text = rack.run("alpha", "cat /etc/corosync/corosync.conf")
        rack.write("/etc/corosync/corosync.conf", text.replace("two_node: 1", DEVICE) + "\n")
        rack.on_all("rm /etc/default/pacemaker; systemctl add-wants corosync.service corosync-qdevice")
        rack.run("alpha", f"mkfs.ext4 -q {self.device} 64M")
        self.follow_guide("sbd without a disk")
        self.add(self.mount_resource(), '<rsc_location id="place" rsc="data" node="alpha" score="100"/>')

    def before_fault(self):
        """The devices of saved machines have to find their server again."""
        self.server.start()
        self.rack.stay(T)
        for node in self.nodes:
            self.rack.until(node, "test $(corosync-quorumtool -p | grep -c ' A,V,') = 2")

    def freeze_disk(self, node):
        self.rack.run(node, "fsfreeze -f /")
        return time.monotonic()


def disk_and_cable(cluster):
    """The rack judges that beta mounts nothing that a running alpha has mounted."""
    rack = cluster.rack
    cluster.before_fault()
    rack.spared = ("beta",)
    struck = cluster.freeze_disk("alpha")
    rack.vms("cut", "alpha")
    rack.wait("alpha to be reset", lambda: not rack.is_on("alpha"), pause=0.1)
    reset = time.monotonic() - struck
    rack.wait(f"beta to mount {POINT}", lambda: "beta" in rack.mounted, pause=0.1)
    mounted = time.monotonic() - struck
    cluster.goes_on()
    return f"alpha is reset after {reset:.1f} s, beta mounts after {mounted:.1f} s, {cluster.check_data()} writes found"


def survivor_without_disk(cluster):
    """Corosync blocks on that disk when it forms its ring, so sbd resets it a watchdog's time-out later, and not before."""
    rack = cluster.rack
    cluster.before_fault()
    rack.spared = ()
    struck = cluster.freeze_disk("alpha")
    rack.vms("off", "beta")
    while (lived := time.monotonic() - struck) < T + 5 * WATCHDOG_SECONDS and rack.is_on("alpha"):
        time.sleep(0.1)
    if lived < T + WATCHDOG_SECONDS:
        raise Wrong(f"the survivor is reset after only {lived:.1f} s")
    return f"the survivor {'still runs' if rack.is_on('alpha') else 'is reset'} after {lived:.1f} s"


FAULTS = {"disk-and-cable": disk_and_cable, "survivor-without-disk": survivor_without_disk}
