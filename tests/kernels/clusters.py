"""The four storage clusters. Fencing under Pacemaker is set up by the commands of docs/guide/fencing-setup.md."""

import os
import re
import time

from rack import HERE, RECORD, Wrong

PAIR, THREE = ("alpha", "beta"), ("alpha", "beta", "gamma")
TOKEN_SECONDS = 6
T = 2.2 * TOKEN_SECONDS
POINT = "/srv/data"
GUIDE = HERE.parents[1] / "docs/guide/fencing-setup.md"

# The request reaches the test through the console, and the answer is a file.
SWITCH = """#!/bin/sh
echo "power switch: off $1" >/dev/hvc0
for i in $(seq 60); do [ ! -e /run/off.$1 ] || exit 0; sleep 1; done; exit 1
"""
IPMITOOL = """#!/bin/sh
for word; do case $word in *-ipmi) node=${word%-ipmi} ;; esac; done
case "$*" in
*"power off"*) /usr/local/bin/switch-off $node ;;
*"power on"*) rm -f /run/off.$node ;;
*) if [ -e /run/off.$node ]; then echo "Chassis Power is off"; else echo "Chassis Power is on"; fi ;;
esac
"""
DLM_AGENT = """#!/bin/sh
while read -r line; do case $line in node=1) sleep 10; node=alpha ;; node=2) node=beta ;; esac; done
exec /usr/local/bin/switch-off $node
"""
WRITER = f"""[Service]
ExecStart=/usr/local/bin/writer %i {POINT}/records %H
StandardOutput=file:/dev/hvc0
Restart=always
RestartSec=3
"""
SSH = """StrictHostKeyChecking accept-new
KexAlgorithms curve25519-sha256
ControlMaster auto
ControlPath /run/ssh-%h
ControlPersist 600
"""
DRBD = """global { usage-count no; cmd-timeout-short 120; }
resource data {
  device /dev/drbd0; disk /dev/loop0; meta-disk internal;
  disk { fencing resource-and-stonith; }
  net { protocol C; timeout 120; ping-int 15; ping-timeout 60; connect-int 15; }
  handlers { fence-peer /usr/lib/drbd/crm-fence-peer.sh; after-resync-target /usr/lib/drbd/crm-unfence-peer.sh; }
  on alpha { address 10.77.0.1:7789; }
  on beta { address 10.77.0.2:7789; }
}
"""


def pairs(tag, name, values):
    entries = "".join(f'<nvpair id="{name}-{key}" name="{key}" value="{value}"/>' for key, value in values.items())
    return f'<{tag} id="{name}-{tag}">{entries}</{tag}>'


def primitive(name, agent, operations="", **values):
    provider, kind = agent.split(":")
    inside = f'{pairs("instance_attributes", name, values)}<operations>{operations}</operations>'
    return f'<primitive id="{name}" class="ocf" provider="{provider}" type="{kind}">{inside}</primitive>'


def corosync_conf(nodes, transport):
    def section(name, *lines):
        return "\n".join((name + " {", *lines, "}\n"))

    crypto = ("crypto_cipher: aes256", "crypto_hash: sha256") if transport == "knet" else ()
    times = (f"token: {TOKEN_SECONDS * 1000}", "token_coefficient: 0")
    listed = (section("node", f"nodeid: {n}", f"name: {name}", f"ring0_addr: 10.77.0.{n}") for n, name in enumerate(nodes, 1))
    return (
        section("totem", "version: 2", "cluster_name: storage", f"transport: {transport}", *crypto, *times)
        + section("logging", "to_syslog: yes", "to_stderr: no")
        + section("quorum", "provider: corosync_votequorum", f"two_node: {int(len(nodes) == 2)}")
        + section("nodelist", *listed)
    )


class Cluster:
    """What all have. By default Pacemaker fails an ext4 over, which is on alpha whenever it can be."""

    nodes, device, file_system = THREE, "/dev/vdb", "ext4"
    pacemaker, has_switch = True, False

    def __init__(self, rack):
        self.rack = rack

    def set_up(self, transport, writer):
        rack = self.rack
        rack.write("/etc/corosync/corosync.conf", corosync_conf(self.nodes, transport))
        rack.write("/etc/corosync/authkey", os.urandom(128).hex(), 400)
        rack.write("/usr/local/bin/switch-off", SWITCH, 755)
        rack.write("/etc/systemd/system/writer@.service", WRITER)
        for node in self.nodes:
            rack.vms("copy", writer, f"{node}:/usr/local/bin")
        rack.on_all(f"rm -f /etc/motet/motet.yaml; mkdir {POINT}; echo PCMK_logfile=none >/etc/default/pacemaker")
        self.build()
        self.settle()
        rack.run("alpha", f"mkdir {POINT}/records; sync")
        rack.on_all("systemctl start writer@fcntl writer@flock")
        self.goes_on()

    def follow_guide(self, heading):
        block = GUIDE.read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
        for node, command in re.findall(r"^(\w+)# (.*)", block.replace("\\\n", ""), re.M):
            self.rack.on_all(command.replace("/dev/disk/by-id/YOUR-DISK", "/dev/vdc"), None if node == "all" else [node])
            if "start pacemaker" in command:
                self.wait_for_pacemaker()

    def wait_for_pacemaker(self):
        self.rack.until("alpha", f"test $(cibadmin -Q -o status | grep -c 'crmd=.online.*join=.member') = {len(self.nodes)}")

    def add(self, resources, constraints="", policy="stop"):
        """Emulated machines are slow and always look overloaded."""
        options = pairs("cluster_property_set", "slow", {"load-threshold": "2000%", "no-quorum-policy": policy})
        defaults = pairs("meta_attributes", "operations", {"timeout": "180s"})
        parts = {"crm_config": options, "op_defaults": defaults, "resources": resources, "constraints": constraints}
        text = "".join(f"<{tag}>{inside}</{tag}>" for tag, inside in parts.items())
        self.rack.run("alpha", "cibadmin --modify --allow-create -o configuration --xml-pipe", f"<configuration>{text}</configuration>")

    def mount_resource(self):
        return primitive("data", "heartbeat:Filesystem", device=self.device, directory=POINT, fstype=self.file_system, options="noatime")

    def holders(self):
        """Those that have the file system mounted when all is well."""
        return ("alpha",)

    def settle(self):
        for node in self.holders():
            self.rack.until(node, f"mountpoint -q {POINT}")
        if self.pacemaker:
            self.wait_for_pacemaker()
            self.rack.run("alpha", "crm_resource --wait --timeout 600s")

    def stop(self, node):
        self.rack.run(node, "systemctl stop pacemaker corosync")

    def start(self, node):
        self.rack.run(node, "systemctl start pacemaker")
        self.settle()

    def mount(self, node):
        self.rack.run(node, f"mount -t {self.file_system} -o noatime {self.device} {POINT}; systemctl start writer@fcntl writer@flock")

    def open_ssh(self):
        """From alpha to the others. A key exchange for each command would take too long under emulation."""
        key = self.rack.run("alpha", "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; cat >~/.ssh/config; cat ~/.ssh/*.pub", SSH)
        self.rack.on_all(f"mkdir -p ~/.ssh /run/sshd; echo '{key}' >~/.ssh/authorized_keys; /usr/sbin/sshd", self.nodes[1:])
        hosts = " ".join(f"{node} 10.77.0.{number}" for number, node in enumerate(self.nodes[1:], 2))
        self.rack.run("alpha", f"for host in {hosts}; do ssh -n $host true; done")

    def restart_all(self):
        self.open_ssh()
        self.rack.run("alpha", "motetctl cluster restart")
        self.settle()

    def restart_under_mount(self):
        """Gives alpha an engine that has started while the file system was mounted."""
        self.rack.run("beta", "crm_attribute -n maintenance-mode -v true; crm_resource --wait")
        self.stop("alpha")
        self.start("alpha")
        self.rack.run("beta", "crm_attribute -n maintenance-mode -D")
        self.settle()

    def unmount_and_return(self):
        """While alpha's engine runs."""
        self.rack.run("beta", "crm_standby -N alpha -v on")
        self.goes_on(without="alpha")
        self.rack.run("beta", "crm_standby -N alpha -D")
        self.settle()

    def goes_on(self, without=None):
        """Until both writers have got further: on one node, or on each if all have the file system mounted."""
        since = time.monotonic()

        def further():
            nodes = [node for node in self.rack.running() if node != without]
            fresh = [entry[1:3] for entry in self.rack.acknowledged if entry[0] > since]
            each = [all(fresh.count((node, kind)) >= 3 for kind in ("fcntl", "flock")) for node in nodes]
            return all(each) if len(self.holders()) > 1 else any(each)

        self.rack.wait("the writers to go on", further)

    def before_fault(self):
        pass

    def check_data(self):
        """This ends the writers and the mounts. Returns how many writes were looked for."""
        rack = self.rack
        rack.on_all("systemctl stop writer@fcntl writer@flock", rack.running())
        holders = [node for node in rack.running() if rack.succeeds(node, f"mountpoint -q {POINT}")]
        if not holders:
            raise Wrong("no node has the file system mounted")
        text = rack.run(holders[0], f"echo 1 >/proc/sys/vm/drop_caches; cat {POINT}/records/*")
        if lost := {entry[3] for entry in rack.acknowledged} - {found[0] for found in re.finditer(RECORD, text)}:
            raise Wrong(f"{len(lost)} acknowledged writes are lost, such as {min(lost)}")
        rack.on_all(f"umount {POINT}", holders)
        rack.run(holders[0], f"blockdev --flushbufs {self.device}; fsck.{self.file_system} -f -n {self.device}")
        rack.judge()
        return len(rack.acknowledged)


class SharedExt4(Cluster):
    """ext4 on a shared disk; three nodes, Pacemaker, sbd with a disk."""

    def build(self):
        self.rack.run("alpha", f"mkfs.ext4 -q {self.device} 64M")
        self.follow_guide("sbd with a disk")
        self.add(self.mount_resource(), '<rsc_location id="place" rsc="data" node="alpha" score="100"/>')


class Drbd(Cluster):
    """ext4 on DRBD; a pair, Pacemaker, a power switch."""

    nodes, device, has_switch = PAIR, "/dev/drbd0", True

    def build(self):
        rack = self.rack
        rack.write("/etc/drbd.conf", DRBD)
        rack.write("/usr/bin/ipmitool", IPMITOOL, 755)
        rack.on_all("echo 127.0.0.1 alpha-ipmi beta-ipmi >>/etc/hosts; systemctl start pacemaker")
        rack.on_all("modprobe -a loop drbd; truncate -s 64M /var/own; losetup /dev/loop0 /var/own; drbdadm create-md data; drbdadm up data")
        rack.run("alpha", "drbdadm wait-connect data; drbdadm -- --clear-bitmap new-current-uuid data")
        rack.run("alpha", f"drbdadm primary data; mkfs.ext4 -q -E nodiscard {self.device}")
        self.wait_for_pacemaker()
        self.follow_guide("A fence device")
        roles = (("Promoted", 59), ("Unpromoted", 31))
        monitors = "".join(f'<op id="drbd-{role}" name="monitor" role="{role}" interval="{every}s"/>' for role, every in roles)
        options = pairs("meta_attributes", "mirror", {"promotable": "true", "notify": "true"})
        self.add(
            f'<clone id="mirror">{options}{primitive("drbd", "linbit:drbd", monitors, drbd_resource="data")}</clone>'
            + self.mount_resource(),
            '<rsc_colocation id="with" rsc="data" with-rsc="mirror" with-rsc-role="Promoted" score="INFINITY"/>'
            '<rsc_order id="after" first="mirror" first-action="promote" then="data" then-action="start"/>'
            '<rsc_location id="place" rsc="mirror" role="Promoted" node="alpha" score="1000"/>',
        )

    def settle(self):
        self.rack.until("alpha", "grep -q UpToDate/UpToDate /proc/drbd; ! cibadmin -Q -o constraints | grep -q drbd-fence")
        super().settle()


class Gfs2(Cluster):
    """GFS2 on a volume of lvmlockd; three nodes, Pacemaker, sbd without a disk."""

    device, file_system, exclusive = "/dev/shared/data", "gfs2", False

    def build(self):
        self.prepare_lvm()
        self.follow_guide("sbd without a disk")
        monitor = '<op id="dlm-monitor" name="monitor" interval="60s" on-fail="fence"/>'
        clone = '<clone id="storage">' + pairs("meta_attributes", "storage", {"interleave": "true"}) + '<group id="all">{}</group></clone>'
        locking = primitive("dlm", "pacemaker:controld", monitor) + primitive("locks", "heartbeat:lvmlockd")
        self.add(clone.format(locking), policy="freeze")
        # The daemon must answer: its resource agent has the same name, and --wait can return while a start is still running.
        self.rack.until("alpha", "lvmlockctl --info; crm_resource --wait")
        self.make_volumes()
        access = {"vg_access_mode": "lvmlockd", "activation_mode": "shared"}
        volume = primitive("volume", "heartbeat:LVM-activate", vgname="shared", lvname="data", **access)
        self.add(clone.format(locking + volume + self.mount_resource()), policy="freeze")

    def prepare_lvm(self):
        self.rack.write("/etc/lvm/lvm.conf", "global {\nuse_lvmlockd = 1\n}\nactivation {\nmonitoring = 0\n}\n")
        self.rack.on_all("modprobe -a dm_mod dlm gfs2")

    def make_volumes(self):
        create = "lvcreate -q -Zn -Wn shared"
        self.rack.run("alpha", f"vgcreate -q --shared shared /dev/vdb; {create} -an -L8 -n single; {create} -asy -L128 -n data")
        self.rack.run("alpha", f"mkfs.gfs2 -O -q -K -p lock_dlm -t storage:data -j 3 -J 8 -r 32 {self.device}")

    def holders(self):
        return self.nodes

    def restart_under_mount(self):
        """DLM ends with its engine, so there is no such restart."""

    def unmount_and_return(self):
        self.rack.run("alpha", f"systemctl stop writer@fcntl writer@flock; umount {POINT}")
        if self.rack.succeeds("alpha", "test -e /sys/fs/gfs2/storage:data"):
            raise Wrong("GFS2 is still mounted after its umount")
        self.mount("alpha")

    def before_fault(self):
        self.rack.run("alpha", "lvchange -aey shared/single")
        self.exclusive = True

    def check_data(self):
        if self.exclusive and self.rack.is_on("beta"):
            if not self.rack.is_on("alpha"):
                self.rack.until("beta", "lvchange -aey shared/single", 60)
            elif self.rack.succeeds("beta", "lvchange -aey shared/single"):
                raise Wrong("two nodes have the exclusive volume")
        return super().check_data()


class Gfs2Pair(Gfs2):
    """GFS2 on a volume of lvmlockd; a pair without Pacemaker, where dlm_controld uses the power switch."""

    nodes, pacemaker, has_switch = PAIR, False, True

    def build(self):
        self.prepare_lvm()
        self.rack.write("/usr/local/bin/fence", DLM_AGENT, 755)
        self.rack.write("/etc/dlm/dlm.conf", "enable_startup_fencing=0\nfence_all /usr/local/bin/fence\n")
        self.rack.on_all("systemctl start dlm lvmlockd")
        self.make_volumes()
        for node in self.nodes:
            self.start(node)

    def stop(self, node):
        self.rack.run(node, f"systemctl stop writer@fcntl writer@flock; umount {POINT}; vgchange -an shared; vgchange --lockstop shared")
        self.rack.run(node, "lvmlockctl --stop-lockspaces")
        self.rack.until(node, 'test -z "$(ls /sys/kernel/dlm)"')
        self.rack.run(node, "systemctl stop lvmlockd dlm corosync")

    def start(self, node):
        self.rack.run(node, "systemctl start dlm lvmlockd; vgchange --lockstart shared; lvchange -asy shared/data")
        self.mount(node)

    def restart_all(self):
        for node in self.nodes:
            self.stop(node)
            self.start(node)

    def restart_under_mount(self):
        """DLM outlives the membership process of a node that is alone."""
        self.stop("beta")
        self.rack.run("alpha", 'pid=$(pidof motet-membership) || exit 0; kill -KILL $pid; sleep 5')
        self.start("beta")


CLUSTERS = {"gfs2": Gfs2, "gfs2-pair": Gfs2Pair, "ext4": SharedExt4, "drbd": Drbd}
