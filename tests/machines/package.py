"""What the packages do to a single machine. Each part starts from a fresh one."""
import functools
import os
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from lab import HERE, Checks, apt, back_to_corosync, engine_pid, evidence, install, ring_of, run, succeeds, tool

NODE = "n"
PAIR = """totem {
    version: 2
    cluster_name: real
    crypto_cipher: none
    crypto_hash: none
}
nodelist {
    node {
        name: n
        nodeid: 1
        ring0_addr: n
    }
    node {
        name: other
        nodeid: 2
        ring0_addr: 10.77.0.250
    }
}
quorum {
    provider: corosync_votequorum
}
"""
LOGGING = "logging {\n    to_logfile: yes\n    logfile: /var/log/corosync/corosync.log\n}\n"


def said_by(command: str) -> str:
    """Both streams of a command, whether or not it succeeds."""
    return run(NODE, f"{command} 2>&1", check=False)


def write_corosync_conf(text: str = PAIR) -> None:
    """As pcs, crmsh and pvecm do: without making the directory."""
    run(NODE, "cat >/etc/corosync/corosync.conf", text=text)


def logs_rotate(checks: Checks, node: str) -> None:
    """logrotate takes its files, and has one for Corosync's log."""
    said = run(node, "logrotate --debug /etc/logrotate.conf 2>&1; echo status $?", check=False)
    good = said.endswith("status 0") and "error:" not in said and "considering log /var/log/corosync/corosync.log" in said
    checks.that(f"{node}: logrotate works", good, [line for line in said.splitlines() if "error" in line or "corosync" in line])


def first_installation(checks: Checks, packages: Path) -> None:
    """The starter cluster, the unit under both names, and the way from there to a real file."""
    said = install(NODE, packages)
    checks.that("the node runs when apt ends", "cluster motet" in said_by("motetctl status"), said)
    found = said_by("lintian --allow-root --fail-on error packages/*.deb 2>&1; echo status $?")
    checks.that("Lintian finds no error", found.endswith("status 0"), found)
    version = run(NODE, "dpkg-query -W -f '${Version}' motet").split("~")[0]
    versions = said_by("motet --version; motetctl --version; corosync -v")
    checks.that("the programs say the package's version", versions.count(version) == 3, (version, versions))
    checks.that("/etc/corosync and its uidgid.d are there", succeeds(NODE, "test -d /etc/corosync/uidgid.d && corosync-keygen"))
    for name in ("corosync", "motet"):
        checks.that(f"journalctl -u {name} has the log", "starts as node" in said_by(f"journalctl -u {name}"))
        told = said_by(f"for verb in enable disable disable enable; do systemctl -q $verb {name} && systemctl is-enabled corosync; done")
        expected = ["enabled", "disabled", "disabled", "enabled"]
        checks.that(f"enable and disable {name} succeed, and is-enabled follows", told.split() == expected, told)

    write_corosync_conf()
    checks.that("status names a corosync.conf beside the running starter cluster", "takes the place of" in said_by("motetctl status"))
    checks.that("and a reload fails", not succeeds(NODE, "corosync-cfgtool -R"))
    run(NODE, "systemctl restart corosync")
    status = said_by("motetctl status")
    checks.that("corosync.conf wins over the starter file", "cluster real" in status and "motet.yaml" not in status, status)

    run(NODE, "motetctl config convert /etc/corosync/corosync.conf >/etc/motet/motet.yaml; systemctl restart motet")
    for command in ("motetctl status", "motetctl config check", "corosync -t", "corosync-cfgtool -R"):
        said = said_by(command)
        checks.that(f"{command} tells of two real files", "/etc/motet/motet.yaml" in said and "/etc/corosync/corosync.conf" in said, said)
    checks.that("a reload succeeds while the file in use is the newer one", succeeds(NODE, "corosync-cfgtool -R"))
    write_corosync_conf()
    checks.that("and fails when the ignored one was changed", not succeeds(NODE, "corosync-cfgtool -R"))

    run(NODE, "kill $(pidof corosync)")
    checks.soon("TERM to the process called corosync stops the node", lambda: engine_pid(NODE) == "0", 20, evidence(NODE))
    checks.that("in order", run(NODE, "systemctl show -p Result --value corosync") == "success")


def rpm_upgrade() -> str:
    """The spec's script for an upgrade, with the paths that its macros have here."""
    script = (HERE.parents[1] / "etc/packaging/motet.spec").read_text().partition("\n%post\n")[2].partition("\n%preun\n")[0]
    for macro, path in (("_sysconfdir", "/etc"), ("_libexecdir", "/usr/libexec"), ("_datadir", "/usr/share")):
        script = script.replace(f"%{{{macro}}}", path)
    return run(NODE, "sh -s 2 2>&1", text=script)


def take_overs(checks: Checks, packages: Path) -> None:
    """The scripts of both kinds of package look at the result, and restart nothing."""
    folder = "/etc/systemd/system/corosync.service.d"  # systemd's watchdog would end the supervisor that is stopped below.
    run(NODE, f"mkdir -p {folder} && cat >{folder}/patient.conf", text="[Service]\nWatchdogSec=0\n")
    install(NODE, packages)
    pid = engine_pid(NODE)
    script = "{ /usr/libexec/motet/motet-upgrade; echo status $?; }"
    replaced = f"test /proc/{pid}/exe -ef /usr/sbin/motet && test /proc/$(pidof motet-sam)/exe -ef /usr/libexec/motet/engine/motet-sam"
    run(NODE, "cp /usr/sbin/motet /usr/libexec/motet/engine/motet-* /root")
    checks.that("a node that runs the installed programs needs nothing", said_by(script) == "status 0", said_by(script))

    run(NODE, "install motet /usr/sbin && install motet-* /usr/libexec/motet/engine")
    said = rpm_upgrade()
    checks.that("the RPM's script replaces supervisor and workers", succeeds(NODE, replaced) and "a restart is due" in said, said)
    run(NODE, "install /usr/bin/false /usr/sbin/motet")
    said = rpm_upgrade()
    left = engine_pid(NODE) == pid and "left running" in said and "restart" not in said
    checks.that("a broken program leaves the engine running, and that is said", left and succeeds(NODE, "motetctl status"), said)

    run(NODE, f"kill -STOP {pid}")
    said = said_by("dpkg -i packages/motet_*.deb")
    run(NODE, f"kill -CONT {pid}")
    checks.that("so does a supervisor that is late", engine_pid(NODE) == pid and "left running" in said and "restart" not in said, said)
    said = said_by(script)
    checks.that("and the script then completes the upgrade", said.endswith("status 0") and succeeds(NODE, replaced), said)

    run(NODE, "systemctl mask corosync")
    said = said_by("dpkg -i packages/motet_*.deb")
    checks.that("an engine whose unit is masked is taken over", succeeds(NODE, replaced) and "a restart is due" in said, said)
    run(NODE, "systemctl unmask corosync")

    # The same programs, as a release with other inner formats.
    mark = run(NODE, "motet --inner-formats")
    run(NODE, f"LC_ALL=C sed -i 's/{mark}/{mark.replace('inner', 'other')}/' /usr/sbin/motet /usr/libexec/motet/engine/motet-*")
    run(NODE, "systemctl restart motet")
    before = engine_pid(NODE), run(NODE, "pidof motet-sam")
    said = said_by("dpkg -i packages/motet_*.deb")
    stays = (engine_pid(NODE), run(NODE, "pidof motet-sam")) == before and not succeeds(NODE, replaced)
    checks.that("an engine with other inner formats is left alone", stays and "a restart is due to put this upgrade" in said, said)


def tidying(checks: Checks, packages: Path, own_corosync: bool) -> None:
    """No purge deletes what the engine of this machine runs with. The profile pkg.motet.nocorosync has no package corosync."""
    apt(NODE, "install corosync")
    run(NODE, "systemctl stop corosync && corosync-keygen && echo 'COROSYNC_OPTIONS=\" \"' >>/etc/default/corosync")
    write_corosync_conf(PAIR.replace("cipher: none", "cipher: aes256").replace("hash: none", "hash: sha256"))
    look = "sha256sum /etc/corosync/corosync.conf /etc/corosync/authkey /etc/default/corosync"
    before = run(NODE, look)
    starts = "systemctl restart corosync && timeout 15 sh -c 'until corosync-cmapctl -g totem.cluster_name | grep real; do sleep 1; done'"
    tool("copy", *(one for one in packages.glob("*.deb") if own_corosync or not one.name.startswith("corosync_")), f"{NODE}:/root/packages")
    apt(NODE, "install ./packages/*.deb")
    for words in ("install --reinstall ./packages/*.deb", "remove corosync", "purge '~c'"):
        said = apt(NODE, words)
        checks.that(f"configuration, options and key outlast apt {words}", said_by(look) == before, (said_by(look), said))
    checks.that("and the node starts", succeeds(NODE, starts) and succeeds(NODE, "motetctl status"), evidence(NODE)())

    run(NODE, "systemctl stop corosync && mv /etc/corosync/authkey /etc/motet")
    if own_corosync:
        run(NODE, "sed -i '/^totem {/a keyfile: /etc/motet/authkey' /etc/corosync/corosync.conf")
    else:
        run(NODE, "ln -s ../motet/authkey /etc/corosync/authkey")
    said = back_to_corosync(NODE)
    left = said_by("{ dpkg-divert --list motet; find /etc -name '*.distrib'; }")
    checks.that("the way back leaves no diversion", left == "", (left, said))
    said = apt(NODE, "purge '~c'")
    checks.that("a purge of Motet leaves the key that Corosync uses", succeeds(NODE, starts) and "/etc/motet stays" in said, said)
    checks.that("and removes the rest", not succeeds(NODE, "test -e /var/lib/motet || getent passwd motet-cpg"), said)


def arrangements(checks: Checks, packages: Path) -> None:
    """The check and apt name what a site has arranged for Corosync."""
    apt(NODE, "install corosync")
    tool("copy", *packages.glob("motet_*.deb"), f"{NODE}:/root")
    check = "dpkg -x motet_*.deb unpacked && unpacked/usr/bin/motetctl migrate --check"
    said = said_by(check)
    checks.that("Debian's own unit gets no note", "can be moved" in said and "systemd" not in said, said)
    unit = "/etc/systemd/system/corosync.service"
    run(NODE, f"cp /lib/systemd/system/corosync.service {unit}")
    run(NODE, f"mkdir {unit}.d; cat >{unit}.d/site.conf", text="[Service]\nExecStartPre=-/sbin/modprobe softdog\n")
    run(NODE, "echo Nice=-5 >>/lib/systemd/system/corosync.service; systemctl daemon-reload")
    checks.that("the check names an edit of Debian's unit", "corosync.service was edited" in said_by(check), said_by(check))
    wanted = (f"{unit} takes", f"{unit}.d/site.conf: ExecStartPre=-/sbin/modprobe softdog")
    for teller, said in (("the check", said_by(check)), ("apt", install(NODE, packages))):
        checks.that(f"{teller} names the copy and the drop-in", all(one in said for one in wanted), said)


def wrapped_corosync(checks: Checks, packages: Path) -> None:
    """A script that starts Corosync without exec is the unit's main process."""
    apt(NODE, "install corosync")
    folder = "/etc/systemd/system/corosync.service.d"
    run(NODE, "cat >/usr/local/sbin/corosync && chmod +x /usr/local/sbin/corosync", text="#!/bin/sh\n/usr/sbin/corosync -f\nexit $?\n")
    drop_in = "[Service]\nNotifyAccess=all\nExecStart=\nExecStart=/usr/local/sbin/corosync\n"
    run(NODE, f"systemctl stop corosync; mkdir -p {folder} && cat >{folder}/site.conf", text=drop_in)
    run(NODE, "systemctl daemon-reload && systemctl start corosync")
    before = run(NODE, "pgrep -x corosync")
    said = install(NODE, packages)
    checks.that("apt names the wrapper", "by exec, or" in said, said)
    checks.that("a Corosync behind a wrapper is left running", "left running" in said and said_by("pgrep -x corosync") == before, said)
    run(NODE, "sed -i 's|^/usr|exec &|' /usr/local/sbin/corosync && systemctl restart corosync")
    checks.soon("and the advice starts Motet", lambda: succeeds(NODE, "motetctl status"), 20, evidence(NODE))


def other_installations(checks: Checks, packages: Path) -> None:
    """Programs from "make install", or the static witness, have taken the place of the packages."""
    tool("copy", packages / "witness", f"{NODE}:/root")
    install(NODE, packages, "./witness/*.deb")
    run(NODE, "cp /usr/sbin/motet /usr/sbin/motet-witness /usr/local/sbin && touch /etc/motet/authkey /var/lib/motet-witness/demo")
    said = apt(NODE, "purge motet motet-witness")
    kept = "ls /etc/motet/motet.yaml /etc/motet/authkey /var/lib/motet-witness/demo && getent passwd motet-cpg"
    checks.that("a purge leaves the files of another installation, and says so", succeeds(NODE, kept) and said.count(" stay") == 2, said)


def modes_stay(checks: Checks, packages: Path) -> None:
    """What the administrator has chosen for the directories outlasts an upgrade and a start."""
    folders = "/etc/motet /etc/corosync /etc/corosync/uidgid.d /var/lib/motet /var/log/cluster /var/log/corosync /var/log/motet"
    look = f"stat -c '%a %G' {folders} | sort -u"
    install(NODE, packages)
    checks.that("new directories are root's, with mode 755", said_by(look) == "755 root", said_by(look))
    run(NODE, f"chmod 750 {folders}; chgrp adm {folders}")
    for command in ("dpkg -i packages/*.deb", "systemd-tmpfiles --create motet.conf", "systemctl restart motet"):
        run(NODE, command)
        checks.that(f"modes and groups stay through {command}", said_by(look) == "750 adm", said_by(f"ls -ld {folders}"))
    run(NODE, "systemctl stop motet && rm /var/lib/motet/ringid_* && chown nobody /var/lib/motet /var/log/cluster")
    run(NODE, "cat >>/etc/motet/motet.yaml", text="logging: {to_logfile: yes, logfile: /var/log/cluster/corosync.log}\n")
    run(NODE, "systemctl start motet")
    written = "ls /var/lib/motet/ringid_* && test -s /var/log/cluster/corosync.log && test $(stat -c %U /var/log/cluster) = nobody"
    checks.soon("directories of another user stay so, and are written", lambda: succeeds(NODE, written), 20, evidence(NODE))
    run(NODE, "systemctl stop motet && rm -r /var/lib/motet /var/log/cluster && systemctl start motet")
    checks.soon("a start makes the missing ones", lambda: succeeds(NODE, "ls /var/lib/motet/ringid_* /var/log/cluster"), 20, evidence(NODE))
    drop_in = "/etc/systemd/system/corosync.service.d"
    run(NODE, f"mkdir -p {drop_in} && cat >{drop_in}/modes.conf", text="[Service]\nStateDirectoryMode=0711\nLogsDirectoryMode=0700\n")
    run(NODE, "systemctl daemon-reload && systemctl restart motet")
    modes = said_by("stat -c %a /var/lib/motet /var/log/cluster /var/log/corosync /var/log/motet").split()
    checks.that("a drop-in sets the modes", modes == ["711", "700", "700", "700"], modes)
    run(NODE, "systemctl stop motet && mv /var/lib/motet /var/tmp && ln -s /var/tmp/motet /var/lib/motet")
    checks.that("a node does not start without the state behind a link", not succeeds(NODE, "systemctl start motet"), evidence(NODE)())
    told = "journalctl -u motet | grep '/var/lib/motet: its link cannot be followed.* /var/tmp'"
    checks.soon("and names the places that its unit hides", lambda: succeeds(NODE, told), 20, evidence(NODE))


def allow_writes(place: str) -> None:
    folder = "/etc/systemd/system/corosync.service.d"
    run(NODE, f"mkdir -p {folder} && cat >{folder}/logs.conf && systemctl daemon-reload", text=f"[Service]\nReadWritePaths=-{place}\n")


def mounted_directories(checks: Checks, packages: Path) -> None:
    """An umount that succeeds has unmounted, and the node does not depend on a disk for logs."""
    mount = "mount -t tmpfs linked-logs /mnt && mkdir /mnt/logs"
    run(NODE, f"{mount} && mkdir -p /etc/corosync && rm -rf /var/log/corosync && ln -s /mnt/logs /var/log/corosync")
    run(NODE, "echo 'mounted-logs /var/log/cluster tmpfs nofail' >>/etc/fstab")
    run(NODE, "systemctl daemon-reload && systemctl start var-log-cluster.mount")
    write_corosync_conf(PAIR + LOGGING)
    install(NODE, packages)
    told = "journalctl -u motet | grep 'corosync.log cannot be opened.*ReadWritePaths='"
    checks.soon("a log outside /var/log is warned of, with the remedy", lambda: succeeds(NODE, told), 20, evidence(NODE))
    pid = engine_pid(NODE)
    run(NODE, "umount /mnt && systemctl stop var-log-cluster.mount")
    checks.that("the node goes on when the disks for logs are unmounted", engine_pid(NODE) == pid != "0", evidence(NODE)())
    held = said_by(f"grep -e linked-logs -e mounted-logs /proc/{pid}/mountinfo")
    checks.that("and keeps neither mounted", held == "", held)
    run(NODE, f"{mount} && sed -i /^mounted-logs/s/nofail/nofail,unknown/ /etc/fstab")
    allow_writes("/mnt")
    checks.that("it starts although such a disk cannot be mounted", succeeds(NODE, "systemctl restart motet"), evidence(NODE)())
    checks.soon("with the remedy the log is written", lambda: succeeds(NODE, "test -s /mnt/logs/corosync.log"), 20, evidence(NODE))
    said = said_by("umount /mnt")
    checks.that("and umount says that its disk is busy", "busy" in said, said)
    run(NODE, "systemctl stop motet && mount -t tmpfs state /var/lib/motet && touch /var/lib/motet/events.log /etc/motet/authkey")
    run(NODE, "mv /etc/motet /srv && ln -s /srv/motet /etc/motet")
    said = apt(NODE, "purge motet")
    checks.that("a purge empties a mounted directory", said_by("ls /var/lib/motet") == "", said)
    checks.that("and names what it leaves behind a link", "/srv/motet stay" in said and succeeds(NODE, "ls /srv/motet/authkey"), said)


def links_stay(checks: Checks, packages: Path) -> None:
    """Without its link to the configuration, a node that moves would become a quorate cluster of its own."""
    linked = "/etc/corosync /var/lib/corosync /var/log/corosync"
    apt(NODE, "install corosync")
    run(NODE, f"systemctl stop corosync; for d in {linked}; do mkdir -p /srv$d && rmdir /srv$d && mv $d /srv$d && ln -s /srv$d $d; done")
    write_corosync_conf(PAIR + LOGGING)
    allow_writes("/srv/var/log/corosync")
    run(NODE, "chmod 750 /etc/corosync/uidgid.d")
    for name, step in (("the move", lambda: install(NODE, packages)), ("the way back", lambda: back_to_corosync(NODE))):
        said = step()
        links = said_by(f"find {linked} -maxdepth 0 -type l").split()
        checks.that(f"links in place of Corosync's directories outlast {name}", links == linked.split(), (said, links))
        mode = said_by("stat -c %a /etc/corosync/uidgid.d")
        checks.that("so does the mode of an empty uidgid.d", mode == "750", mode)
        run(NODE, "systemctl stop corosync; rm -f /srv/var/log/corosync/*; systemctl start corosync")
        works = "corosync-cmapctl -g totem.cluster_name | grep real && test -s /srv/var/log/corosync/corosync.log"
        checks.soon("and the node reads its file and writes its log there", functools.partial(succeeds, NODE, works), 20, evidence(NODE))
        run(NODE, "systemctl stop corosync")


def acls_stay(checks: Checks, packages: Path) -> None:
    """An ACL's mask stands in the group's bits of the mode, so the mode alone would give the group more than it had."""
    install(NODE, packages)
    run(NODE, "chmod 750 /etc/corosync/uidgid.d && setfacl -m u:nobody:rwx /etc/corosync/uidgid.d")
    run(NODE, "setfacl -d -m g:adm:r /var/log/corosync")
    look = "getfacl -p /etc/corosync/uidgid.d /var/log/corosync"
    before = run(NODE, look)
    said = back_to_corosync(NODE)
    checks.that("ACLs of empty directories outlast the way back", said_by(look) == before and "tar:" not in said, (said_by(look), said))


def late_log_disks(checks: Checks, packages: Path) -> None:
    """One disk for logs never appears, and another one needs the cluster."""
    install(NODE, packages)
    run(NODE, "cat >/usr/sbin/mount.hanging && chmod +x /usr/sbin/mount.hanging", text="#!/bin/sh\nexec sleep 600\n")
    run(NODE, "echo 'absent /var/log/corosync hanging nofail,x-systemd.mount-timeout=600' >>/etc/fstab")
    run(NODE, "echo 'shared /var/log/cluster tmpfs _netdev,nofail,x-systemd.requires=corosync.service' >>/etc/fstab")
    run(NODE, "systemctl stop motet && systemctl daemon-reload && systemctl start --no-block var-log-corosync.mount")
    checks.that("a node starts while the mount of a disk for logs hangs", succeeds(NODE, "timeout 60 systemctl start motet"))
    said = said_by("{ systemctl stop motet && timeout 60 systemctl start var-log-cluster.mount && systemctl stop motet && echo done; }")
    checks.that("and starts and stops with a mount that needs it", said == "done", said)


def without_address(checks: Checks, packages: Path) -> None:
    """A node that waits for a name does not hold apt up."""
    run(NODE, "mkdir -p /etc/corosync")
    write_corosync_conf(PAIR.replace("ring0_addr: n", "ring0_addr: later"))
    began = time.monotonic()
    said = install(NODE, packages)
    checks.that("apt ends while the node waits for its address", time.monotonic() - began < 150 and "in the background" in said, said)
    run(NODE, "systemctl kill -s HUP --kill-whom=main motet; sed -i 's/ n$/ n later/' /etc/hosts")
    checks.soon("and the node starts when it has it", ring_of(NODE, 1), 30, evidence(NODE))


def under_proxmox(checks: Checks, packages: Path) -> None:
    """Of Proxmox VE there is only the file by which the package knows it; the commands are those of pvecm."""
    run(NODE, "touch /usr/bin/pmxcfs")
    said = install(NODE, packages)
    run(NODE, "systemctl start corosync")
    checks.that("Proxmox VE: no starter cluster", not succeeds(NODE, "corosync-quorumtool -l || ls /etc/motet/motet.yaml"), said)
    checks.that("Proxmox VE: and no failed unit", not succeeds(NODE, "systemctl is-failed corosync"))
    write_corosync_conf()
    run(NODE, "systemctl start corosync")
    checks.that("Proxmox VE: the engine starts with corosync.conf", "cluster real" in said_by("motetctl status"), evidence(NODE)())


def in_a_container(checks: Checks, packages: Path) -> None:
    """With the rights that containers get, as docs/guide/installation.md lists them."""
    install(NODE, packages)
    run(NODE, "systemctl stop motet")
    usual = "+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot,+mknod,+setfcap"
    for who, rights in (("root", f"--bounding-set=-all,{usual}"), ("nobody", "--reuid=nobody --regid=nogroup --clear-groups")):
        run(NODE, f"rm -rf /run/motet /var/lib/motet; install -d -o {who} /run/motet /var/lib/motet")
        run(NODE, f"setsid setpriv {rights} corosync -f -l /run/motet/other.pid >log 2>&1 </dev/null &")
        checks.soon(f"a node runs as {who} in a container", ring_of(NODE, 1), 30, lambda: said_by("cat log"))
        notices = [line for line in said_by("motetctl status").splitlines() if "not enforced" in line]
        checks.that("and status names what is not enforced once", 0 < len(notices) == len(set(notices)), notices)
        run(NODE, "pid=$(cat /run/motet/other.pid) && kill $pid && timeout 20 tail --pid=$pid -f /dev/null")
    said = said_by("setpriv --bounding-set=-all motet --foreground 2>&1; echo status $?")
    checks.that("root without capabilities is told what it lacks", "CAP_SETUID" in said and said.endswith("status 3"), said)


def without_systemd(checks: Checks, packages: Path) -> None:
    """As when an image for containers is built: on the disk of a machine that is off."""
    tool("copy", *packages.glob("*.deb"), f"{NODE}:/root/packages")
    tool("off", NODE)
    disk = Path(os.environ.get("MACHINES_DIR", "/var/tmp")) / os.environ["MACHINES"] / NODE / "root"
    script = """set -e; export PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive; mount -t proc proc /proc; mount -t devtmpfs dev /dev
        apt-get -qq update; apt-get -q -y --allow-remove-essential purge systemd systemd-sysv systemd-standalone-sysusers+
        apt-get -q -y --allow-remove-essential install /root/packages/*.deb; test ! -e /usr/bin/systemctl; id motet-cpg; motet --check"""
    command = ["unshare", "--mount", "--net", "--pid", "--fork", "chroot", str(disk), "sh", "-c", script]
    done = subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)
    checks.that("the packages install without systemd", done.returncode == 0, done.stdout + done.stderr)


def check(checks: Checks, root: Path, packages: Path) -> None:
    """All parts."""
    parts: list[Callable[[Checks, Path], None]] = [first_installation, without_address, under_proxmox, in_a_container, without_systemd]
    parts += [modes_stay, links_stay, acls_stay, mounted_directories, late_log_disks, take_overs, arrangements, other_installations]
    parts += [wrapped_corosync, *(functools.partial(tidying, own_corosync=own) for own in (False, True))]
    for part in parts:
        tool("up", NODE, "--from", root)
        part(checks, packages)
        tool("down", NODE)
