"""pcs and crmsh as Debian 13 has them, on machines that get Motet's packages in the same apt command."""
import time
from pathlib import Path

from lab import Checks, apt, back_to_corosync, engine_pid, evidence, install, members, numbers, place_of_work, quorate
from lab import ring_of, run, succeeds, tool

NODES, ARBITER = ("x", "y", "z"), "k"
FIRST = NODES[0]
PASSWORD = "only-for-this-test"
KNET_DOWN_SECONDS = 15  # until a link that only knet has lost would be reported


def does(checks: Checks, node: str, command: str) -> None:
    """A command that must succeed; what follows would mean nothing without it."""
    done = tool("run", node, "bash", "-c", command, check=False, text="", timeout=400)
    good = done.returncode == 0
    if not checks.that(f"{node}: {command}", good, "" if good else evidence(node)() + done.stdout + done.stderr):
        raise RuntimeError("the steps after it are left out")


def authenticate(checks: Checks, *nodes: str) -> None:
    """pcs on the first node may command these."""
    for node in nodes:
        run(node, f"echo hacluster:{PASSWORD} | chpasswd")
    command = f"pcs host auth {' '.join(nodes)} -u hacluster -p {PASSWORD}"
    checks.soon(command, lambda: succeeds(FIRST, command), 90, lambda: run(FIRST, f"{command} 2>&1", check=False))


def ring_id(node: str) -> str:
    """Changes when anybody leaves or joins."""
    return run(node, "corosync-quorumtool -s | grep 'Ring ID'", check=False)


def votes(node: str) -> str:
    """Expected and present."""
    return " ".join(run(node, "corosync-quorumtool -s | awk '/^(Expected|Total) votes/ {print $3}'", check=False).split())


def set_up(checks: Checks) -> None:
    """Two nodes, a resource, a third node."""
    does(checks, FIRST, "pcs cluster setup web x y --start --enable --wait=120")
    checks.that("both run that cluster", all(members(node) == 2 and "cluster web" in run(node, "motetctl status") for node in "xy"))
    for verb, state in (("enable", "enabled"), ("disable", "disabled"), ("enable", "enabled")):
        said = run(FIRST, f"pcs cluster {verb} && pcs status")
        checks.that(f"pcs status says {state} after pcs cluster {verb}", f"corosync: active/{state}" in said, said)
    does(checks, FIRST, "pcs property set stonith-enabled=false && pcs resource create work ocf:pacemaker:Dummy --wait=120")
    does(checks, FIRST, "pcs cluster node add z --start --enable --wait=120")
    checks.soon("three nodes are in the ring", lambda: all(members(node) == 3 for node in NODES), 60, evidence("z"))


def change(checks: Checks) -> None:
    """A second link and other encryption, without anybody leaving the ring; a quorum device comes and goes."""
    number, ring = numbers(NODES), ring_id(FIRST)
    for node in NODES:
        run(node, f"ip address add 10.78.0.{number[node]}/24 dev eth0")
    does(checks, FIRST, "pcs cluster link add " + " ".join(f"{node}=10.78.0.{number[node]}" for node in NODES))
    connected = "corosync-cfgtool -n | grep -c 'LINK: 1 .* enabled connected' | grep -qx 2"
    checks.soon("the new link is up between all nodes", lambda: all(succeeds(node, connected) for node in NODES), 60, evidence(FIRST))
    for cipher, hashing, model, word in (("none", "none", "nss", "UNENCRYPTED"), ("aes128", "sha512", "openssl", ", encrypted")):
        does(checks, FIRST, f"pcs cluster config update crypto cipher={cipher} hash={hashing} model={model}")
        for node in NODES:
            asked = f"corosync-cmapctl -g totem.crypto_cipher | grep -q {cipher} && motetctl status | grep -q '^Transport.*{word}'"
            checks.soon(f"{node}: cipher {cipher} is in force", lambda: succeeds(node, asked), 30, evidence(node))
    checks.that("the ring is still the same", ring_id(FIRST) == ring, (ring, ring_id(FIRST)))
    # A node that starts from the file is heard only by those who really use what the file says.
    does(checks, "z", "pcs cluster stop && pcs cluster start --wait=120")
    checks.soon("a restarted node joins with the new encryption", ring_of("z", 3), 60, evidence("z"))

    authenticate(checks, ARBITER)
    does(checks, FIRST, f"pcs quorum device add model net host={ARBITER} algorithm=lms")
    checks.soon("the device's votes count", lambda: all(votes(node) == "5 5" for node in NODES), 90, lambda: votes(FIRST))
    does(checks, FIRST, "pcs quorum device remove")
    checks.soon("and have gone with it", lambda: all(votes(node) == "3 3" for node in NODES), 60, lambda: [votes(node) for node in NODES])


def report_and_kill(checks: Checks) -> None:
    """Both look for a process called corosync."""
    does(checks, FIRST, "crm_report --single-node --from '2000-01-01 0:0' --as-directory /root/report")
    found = run(FIRST, "find report -size +0 -type f -printf '%f\\n'").split()
    wanted = {"corosync.conf", "corosync.dump", "corosync.quorum", "corosync-blackbox-live.txt"}
    checks.that("the report has the engine's file, map, quorum and flight data", wanted <= set(found), wanted - set(found))
    # Pacemaker's unit would be restarted after a second and pull the engine in again, as it does with Corosync.
    run("z", "systemctl stop pacemaker")
    does(checks, "z", "pcs cluster kill")
    checks.soon("the node is out of the ring", ring_of(FIRST, 2), 30, evidence("z"))
    time.sleep(3)
    checks.that("and stays down", engine_pid("z") == "0" and not succeeds("z", "pgrep ^motet"), evidence("z")())
    does(checks, "z", "pcs cluster start --wait=120")


def with_both_transports(checks: Checks) -> None:
    """udps beside knet, as the manual has it, lasts through a new node, a new link and a new key."""
    number = numbers(NODES)

    def all_use_both(links: int) -> bool:
        used = f"test $(motetctl links | grep -c ' udps$') = {2 * links} && ! motetctl links | grep DOWN"
        return all(succeeds(node, f"motetctl status | grep '^Transport *knet and udps, encrypted' && {used}") for node in NODES)

    does(checks, FIRST, "pcs cluster setup large x y --start --enable --wait=120 && pcs property set stonith-enabled=false")
    does(checks, FIRST, "sed -i 's/^ *transport: knet/&\\n    transport_next: udps/' /etc/corosync/corosync.conf && pcs cluster sync")
    for node in NODES[:2]:
        does(checks, node, "pcs cluster stop && pcs cluster start --wait=120")
    does(checks, FIRST, "pcs cluster node add z --start --enable --wait=120")
    checks.soon("the new node speaks both transports too", lambda: all_use_both(1), 60, evidence("z"))
    ring, key = ring_id(FIRST), run("z", "sha256sum /etc/corosync/authkey")
    for node in NODES:
        run(node, f"ip address replace 10.78.0.{number[node]}/24 dev eth0")
    does(checks, FIRST, "pcs cluster link add " + " ".join(f"{node}=10.78.0.{number[node]}" for node in NODES))
    checks.soon("and so does a new link", lambda: all_use_both(2), 60, evidence(FIRST))
    does(checks, FIRST, "pcs cluster authkey corosync")
    time.sleep(KNET_DOWN_SECONDS)
    checks.that("a new key costs no link", run("z", "sha256sum /etc/corosync/authkey") != key and all_use_both(2), evidence(FIRST)())
    checks.that("the ring is the same after link and key", ring_id(FIRST) == ring, (ring, ring_id(FIRST)))
    does(checks, "z", "pcs cluster stop && pcs cluster start --wait=120")
    time.sleep(KNET_DOWN_SECONDS)
    checks.that("a restarted node is reached over both with the new key", all_use_both(2), evidence("z")())
    does(checks, FIRST, "pcs cluster destroy --all --force")


def with_pcs(checks: Checks, root: Path, packages: Path) -> None:
    """The life of a cluster."""
    tool("up", *NODES, ARBITER, "--from", root)
    for node in NODES:
        install(node, packages, "pacemaker", "pacemaker-cli-utils", "pcs", "corosync-qdevice")
    apt(ARBITER, "install pcs corosync-qnetd")
    authenticate(checks, *NODES)
    set_up(checks)
    change(checks)
    report_and_kill(checks)
    does(checks, FIRST, "pcs cluster destroy --all --force")
    for node in NODES:
        left = run(node, "pgrep -a '^(motet|corosync)'; systemctl is-enabled corosync; ls /etc/motet/* /etc/corosync/*.conf", check=False)
        checks.that(f"{node}: no engine runs or would start", left == "disabled", left)
    with_both_transports(checks)


def with_crmsh(checks: Checks, root: Path, packages: Path) -> None:
    """A cluster of one node; then what the package called corosync does to apt."""
    node = "m"
    tool("up", node, "--from", root)
    install(node, packages, "pacemaker", "crmsh")
    does(checks, node, "crm cluster init --yes --name crm")
    checks.that("Motet runs that cluster", quorate(node) and "cluster crm" in run(node, "motetctl status"), evidence(node)())
    does(checks, node, "crm configure primitive work ocf:pacemaker:Dummy")
    checks.soon("with a resource", lambda: place_of_work(node) == node, 60, evidence(node))
    does(checks, node, "crm corosync set totem.token 7000 && crm corosync reload && corosync-cmapctl -g totem.token | grep 7000")
    run(node, "sed -i.real '/^Package: corosync$/,/^$/s/^Version:.*/Version: 9.0-1/' /srv/debian/Packages")
    said = apt(node, "--simulate full-upgrade") + run(node, "apt-cache policy corosync")
    run(node, "cat /srv/debian/Packages.real >/srv/debian/Packages")
    checks.that("apt does not take a newer corosync for an upgrade", "9.0-1" in said and "Remv" not in said and "Inst " not in said, said)
    does(checks, node, "crm cluster stop")
    said = back_to_corosync(node)
    run(node, "crm cluster start")
    back = "test ! -e /usr/sbin/motet && corosync-quorumtool -s && systemctl is-active pacemaker"
    checks.soon("two apt commands lead back to Debian's corosync", lambda: succeeds(node, back), 60, lambda: said)
