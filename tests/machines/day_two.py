"""The tasks of docs/guide/operations.md, on machines as apt leaves them, with real ssh and a resource of Pacemaker's."""
from pathlib import Path

from cluster_tools import does
from lab import Checks, evidence, install, members, numbers, online, place_of_work, root_of, run, succeeds, tool

NODES = ("alpha", "beta", "gamma", "delta", "epsilon")
FIRST, SECOND = NODES[:2]
RESOURCE = (
    '<primitive id="{0}" class="ocf" provider="pacemaker" type="Dummy"><operations>'
    '<op id="{0}-monitor" name="monitor" interval="10s"/></operations></primitive>'
)
PLACE = f'<rsc_location id="place" rsc="work" node="{FIRST}" score="100"/>'
# The agent makes this file when it is started, and removes it when it is stopped.
STARTED = "stat -c '%i %y' /run/Dummy-work.state /run/resource-agents/Dummy-work.state 2>/dev/null; true"
FILE = "/etc/motet/motet.yaml"


def prepare(root: Path, packages: Path) -> dict[str, int]:
    """Machines with the packages that trust each other's ssh; the last part of the address of each."""
    tool("up", FIRST, "--from", root)
    install(FIRST, packages, "pacemaker", "pacemaker-cli-utils")
    run(FIRST, "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cp ~/.ssh/id_ed25519.pub ~/.ssh/authorized_keys")
    run(FIRST, 'echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >~/.ssh/known_hosts; sync')
    tool("off", FIRST)
    tool("up", *NODES[1:], "--from", root_of(FIRST))
    tool("up", FIRST)
    return numbers(NODES)


def define(checks: Checks, node: str, name: str) -> None:
    """A resource, without fencing."""
    checks.soon(f"{node}: Pacemaker answers", lambda: succeeds(node, "crm_attribute -n stonith-enabled -v false"), 90, evidence(node))
    run(node, f"cibadmin --create --scope resources --xml-text '{RESOURCE.format(name)}'")


def works(checks: Checks, *nodes: str) -> None:
    """These are the cluster: one ring, one file, one key, all well, Pacemaker has them, and the resource runs once."""
    checks.soon("all are healthy", lambda: all(succeeds(node, "motetctl health") for node in nodes), 60, evidence(FIRST))
    files = {run(node, f"cat {FILE} /etc/motet/authkey | sha256sum") for node in nodes}
    checks.that(f"{len(nodes)} nodes have the same files", len(files) == 1 and members(FIRST) == len(nodes), files)
    checks.soon("Pacemaker has them", lambda: all(online(FIRST, node) for node in nodes), 60, evidence(FIRST))
    checks.soon("the resource runs once", lambda: [node for node in nodes if run(node, STARTED)] == [FIRST], 60, evidence(FIRST))


def change_nodes(checks: Checks, word: dict[str, str]) -> None:
    """A machine with a resource of its own joins, is removed and boots; a dead one is replaced."""
    define(checks, "delta", "trial")
    checks.soon("the new machine has a resource", lambda: succeeds("delta", "grep -q trial /var/lib/pacemaker/cib/cib.xml"), 30)
    said = run(SECOND, f"motetctl node add {word['delta']} 2>&1", check=False)
    checks.that("it is refused for that", "resources of its own (trial)" in said and members(FIRST) == 3, said)
    does(checks, SECOND, f"motetctl node add {word['delta']} --drop-resources")
    works(checks, *NODES[:4])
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


def check(checks: Checks, root: Path, packages: Path) -> None:
    """The resource stops only where its node restarts."""
    number = prepare(root, packages)
    word = {name: f"{name}=10.77.0.{last}" for name, last in number.items()}
    does(checks, FIRST, f"motetctl create --start --transport knet --name demo {word['alpha']} {word['beta']} {word['gamma']}")
    define(checks, FIRST, "work")
    run(FIRST, f"cibadmin --create --scope constraints --xml-text '{PLACE}'")
    works(checks, *NODES[:3])
    since, three = run(FIRST, STARTED), (FIRST, SECOND, "epsilon")
    change_nodes(checks, word)
    works(checks, *three)
    change_settings(checks, number, three)
    works(checks, *three)
    checks.that("the resource has never stopped", since != "" and run(FIRST, STARTED) == since, evidence(FIRST)())

    does(checks, SECOND, f"sed -i 's/transport: knet/transport: udps/' {FILE} && motetctl apply --restart")
    checks.that("all speak udps", all(succeeds(node, "motetctl status | grep '^Transport *udps'") for node in three))
    does(checks, FIRST, "motetctl cluster stop")
    checks.that("nothing runs", not any(run(node, STARTED) or succeeds(node, "systemctl is-active corosync") for node in three))
    does(checks, FIRST, "motetctl cluster start")
    works(checks, *three)
    does(checks, SECOND, "motetctl node remove epsilon")
    checks.soon("a pair has the resource", lambda: place_of_work(FIRST) == FIRST and members(FIRST) == 2, 60, evidence(FIRST))
    does(checks, FIRST, "motetctl report report.tgz && tar -xzOf report.tgz motet-report/node2-beta/journal | grep -q 'reload: '")
