"""Debian's Ansible and Puppet manage a pair of Motet nodes that have no ssh between them; and packages are exchanged under running
programs."""
from pathlib import Path

from lab import Checks, apt, back_to_corosync, engine_pid, evidence, install, numbers, online, ring_of, run, succeeds, tool

NODES, MANAGER = ("v", "w"), "manager"
PACKAGES = """
    corosync corosync-qdevice pacemaker pacemaker-cli-utils crmsh needrestart openssh-server sudo python3-apt ansible
    puppet-agent puppet-module-voxpupuli-corosync puppet-module-puppetlabs-augeas-core
    libmicrohttpd12 libqb-dev librdmacm1 libxml2 libarchive13
    +corosync +lib(cfg|cmap|corosync-common|cpg|quorum|votequorum)[0-9]+
""".split()
ANSIBLE = "LC_ALL=C.UTF-8 ANSIBLE_HOST_KEY_CHECKING=0 ANSIBLE_PIPELINING=1 ansible"


def exchange(checks: Checks, packages: Path) -> None:
    """Nothing is stopped first. A script stands in for pmxcfs and others, which keep their libraries and outlive Corosync."""
    node = NODES[0]
    run(node, "cat >client.py", text="import ctypes, time; ctypes.CDLL('libquorum.so.5'); time.sleep(3000)")
    for unit in ("pve-cluster", "other"):
        run(node, f"systemd-run --unit {unit} python3 /root/client.py")
    tool("copy", *packages.glob("motet_*.deb"), f"{node}:/root")
    said = run(node, "dpkg -x motet_*.deb unpacked && unpacked/usr/bin/motetctl migrate --check 2>&1", check=False)
    checks.that("the unpacked motetctl prints the steps of this machine", "systemctl stop other pacemaker pve-cluster\n" in said, said)
    pids = "systemctl show -p MainPID --value pve-cluster; systemctl show -p MainPID --value other"
    pmxcfs, other = run(node, pids).split()
    said = install(node, packages)
    checks.that("Motet takes the place of a running Corosync", succeeds(node, "motetctl status && systemctl is-active pacemaker"), said)
    after = run(node, pids).split()
    checks.that("pve-cluster is restarted", after[0] not in (pmxcfs, "0"), said)
    checks.that("another client is only named", after[1] == other and f"restarted: python3 (pid {other})" in said, said)
    run(node, "systemctl stop pve-cluster other")
    pids = "pidof motet-membership pacemakerd"
    before = run(node, pids)
    said = apt(node, "install --reinstall ./packages/*.deb") + run(node, "needrestart -l -r a 2>&1", check=False)
    checks.that("needrestart leaves an upgrade in place alone", run(node, pids) == before and "deferred" in said, said)


def with_ansible(checks: Checks) -> None:
    key = run(MANAGER, "ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cat .ssh/id_ed25519.pub")
    for node in NODES:
        run(node, "mkdir -p .ssh && cat >.ssh/authorized_keys", text=key + "\n")
    tool("copy", f"{NODES[0]}:/usr/share/doc/motet/examples/ansible.yml", f"{MANAGER}:/root")
    run(MANAGER, "corosync-keygen -k authkey && cat >inventory", text="\n".join(("[cluster]", *NODES)))
    entries = "".join(f"node {{\nname: {name}\nnodeid: {n}\nring0_addr: 10.77.0.{n}\n}}\n" for name, n in numbers(NODES).items())

    def play(totem: str) -> tuple[str, list[bool]]:
        """What it says, and which nodes were restarted."""
        text = f"totem {{\nversion: 2\ncluster_name: managed\nsecauth: on\n{totem}}}\nnodelist {{\n{entries}}}\n"
        run(MANAGER, "cat >corosync.conf", text=text + "quorum {\nprovider: corosync_votequorum\ntwo_node: 1\n}\n")
        before = [engine_pid(node) for node in NODES]
        said = run(MANAGER, f"{ANSIBLE}-playbook -i inventory ansible.yml 2>&1")
        return said, [engine_pid(node) != pid for node, pid in zip(NODES, before)]

    play("")
    checks.soon("the playbook makes a cluster", ring_of(NODES[0], 2), 30, evidence(NODES[0]))
    said, _ = play("")
    checks.that("a second run changes nothing", said.count("changed=0") == 2, said)
    said, restarted = play("token: 7000\n")
    checks.that("a timer is reloaded", not any(restarted) and "7000" in run(NODES[1], "corosync-cmapctl -g totem.token"), said)
    said, restarted = play("link_mode: active\n")
    checks.that("the link mode gets its restarts", all(restarted) and succeeds(NODES[1], "motetctl config needs"), said)
    for state in ("present", "latest"):
        said = run(MANAGER, f"{ANSIBLE} -i inventory cluster -m apt -a 'name=corosync state={state}' 2>&1")
        checks.that(f"Ansible finds corosync {state}", said.count('"changed": false') == 2, said)


def with_puppet(checks: Checks) -> None:
    addresses = [f"10.77.0.{number}" for number in numbers(NODES).values()]
    manifest = f"""class {{ 'corosync': cluster_name => 'puppet', enable_secauth => true, authkey => '/root/key',
        manage_pacemaker_service => true, enable_pacemaker_service => true,
        version_corosync => 'latest', set_votequorum => true, quorum_members => {addresses}, quorum_members_names => {list(NODES)} }}"""
    apply = "puppet apply --color=false --detailed-exitcodes site.pp 2>&1; echo status $?"
    for node in NODES:
        run(node, "seq 2000 >key; rm /etc/corosync/corosync.conf; cat >site.pp", text=manifest)
        said = run(node, apply)
        checks.that(f"{node}: Puppet sets Motet up", said.endswith("status 2") and "cluster puppet" in run(node, "motetctl status"), said)
    checks.soon("Pacemaker is online on Puppet's cluster", lambda: online(*NODES), 120, evidence(NODES[0]))
    said = run(NODES[0], apply)
    checks.that("a second run of Puppet changes nothing", said.endswith("status 0"), said)
    for name, words in (("corosync", "A new membership"), ("motet", "starts as node")):
        checks.that(f"journalctl -t {name} finds Motet", words in run(NODES[0], f"journalctl -t {name} _PID={engine_pid(NODES[0])}"))


def check(checks: Checks, root: Path, packages: Path) -> None:
    tool("up", MANAGER, *NODES, "--from", root)
    exchange(checks, packages)
    install(NODES[1], packages)
    for node in (MANAGER, *NODES):
        run(node, "mkdir -p .ssh; systemctl kill -s KILL pacemaker; systemctl stop pacemaker; rm -f /var/lib/pacemaker/cib/*")
    with_ansible(checks)
    with_puppet(checks)
    node = NODES[0]
    run(node, "systemctl stop pacemaker corosync; systemd-run --unit pve-cluster python3 /root/client.py")
    said = back_to_corosync(node)
    run(node, "systemctl start corosync pacemaker")
    kept = "test ! -e /usr/sbin/motet && test -e /usr/sbin/corosync-qdevice && systemctl is-enabled corosync"
    checks.that("the way back, from under the pin, removes only Motet", succeeds(node, kept), said)
    checks.soon("and Corosync joins", ring_of(node, 2), 60, evidence(node))
    renewed = "grep 'libquorum.*[0-9]$' /proc/$(systemctl show -p MainPID --value pve-cluster)/maps"
    checks.soon("a pve-cluster that was left running gets Corosync's libraries", lambda: succeeds(node, renewed), 30, lambda: said)
    tool("down", MANAGER, *NODES)
