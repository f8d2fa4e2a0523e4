"""Two nodes under Debian's SELinux policy, enforcing. The cases follow each other on the same machines."""

import os
import re

from clusters import PAIR, Gfs2, corosync_conf
from faults import MAIN, WELL, WORKERS, install
from rack import HERE, Wrong

PACKAGES = "corosync pacemaker pacemaker-cli-utils sbd dlm-controld lvm2 lvm2-lockd logrotate selinux-policy-default"
KERNEL = "security=selinux enforcing=1 sysctl.kernel.printk_ratelimit=0"
GUIDE = HERE.parents[1] / "docs/guide/installation.md"
LOG = "/var/log/corosync/corosync.log"
OPTIONS = """metrics {
listen: 127.0.0.1:19664
}
resources {
watchdog_device: /dev/watchdog
watchdog_timeout: 60
}
system {
move_to_root_cgroup: yes
}
"""


class Enforcing(Gfs2):
    """SELinux; sbd without a disk, Pacemaker, DLM and lvmlockd, on a pair in which alpha has two votes."""

    nodes = PAIR

    def configure(self, transport, more=""):
        text = corosync_conf(self.nodes, transport).replace("two_node: 1", "").replace("name: alpha", "name: alpha\nquorum_votes: 2")
        text = text.replace("totem {", "totem {\ninterface {\nlinknumber: 0\nmcastport: 5406\n}")  # that of a second link
        self.rack.write("/etc/corosync/corosync.conf", text.replace("logging {", f"logging {{\nto_logfile: yes\nlogfile: {LOG}") + more)

    def expect_no_denial(self):
        for node in self.nodes:
            console = (self.rack.folder / node / "console").read_text(errors="replace")
            if "type=1403" not in console:  # a policy was loaded
                raise Wrong(f"the console of {node} has no audit records")
            if denied := re.findall(r"(?:avc: +denied|seresult=denied).*(?:corosync|motet).*", console):
                raise Wrong(f"{len(denied)} denials on {node}, such as {denied[0].strip()}")

    def expect_confinement(self):
        for node in self.rack.running():
            said = self.rack.run(node, f"getenforce; pid={MAIN}; ps -o label= --pid $pid --ppid $pid | cut -d: -f3 | sort -u")
            if said.split() != ["Enforcing", "corosync_t"]:
                raise Wrong(f"{node}: {said}")
            if "not enforced" in (said := self.rack.run(node, "motetctl status")):
                raise Wrong(said)
        self.expect_no_denial()

    def installation(self, system, packages):
        rack = self.rack
        rack.environment["APPEND"] = KERNEL
        rack.boot(system)
        self.configure("udps", OPTIONS)
        rack.write("/etc/corosync/authkey", os.urandom(128).hex(), 400)
        rack.write("/root/pacemaker-sbd.cil", GUIDE.read_text().split("```cil")[1].split("```")[0])
        rack.on_all("semodule -i pacemaker-sbd.cil")
        install(self, self.nodes, packages)
        rack.until("alpha", WELL, 120)
        rack.run("alpha", r"printf 'GET /metrics HTTP/1.0\r\n\r\n' | socat -t 30 - TCP:127.0.0.1:19664 | grep ^motet_")
        rack.run("alpha", f"ls -l /proc/{MAIN}/fd | grep /dev/watchdog; corosync-blackbox | grep motet-cpg")
        rack.run("alpha", "systemd-run --wait logrotate -f /etc/logrotate.d/motet /etc/logrotate.d/corosync; systemctl reload corosync")
        rack.until("alpha", f"test -s {LOG}.1; test -s {LOG}", 60)
        self.expect_confinement()
        return "a ring over udps, with metrics, watchdog, flight recorder, rotated log and reload"

    def clients(self):
        rack = self.rack
        rack.on_all("systemctl stop corosync; echo PCMK_logfile=none >/etc/default/pacemaker")
        self.configure("knet")
        self.prepare_lvm()
        # The policy keeps a confined LVM from lvmlockd, and udev from answering one that is not.
        rack.on_all("chcon -t bin_t /usr/sbin/lvm")
        rack.write("/etc/lvm/lvmlocal.conf", "activation {\nudev_sync = 0\nudev_rules = 0\n}\n")
        self.follow_guide("sbd without a disk")
        rack.on_all("systemctl start dlm lvmlockd")
        rack.run("alpha", "vgcreate -q --shared shared /dev/vdb; lvcreate -q -Zn -Wn -an -L8 -n single shared")
        rack.run("beta", "vgchange --lockstart shared; lvchange -aey shared/single")
        self.expect_lock_on_beta()
        self.expect_confinement()
        return "sbd, Pacemaker and DLM are connected over knet, and beta holds a lock"

    def expect_lock_on_beta(self):
        groups = self.rack.run("alpha", "motetctl groups")
        for group in ("sbd:cluster", "crmd", "dlm:controld"):
            if not re.search(rf"^{group}.*(\n +node .*){{2}}", groups, re.M):
                raise Wrong(f"{group} has not both nodes: {groups}")
        self.rack.run("alpha", "lvchange -aey shared/single 2>&1 | grep 'locked by other host'")

    def upgrade(self):
        rack, kept = self.rack, f"echo {MAIN} $(pidof motet-membership)"
        before, workers = rack.run("alpha", kept), rack.run("alpha", "pidof " + " ".join(f"motet-{name}" for name in WORKERS))
        rack.run("alpha", f"dpkg -i packages/motet_*.deb; test $(readlink /proc/{MAIN}/exe) = /usr/sbin/motet")
        rack.until("alpha", f"! ps -p '{workers}'", 120)
        pid = rack.run("alpha", "pid=$(pidof motet-cpg); kill -STOP $pid; echo $pid")
        rack.until("alpha", f"test ! -e /proc/{pid}; systemctl reload corosync", 120)
        if rack.run("alpha", kept) != before:
            raise Wrong("the upgrade has restarted the node")
        self.expect_lock_on_beta()
        self.expect_confinement()
        return "the supervisor and the workers are replaced, and so is a worker that hangs"

    def cut(self):
        rack = self.rack
        rack.spared = ("alpha",)
        rack.vms("cut", "beta")
        rack.wait("beta to reset itself", lambda: not rack.is_on("beta"), 90)
        rack.until("alpha", "timeout 60 lvchange -aey shared/single", 300)
        self.expect_confinement()
        return "beta has reset itself, and alpha has its lock"

    def removal(self):
        rack = self.rack
        rack.run("alpha", "vgchange -an shared; vgchange --lockstop shared; lvmlockctl --stop-lockspaces")
        rack.until("alpha", 'test -z "$(ls /sys/kernel/dlm)"', 60)
        rack.run("alpha", "dpkg --force-depends -r motet")
        if left := re.findall(r"^motet$|corosync_\w+_t", rack.run("alpha", "semodule -l | grep .; ls -Zd /var/lib/motet"), re.M):
            raise Wrong(f"the removal has left {left}")
        self.expect_no_denial()
        return "module and labels are gone"
