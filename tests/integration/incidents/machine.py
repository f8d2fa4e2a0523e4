"""What runs beside Motet on a node of a scene: the real journald, and the real Pacemaker with a fence device.

Nothing is written to the kernel's own log. journald reads a pipe in its place."""

import os
import signal
import time
import uuid
from pathlib import Path

from harness import wait_for
from harness.pacemaker import Pacemaker

JOURNALD = "/lib/systemd/systemd-journald"
PREPARE = """
mkdir -p /run/dev/upper /run/dev/work /run/systemd/journald.conf.d
mount -t overlay -o lowerdir=/dev,upperdir=/run/dev/upper,workdir=/run/dev/work dev /dev
mount -t tmpfs tmpfs /dev/shm
ln -sf /run/systemd/journal/dev-log /dev/log
mkfifo /run/kmsg; mount --bind /run/kmsg /dev/kmsg
mount -t tmpfs tmpfs /var/log; mkdir /var/log/journal
printf '[Journal]\\nAudit=\\n' >/run/systemd/journald.conf.d/scene.conf
touch /run/boot_id; mount --bind /run/boot_id /proc/sys/kernel/random/boot_id
echo {machine} >/run/machine-id; mount --bind /run/machine-id /etc/machine-id
mount -t overlay -o lowerdir={agents}:/usr/sbin sbin /usr/sbin
"""
FENCE_AGENT = """#!/bin/sh
action=metadata
[ $# != 0 ] || while IFS== read -r key value; do case $key in action) action=$value ;; nodename | port) node=$value ;; esac; done
case $action in
metadata) echo '<resource-agent name="fence_scene"><parameters><parameter name="port"/></parameters><actions/></resource-agent>' ;;
reboot | off) touch {orders}/$node; for i in $(seq 500); do [ -e {orders}/$node ] || exit 0; sleep 0.1; done; exit 1 ;;
esac
"""
DATABASE = """#!/bin/sh
case $1 in
start) touch /run/db ;;
stop) [ ! -e /run/db-busy ] && rm -f /run/db ;;
monitor) [ ! -e /run/db-sick ] || exit 1; [ -e /run/db ] || exit 7 ;;
meta-data) echo '<resource-agent name="db"><version>1.0</version><parameters/><actions/></resource-agent>' ;;
esac
"""
CIB = """<cib validate-with="pacemaker-3.0" epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="soon" name="dc-deadtime" value="3s"/>
<nvpair id="start" name="startup-fencing" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><primitive id="db" class="ocf" provider="scene" type="db">
<operations><op id="look" name="monitor" interval="2s"/></operations></primitive>
<primitive id="power" class="stonith" type="fence_scene"><instance_attributes id="device">
<nvpair id="hosts" name="pcmk_host_list" value="{hosts}"/></instance_attributes></primitive></resources>
<constraints><rsc_location id="home" rsc="db" node="{home}" score="100"/></constraints></configuration><status/></cib>"""


def orders_of(cluster):
    """The fence device puts the name of a node here, and waits until the scene has cut that node's power and removed it."""
    return Path(cluster.file("orders"))


def install_agents(cluster):
    for folder in ("agents", "orders"):
        os.mkdir(cluster.file(folder))
    for name, text in (("fence_scene", FENCE_AGENT.format(orders=orders_of(cluster))), ("db", DATABASE)):
        os.chmod(cluster.write(f"agents/{name}", text), 0o755)


class Machine:
    def __init__(self, node):
        self.node, self.cluster, self.pacemaker, self.kernel_lines = node, node.cluster, None, 0
        self.sh(PREPARE.format(machine=uuid.uuid4().hex, agents=self.cluster.file("agents")))

    def sh(self, command):
        return self.cluster.must(self.node.number, "sh", "-ec", command)

    def boot(self):
        self.sh(f"echo {uuid.uuid4()} >/run/boot_id; rm -rf /run/systemd/journal /run/db*; mkdir /run/systemd/journal")
        self.sh("touch /run/systemd/journal/flushed")
        uptime_anew = ["unshare", "--fork", "--time", f"--monotonic=-{int(time.monotonic())}"]
        self.node.client("/usr/bin/env", "SYSTEMD_LOG_TARGET=null", *uptime_anew, JOURNALD)
        wait_for("journald", lambda: self.cluster.run(self.node.number, "test", "-S", "/dev/log").returncode == 0, 30)
        self.kernel_says(4, "ACPI: _OSC evaluation for CPUs failed, trying _PDC")

    def kernel_says(self, priority, words, pause=0.1):
        """One at a time, as a read of the real device gives one line."""
        self.kernel_lines += 1
        self.sh(f"echo '{priority},{self.kernel_lines},{time.monotonic_ns() // 1000},-;{words}' 1<>/dev/kmsg; sleep {pause}")

    def start_pacemaker(self, home):
        self.pacemaker = Pacemaker(self.cluster, self.node.number)
        self.pacemaker.prepare()
        hosts = " ".join(f"n{node.number}" for node in self.cluster.nodes)
        cib = self.cluster.write("cib.xml", CIB.format(hosts=hosts, home=f"n{home.number}"))
        self.sh(f"install -o hacluster -g haclient -m 600 {cib} /var/lib/pacemaker/cib/cib.xml")
        agents = "/usr/lib/ocf/resource.d"
        self.sh(f"mount -t tmpfs tmpfs {agents}; install -D {self.cluster.file('agents/db')} {agents}/scene/db")
        self.pacemaker.start()

    def runs_database(self):
        return os.path.exists(f"/proc/{self.node.init()}/root/run/db")

    def stop_pacemaker(self):
        if self.pacemaker:
            os.kill(self.pacemaker.daemons()["pacemakerd"], signal.SIGTERM)
            self.pacemaker.daemon.wait(60)

    def kill(self):
        Pacemaker(self.cluster, self.node.number).kill()
