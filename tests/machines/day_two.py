"""One change of a cluster after the other, on machines as apt leaves them, with real ssh and a resource of Pacemaker's."""
import itertools
from pathlib import Path

from cluster_tools import does, votes
from fencing import AGENT, write
from lab import Checks, apt, evidence, install, members, numbers, online, place_of_work, root_of, run, succeeds, tool

NODES = ("alpha", "beta", "gamma", "delta", "epsilon")
FIRST, SECOND = NODES[:2]
ARBITER = "delta"
IMAGE = "image"  # stays off, as the others would see what it writes
RECORDER = "/usr/lib/ocf/resource.d/test/Recorder"
RESOURCES = {
    "work": '<primitive id="work" class="ocf" provider="test" type="Recorder"/>',
    "trial": '<primitive id="trial" class="ocf" provider="pacemaker" type="Dummy"/>',
}
PLACE = f'<rsc_location id="place" rsc="work" node="{FIRST}" score="100"/>'
NOWHERE_ELSE = (
    '<rsc_location id="only" rsc="work"><rule id="only-rule" score="-INFINITY">'
    f'<expression id="only-name" attribute="#uname" operation="ne" value="{FIRST}"/></rule></rsc_location>'
)
FILE = "/etc/motet/motet.yaml"
SLOW_START_SECONDS = 12  # Pacemaker allows 20


def prepare(root: Path, packages: Path, nodes: tuple[str, ...] = NODES) -> dict[str, int]:
    """Machines with the packages that trust each other's ssh; the last part of the address of each."""
    tool("up", IMAGE, "--from", root)
    install(IMAGE, packages, "pacemaker", "pacemaker-cli-utils")
    write(IMAGE, RECORDER, AGENT)
    run(IMAGE, f"chmod 755 {RECORDER}; touch /var/lib/records; systemctl mask postgresql")
    run(IMAGE, "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cp ~/.ssh/id_ed25519.pub ~/.ssh/authorized_keys")
    run(IMAGE, 'echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >~/.ssh/known_hosts; sync')
    tool("off", IMAGE)
    tool("up", *nodes, "--from", root_of(IMAGE))
    return numbers(nodes)


def history(nodes: tuple[str, ...] = NODES) -> list[tuple[str, str]]:
    """Each start and stop of the resource with its machine, in the order of time."""
    lines = [(*line.split(), node) for node in nodes for line in (root_of(node) / "var/lib/records").read_text().splitlines()]
    return [(what, node) for _, what, node in sorted(lines)]


def never_ran_twice(checks: Checks, nodes: tuple[str, ...] = NODES) -> None:
    """Each start is followed by its own stop."""
    pairs = itertools.zip_longest(history(nodes)[::2], history(nodes)[1::2])
    good = all(start[0] == "start" and stop in (None, ("stop", start[1])) for start, stop in pairs)
    checks.that("the resource has never run twice", good, history(nodes))


def define(checks: Checks, node: str, name: str) -> None:
    """A resource, without fencing."""
    checks.soon(f"{node}: Pacemaker answers", lambda: succeeds(node, "crm_attribute -n stonith-enabled -v false"), 90, evidence(node))
    run(node, f"cibadmin --create --scope resources --xml-text '{RESOURCES[name]}'")


def define_work(checks: Checks) -> None:
    """The resource that is watched. It prefers the first node from its first start on."""
    checks.soon("Pacemaker has the first node", lambda: online(FIRST, FIRST), 90, evidence(FIRST))
    run(FIRST, "crm_attribute -t rsc_defaults -n target-role -v Stopped")
    define(checks, FIRST, "work")
    run(FIRST, f"cibadmin --create --scope constraints --xml-text '{PLACE}' && crm_attribute -t rsc_defaults -n target-role -D")


def works(checks: Checks, *nodes: str) -> None:
    """These are the cluster: one ring, one file, one key, all well, Pacemaker has them, and the resource runs."""
    healthy = r"motetctl health | grep -E '^OK|^WARNING.*\[node-lost\]$'"  # some steps switch a node off
    checks.soon("all are healthy", lambda: all(succeeds(node, healthy) for node in nodes), 60, evidence(FIRST))
    files = {run(node, f"cat {FILE} /etc/motet/authkey | sha256sum") for node in nodes}
    checks.that(f"{len(nodes)} nodes have the same files", len(files) == 1 and members(FIRST) == len(nodes), files)
    checks.soon("Pacemaker has them", lambda: all(online(FIRST, node) for node in nodes), 60, evidence(FIRST))
    checks.soon(f"the resource runs on {FIRST}", lambda: history(nodes)[-1:] == [("start", FIRST)], 60, evidence(FIRST))


def change_nodes(checks: Checks, word: dict[str, str]) -> None:
    """A machine with a resource of its own joins, is removed and boots; a dead one is replaced."""
    define(checks, "delta", "trial")
    checks.soon("the new machine has a resource", lambda: succeeds("delta", "grep -q trial /var/lib/pacemaker/cib/cib.xml"), 30)
    said = run(SECOND, f"motetctl node add {word['delta']} 2>&1", check=False)
    checks.that("it is refused for that", "resources of its own (trial)" in said and members(FIRST) == 3, said)
    does(checks, SECOND, f"motetctl node add {word['delta']} --drop-resources")
    works(checks, *NODES[:4])
    checks.that("its Pacemaker can read the key of remote nodes", succeeds("delta", "runuser -u hacluster -- wc /etc/pacemaker/authkey"))
    run(FIRST, f"cibadmin --create --scope constraints --xml-text '{NOWHERE_ELSE}'")
    said = run(SECOND, f"motetctl node remove {FIRST} 2>&1", check=False)
    checks.that("a node whose resource cannot move is not removed", "work" in said and "--drop-resources" in said, said)
    run(FIRST, f"cibadmin --delete --xml-text '{NOWHERE_ELSE}'")
    does(checks, SECOND, "motetctl node remove delta")
    checks.that("Pacemaker has forgotten it", not succeeds(FIRST, "cibadmin -Q --scope nodes | grep delta"), evidence(FIRST)())
    tool("off", "delta")
    tool("up", "delta")
    checks.that("it stays quiet after a reboot", not succeeds("delta", "systemctl is-active corosync pacemaker"), evidence("delta")())
    tool("off", "gamma")
    checks.soon("one is dead", lambda: members(FIRST) == 2, 60)
    does(checks, FIRST, f"motetctl node replace gamma {word['epsilon']}")


def change_settings(checks: Checks, number: dict[str, int], nodes: tuple[str, ...]) -> None:
    """The key, a timer that one node misses, an address, a link."""
    last = nodes[-1]
    does(checks, last, "motetctl key rotate")
    tool("off", last)
    checks.soon("one is down", lambda: members(FIRST) == 2, 60)
    does(checks, FIRST, f"sed -i 's/^totem:/&\\n  token: 4000/' {FILE} && motetctl apply")
    tool("up", last)
    checks.soon("it is found out", lambda: all(succeeds(node, "motetctl status | grep totem.token") for node in (FIRST, last)), 60)
    does(checks, FIRST, "motetctl apply")
    run(last, "ip address add 10.77.0.200/24 dev eth0")
    does(checks, FIRST, f"sed -i '/ring0_addr/s/10.77.0.{number[last]}\\b/10.77.0.200/' {FILE} && motetctl apply")
    for node in nodes:
        run(node, f"ip address add 10.78.0.{200 if node == last else number[node]}/24 dev eth0")
    does(checks, FIRST, f"sed -i '/ring0_addr/{{p;s/ring0/ring1/;s/10.77/10.78/}}' {FILE} && motetctl apply")


def add_arbiter(checks: Checks, address: str) -> None:
    """The machine that was removed becomes the pair's arbiter."""
    apt(ARBITER, "install corosync-qnetd")
    for node in (FIRST, SECOND):
        apt(node, "install corosync-qdevice")
    does(checks, FIRST, f"corosync-qdevice-net-certutil -Q -n demo {ARBITER} {FIRST} {SECOND}")
    device = f"device: {{model: net, votes: 1, net: {{host: {address}, algorithm: ffsplit}}}}"
    does(checks, FIRST, f"sed -i 's/two_node:.*/two_node: 0\\n  {device}/' {FILE} && motetctl apply")
    checks.soon("the arbiter votes", lambda: all(votes(node) == "3 3" for node in (FIRST, SECOND)), 60, evidence(FIRST))
    checks.that("also after a boot", all(succeeds(node, "systemctl is-enabled corosync-qdevice") for node in (FIRST, SECOND)))
    for node in (FIRST, SECOND):
        run(node, f"sed -i 's/host: {address}/host: {ARBITER}/' {FILE}")
    said = run(FIRST, "corosync-cfgtool -R; motetctl health", check=False)
    checks.that("after a plain reload Health names the old arbiter", f"net.host {address}" in said, said)
    does(checks, FIRST, "motetctl apply")
    checks.that("both ask the new one", all(succeeds(node, f"corosync-qdevice-tool -s | grep {ARBITER}:") for node in (FIRST, SECOND)))
    does(checks, FIRST, f"sed -i '/device:/d; s/two_node: 0/two_node: 1/' {FILE} && motetctl apply")
    states = [run(node, "systemctl is-enabled corosync-qdevice; pgrep -c corosync-qdevi", check=False) for node in (FIRST, SECOND)]
    checks.that("without the arbiter its daemon is stopped and disabled", all(one.split() == ["disabled", "0"] for one in states), states)


def check(checks: Checks, root: Path, packages: Path) -> None:
    """The resource stops only where its node restarts."""
    number = prepare(root, packages)
    word = {name: f"{name}=10.77.0.{last}" for name, last in number.items()}
    does(checks, FIRST, f"motetctl create --start --transport knet --name demo {word['alpha']} {word['beta']} {word['gamma']}")
    define_work(checks)
    works(checks, *NODES[:3])
    three = (FIRST, SECOND, "epsilon")
    change_nodes(checks, word)
    works(checks, *three)
    change_settings(checks, number, three)
    works(checks, *three)
    checks.that("the resource has never stopped", history() == [("start", FIRST)], history())

    does(checks, SECOND, f"sed -i 's/transport: knet/transport: udps/' {FILE} && motetctl apply --restart")
    checks.that("all speak udps", all(succeeds(node, "motetctl status | grep '^Transport *udps'") for node in three))
    does(checks, SECOND, "motetctl cluster restart")
    works(checks, *three)
    so_far = history()
    does(checks, FIRST, "motetctl cluster stop")
    checks.that("nothing was moved", history() == [*so_far, ("stop", FIRST)], history())
    checks.that("nothing runs", history()[-1][0] == "stop" and not any(succeeds(node, "systemctl is-active corosync") for node in three))
    run(FIRST, f"sed -i '1a [ $1 != start ] || sleep {SLOW_START_SECONDS}' {RECORDER}")
    does(checks, FIRST, "motetctl cluster start")
    checks.that("it has waited for a resource that starts slowly", history()[-1] == ("start", FIRST), history())
    run(FIRST, f"sed -i 2d {RECORDER}")
    works(checks, *three)
    so_far = history()
    does(checks, SECOND, "motetctl node remove epsilon")
    checks.that("no controller knows it", not any(succeeds(node, "crm_node -l | grep epsilon") for node in (FIRST, SECOND)))
    checks.soon("a pair has the resource", lambda: place_of_work(FIRST) == FIRST and members(FIRST) == 2, 60, evidence(FIRST))
    add_arbiter(checks, f"10.77.0.{number[ARBITER]}")
    works(checks, FIRST, SECOND)
    checks.that("the resource has not stopped for the pair or its arbiter", history() == so_far, history())
    never_ran_twice(checks)
    does(checks, FIRST, "motetctl report report.tgz && tar -xzOf report.tgz motet-report/node2-beta/journal | grep -q 'reload: '")
