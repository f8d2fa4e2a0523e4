"""A cluster under Pacemaker through its life, with one command of motetctl for each task and real ssh between the machines."""
from pathlib import Path

from cluster_tools import does
from lab import Checks, evidence, install, members, numbers, online, place_of_work, root_of, run, succeeds, tool

NODES = ("alpha", "beta", "gamma", "delta", "epsilon", "zeta")
FIRST, SECOND = NODES[:2]
RESOURCE = (
    '<primitive id="work" class="ocf" provider="pacemaker" type="Dummy"><operations>'
    '<op id="work-monitor" name="monitor" interval="10s"/></operations></primitive>'
)
PLACE = f'<rsc_location id="place" rsc="work" node="{FIRST}" score="100"/>'


def prepare(root: Path, packages: Path) -> dict[str, str]:
    """Machines with the packages that trust each other's ssh; the word for each that motetctl takes."""
    tool("up", FIRST, "--from", root)
    install(FIRST, packages, "pacemaker", "pacemaker-cli-utils")
    # What Pacemaker has learnt of the one-node cluster of the package would not fit.
    run(FIRST, "systemctl kill -s KILL pacemaker; systemctl disable -q --now pacemaker")
    run(FIRST, "systemctl stop motet; rm -f /var/lib/pacemaker/cib/*")
    run(FIRST, "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cp ~/.ssh/id_ed25519.pub ~/.ssh/authorized_keys")
    run(FIRST, 'echo "10.77.0.* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >~/.ssh/known_hosts; sync')
    tool("off", FIRST)
    tool("up", *NODES[1:], "--from", root_of(FIRST))
    tool("up", FIRST)
    return {name: f"{name}=10.77.0.{number}" for name, number in numbers(NODES).items()}


def works(checks: Checks, *nodes: str) -> None:
    """These are the cluster: one ring, one file, one key, all well, and Pacemaker has them."""
    for node in nodes:
        run(node, "systemctl enable -q --now pacemaker")
    checks.soon("all are healthy", lambda: all(succeeds(node, "motetctl health") for node in nodes), 60, evidence(FIRST))
    files = {run(node, "cat /etc/motet/motet.yaml /etc/motet/authkey | sha256sum") for node in nodes}
    checks.that(f"{len(nodes)} nodes have the same files", len(files) == 1 and members(FIRST) == len(nodes), files)
    checks.soon("Pacemaker has them", lambda: all(online(FIRST, node) for node in nodes), 120, evidence(FIRST))


def check(checks: Checks, root: Path, packages: Path) -> None:
    """Three, five, a dead one replaced, a new key, a change that one misses, two."""
    word = prepare(root, packages)
    does(checks, FIRST, f"motetctl create --start --name demo {word['alpha']} {word['beta']} {word['gamma']}")
    works(checks, *NODES[:3])
    run(FIRST, "crm_attribute -t crm_config -n stonith-enabled -v false")
    run(FIRST, f"cibadmin --create --scope resources --xml-text '{RESOURCE}'; cibadmin --create --scope constraints --xml-text '{PLACE}'")
    checks.soon("the resource runs", lambda: place_of_work(FIRST) == FIRST, 60, evidence(FIRST))
    # The agent removes this file when it is stopped.
    started = "stat -c '%i %y' /run/Dummy-work.state /run/resource-agents/Dummy-work.state 2>/dev/null; true"
    since = run(FIRST, started)

    does(checks, SECOND, f"motetctl node add {word['delta']} {word['epsilon']}")
    works(checks, *NODES[:5])
    tool("off", "gamma")
    checks.soon("one is dead", lambda: members(FIRST) == 4, 60)
    does(checks, "delta", f"motetctl node replace gamma {word['zeta']}")
    five = (FIRST, SECOND, "delta", "epsilon", "zeta")
    works(checks, *five)
    does(checks, "zeta", "motetctl key rotate")
    works(checks, *five)

    tool("off", "epsilon")
    checks.soon("one is down", lambda: members(FIRST) == 4, 60)
    does(checks, FIRST, "sed -i 's/^totem:/&\\n  token: 4000/' /etc/motet/motet.yaml && motetctl apply")
    tool("up", "epsilon")
    checks.soon("it is found out", lambda: all(succeeds(node, "motetctl status | grep totem.token") for node in (FIRST, "epsilon")), 60)
    does(checks, FIRST, "motetctl apply")
    works(checks, *five)

    does(checks, SECOND, "motetctl node remove delta epsilon zeta")
    works(checks, FIRST, SECOND)
    checks.that("the resource has never stopped", since != "" and run(FIRST, started) == since, evidence(FIRST)())
    does(checks, FIRST, "motetctl report report.tgz && tar -xzOf report.tgz motet-report/node2-beta/journal | grep -q 'reload: '")
