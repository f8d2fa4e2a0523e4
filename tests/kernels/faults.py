"""What is done to a cluster. Most faults strike alpha: it has the file system, and the fence delay would let it win a race."""

import contextlib
import os
import signal
import subprocess
import time

from clusters import TOKEN_SECONDS, T
from rack import Wrong

WORKERS = ("cpg", "quorum", "confdb", "sam", "admin")
MAIN = "$(systemctl show -p MainPID --value corosync)"
MEMBERSHIP = "$(pidof motet-membership || pidof corosync)"


def endanger(cluster):
    cluster.before_fault()
    cluster.rack.spared = cluster.nodes[1:]


def expect_fencing(cluster):
    cluster.rack.wait("a node to be fenced", lambda: len(cluster.rack.running()) < len(cluster.nodes))


def allow_fencing(cluster):
    """Without DLM, Pacemaker may spare one of three nodes that is back in time."""
    if cluster.file_system == "gfs2" or cluster.has_switch:
        return expect_fencing(cluster)
    end = time.monotonic() + 3 * T
    cluster.rack.wait("the ring to change", lambda: not cluster.rack.is_on("alpha") or time.monotonic() > end)
    cluster.rack.run("beta", "crm_resource --wait --timeout 300s")


def power(cluster):
    endanger(cluster)
    cluster.rack.vms("off", "alpha")


def cut(cluster):
    if cluster.pacemaker and cluster.has_switch:  # under emulation a fence agent can need longer than the guide's delay
        cluster.rack.run("alpha", "crm_resource -r fence-alpha -p pcmk_delay_base -v 60; crm_resource --wait")
    endanger(cluster)
    if len(cluster.nodes) == 2:
        cluster.rack.spared = ("alpha",)
    cluster.rack.vms("cut", "alpha")
    expect_fencing(cluster)


def dead_link(cluster):
    """Beta still reaches both of the others. DLM needs every connection, so one end has to go, and that is the higher id."""
    if len(cluster.nodes) == 2:
        return cut(cluster)
    cluster.before_fault()
    cluster.rack.spared = cluster.nodes[:-1]
    for node in (cluster.nodes[0], cluster.nodes[-1]):
        subprocess.run(["ip", "-n", cluster.rack.folder.name, "link", "set", "dev", f"{node}-0", "type", "bridge_slave", "isolated", "on"],
                       check=True, timeout=60)
    expect_fencing(cluster)


def short_pause(cluster):
    cluster.before_fault()
    for kind in ("pause", "stall"):
        cluster.rack.vms(kind, "alpha", TOKEN_SECONDS * 0.7)
        cluster.rack.stay(T)


def long_pause(cluster):
    """A paused node of a pair that ran again before it is fenced would race like one that was cut off."""
    endanger(cluster)
    pid = cluster.rack.pid("alpha")
    os.kill(pid, signal.SIGSTOP)
    try:
        expect_fencing(cluster) if cluster.has_switch else cluster.rack.stay(1.5 * T)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)
    expect_fencing(cluster)


# An installation leaves the first of these warnings, and a fault the second. An emulated machine often has the others.
WELL = r"motetctl status >/run/said; ! grep '^  ! ' /run/said | grep -Ev '\[(restart-needed|node-lost|node-paused|token-late)]'"


def workers(cluster):
    cluster.before_fault()
    cluster.rack.run("alpha", "kill -STOP $(pidof corosync)")
    for name in WORKERS:
        for how in ("KILL", "STOP"):
            pid = cluster.rack.run("alpha", f"pid=$(pidof motet-{name}); kill -{how} $pid; echo $pid")
            cluster.rack.until("alpha", f"test ! -e /proc/{pid}; {WELL}", 90)
    cluster.rack.stay(T)


def signalled(how, process, then=expect_fencing):
    def fault(cluster):
        endanger(cluster)
        cluster.rack.run("alpha", f"kill -{how} {process}")
        then(cluster)

    return fault


def restart(cluster):
    """In maintenance mode where the storage bears that; then an umount, and an orderly restart."""
    cluster.rack.on_all("rm /run/writer.fast")
    cluster.restart_under_mount()
    cluster.unmount_and_return()
    if cluster.file_system == "gfs2":
        cluster.stop("alpha")
        cluster.goes_on(without="alpha")
        cluster.start("alpha")


def by_hand(cluster):
    cluster.rack.spared = [node for node in cluster.nodes if node != "beta"]
    cluster.follow_guide("Try it")
    expect_fencing(cluster)


def install(cluster, nodes, packages):
    for node in nodes:
        cluster.rack.vms("copy", *packages, f"{node}:/root/packages")
    return cluster.rack.on_all("DEBIAN_FRONTEND=noninteractive apt-get -q -y install ./packages/*.deb", nodes)


def migration(cluster, packages):
    for node in cluster.nodes:
        cluster.stop(node)
        install(cluster, [node], packages)
        cluster.goes_on(without=node)
        cluster.start(node)
    cluster.rack.on_all("motetctl status")


def upgrade(cluster, packages):
    """The installation replaces no process, and a file system can leave alpha before the restart."""
    engine = "pidof motet-membership motet-cpg motet-quorum motet-confdb"
    before = cluster.rack.on_all(engine)
    install(cluster, cluster.nodes, packages)
    cluster.unmount_and_return()
    if cluster.rack.on_all(engine) != before:
        raise Wrong("the installation has replaced a process")
    cluster.restart_all()
    if any(set(old.split()) & set(new.split()) for old, new in zip(before, cluster.rack.on_all(engine))):
        raise Wrong("a node was not restarted")


FAULTS = {
    "power": power,
    "cut": cut,
    "dead-link": dead_link,
    "short-pause": short_pause,
    "long-pause": long_pause,
    "workers": workers,
    "kill-membership": signalled("KILL", MEMBERSHIP, allow_fencing),
    "stop-membership": signalled("STOP", MEMBERSHIP, allow_fencing),
    "kill-supervisor": signalled("KILL", MAIN),
    "stop-supervisor": signalled("STOP", MAIN),
    "kill-namesake": signalled("KILL", "$(pidof corosync)"),
    "restart": restart,
    "by-hand": by_hand,
}
MOTET_ONLY = ("workers", "kill-supervisor", "stop-supervisor", "kill-namesake")
