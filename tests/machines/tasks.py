"""The manual's tasks, word for word, each on a new example cluster.

The `console` blocks are read as in tutorial.py. The prompt `all#` stands for every node. A command that only looks is repeated until it
prints what is shown, and a `diff` block is an edit of alpha's configuration. What a page says in words is done by BEFORE.
"""
import multiprocessing
import os
import re
import signal
import subprocess
import textwrap
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from example_cluster import NODES, ExampleCluster, make_image, until
from lab import HERE, Checks, run, tool
from tutorial import WAIT_SECONDS, Step, fits, steps

DOCS = HERE.parents[1] / "docs"
PATTERNS = ("tasks/*.md", "guide/upgrading.md", "troubleshooting/README.md")
PAGES = [page for pattern in PATTERNS for page in sorted(DOCS.glob(pattern))]
FILE = "/etc/motet/motet.yaml"
LOOKS = re.compile(
    r"motetctl (health|status|cluster (status|check)|quorum|links|why|members)|crm_mon|crm_resource .*--locate|"
    r"stonith_admin --(list|history)|corosync-quorumtool -s|systemctl status|cat |tail |grep |for .* grep "
)
FAILS = re.compile(r"Nothing was changed(?! \(--dry-run)|The change is not finished|Not ready for Corosync")
CLOSED = """nft add table inet filter
nft add chain inet filter input '{ type filter hook input priority 0; }'
nft add rule inet filter input meta l4proto udp drop"""
# A node that starts is alone for a moment. One that is in a ring of several when the others leave has lost its quorum.
LOST_QUORUM = "journalctl -u corosync -u motet -o cat | grep -A3 'left: [0-9]' | grep 'no quorum: '"
UPGRADE = "Upgrading"
AT_ONCE = 3
SWITCH_SECONDS = 40
FENCING_SECONDS = 12  # from a failure until the power is cut


def on(node: str, command: str) -> Callable[[ExampleCluster], object]:
    return lambda _: run(node, command)


def close_firewall(cluster: ExampleCluster) -> None:
    """The node is stopped meanwhile, or it would be fenced."""
    run("gamma", f"set -e; systemctl stop motet; {CLOSED}; systemctl start motet")
    for node in cluster.nodes[:-1]:
        run(node, CLOSED.rpartition("\n")[0])


def second_network(cluster: ExampleCluster) -> None:
    for number, node in enumerate(cluster.nodes, 1):
        run(node, f"ip address add 10.78.0.{number}/24 dev eth0")


def lose_all_but_the_backup(cluster: ExampleCluster) -> None:
    backup = run("alpha", "tar -c backup | base64")
    tool("down", *NODES)
    tool("up", *NODES, "--from", cluster.image)
    run("alpha", "base64 -d | tar -x", text=backup)


def pull_cable(cluster: ExampleCluster) -> None:
    port = ["ip", "-n", os.environ["MACHINES"], "link", "set", "dev", "gamma"]
    subprocess.run([*port, "down"], check=True, timeout=30)
    until("alpha", "stonith_admin --history gamma | grep -q 'was able\\|succe'")
    subprocess.run([*port, "up"], check=True, timeout=30)
    until("gamma", "motetctl health")


def reboot_switch(cluster: ExampleCluster) -> None:
    for node in cluster.nodes:
        run(node, CLOSED)
    time.sleep(SWITCH_SECONDS)
    for node in cluster.nodes:
        run(node, "nft delete table inet filter")


def move_to_knet(_: ExampleCluster) -> None:
    for step in tasks()["Move from udps to knet"]:
        good, said = edit(step.node, step.shown) if step.manner == "edit" else type_at(step.node, step)
        if not good:
            raise RuntimeError(f"{step.command}: {said}")


def pair_with_witness(cluster: ExampleCluster) -> None:
    cluster.start(NODES[:2], fencing=False)
    cluster.add_empty_machine("gamma")
    for step in tasks()["Fence a pair"][:2]:
        run(step.node, step.command)


START: dict[str, Callable[[ExampleCluster], None]] = {
    "Fence a pair": lambda cluster: cluster.start(NODES[:2], fencing=False),
    "Keep the service where it is in a split": pair_with_witness,
    "Move from knet to udps": lambda cluster: cluster.start(options="--transport knet"),
}
# For each heading: a part of a command, and what happens before the first command that has it.
BEFORE: dict[str, dict[str, Callable[[ExampleCluster], object]]] = {
    "Service or reboot a node": {"node start": lambda cluster: (cluster.power_off("gamma"), tool("up", "gamma"))},
    "Add a node": {
        "apt": lambda cluster: cluster.add_empty_machine("delta"),
        "stonith_admin": lambda cluster: cluster.add_fence_devices("delta"),
    },
    "Replace a dead node": {
        "": lambda cluster: cluster.destroy("gamma"),
        "apt": lambda cluster: cluster.add_empty_machine("delta"),
        "stonith_admin --list": lambda cluster: cluster.add_fence_devices("delta"),
    },
    "Open the firewall": {"": close_firewall},
    "Change addresses, or move to another network": {"": second_network},
    "Add a second link": {"": second_network},
    "Go back to Corosync": {"echo ready": move_to_knet},
    "Work on a switch": {"motetctl links": reboot_switch},
    "Fence a pair": {
        "apt": lambda cluster: cluster.add_empty_machine("gamma"),
        "stonith-enabled": lambda cluster: cluster.add_fence_devices("alpha", "beta"),
    },
    "Rebuild from a backup": {"node reset": lose_all_but_the_backup},
    "Recover when most nodes are lost": {"": lambda cluster: cluster.destroy("beta", "gamma")},
    UPGRADE: {"apt": lambda cluster: cluster.bring_packages(*NODES)},
    "A node is not quorate": {"": lambda cluster: cluster.destroy("beta", "gamma")},
    "A node will not join": {"": on("gamma", "systemctl stop motet; corosync-keygen -k /etc/motet/authkey; systemctl start motet")},
    "A node will not start": {"": on("gamma", f"systemctl stop motet; sed -i s/transport:/transprot:/ {FILE}; ! systemctl start motet")},
    "A node was fenced": {"": pull_cable},
    "After a repair": {"": on("gamma", "crm_standby -N beta -v on; systemctl stop pacemaker")},
    "A reload or a change is refused": {"": on("alpha", f"sed -i s/10.77.0.3/10.77.0.33/ {FILE}")},
}
NEW_KEY = {"Change the key", "Remove a node", "Replace a dead node", "Recover when most nodes are lost", "Rebuild from a backup"}
UNDISTURBED = {"Change a setting", "Change the key", "Change addresses, or move to another network", "Add a second link"}
KEEP_QUORUM = {"Move from knet to udps", "Move from udps to knet"}
FENCED = {"Fence a pair": ["beta", "beta"], "A node was fenced": ["gamma"]}


def steps_of(section: str) -> Iterator[Step]:
    for block, kind in re.findall(r"^( *```(console|diff)\n.*?^ *```)", section, re.M | re.S):
        block = textwrap.dedent(block)
        yield from steps(block) if kind == "console" else [Step("edit", "alpha", f"edit {FILE}", block.partition("\n")[2][:-3])]


def tasks() -> dict[str, list[Step]]:
    sections = [section for page in PAGES for section in re.split(r"^##? ", page.read_text(), flags=re.M)]
    found = [(section.partition("\n")[0], todo) for section in sections if (todo := list(steps_of(section)))]
    if len(dict(found)) != len(found):
        raise ValueError("two tasks have the same heading")
    return dict(found)


def edit(node: str, diff: str) -> tuple[bool, str]:
    old, new = ("".join(line[1:] for line in diff.splitlines(True) if line[0] != other) for other in "+-")
    text = run(node, f"cat {FILE}") + "\n"
    run(node, f"cat >{FILE}", text=text.replace(old, new))
    return text.count(old) == 1, text


def type_at(node: str, step: Step) -> tuple[bool, str]:
    looks = LOOKS.match(step.command) and step.shown
    end = time.monotonic() + (WAIT_SECONDS if looks else 0)
    while True:
        done = tool("run", node, "bash", "-c", f"exec 2>&1; {step.command}", check=False, text="", timeout=600)
        good = fits(step.shown, done.stdout) and bool(looks or done.returncode == bool(FAILS.search(step.shown)))
        if good or time.monotonic() > end:
            return good, f"status {done.returncode}:\n{done.stdout}"
        time.sleep(3)


def unshown_facts() -> dict[str, str]:
    """What the pages promise to change or to keep, and their output does not show."""
    return {
        "key": run("alpha", "sha256sum /etc/motet/authkey"),
        "version": run("alpha", "motet --version"),
        "last start": run("alpha", "cibadmin -Q -o status | grep address_last_0"),
    }


def follow(checks: Checks, cluster: ExampleCluster, heading: str) -> None:
    """Stops at the first command that goes wrong, as a reader would."""
    START.get(heading, ExampleCluster.start)(cluster)
    before, first = dict(BEFORE.get(heading, {})), unshown_facts()
    for step in tasks()[heading]:
        for part in [part for part in before if part in step.command]:
            before.pop(part)(cluster)
        for node in cluster.nodes if step.node == "all" else [step.node]:
            result = edit(node, step.shown) if step.manner == "edit" else type_at(node, step)
            if not checks.that(f"{heading}: {node}# {step.command.splitlines()[0]}", *result):
                return
    time.sleep(FENCING_SECONDS)
    changed = {name for name, fact in unshown_facts().items() if fact != first[name]}
    if heading not in UNDISTURBED:
        changed.discard("last start")
    wanted = {"key"} if heading in NEW_KEY else {"version"} if heading == UPGRADE else set()
    checks.that(f"{heading}: key, version and resource are as promised", changed == wanted, changed)
    checks.that(f"{heading}: all that the page says in words was done", not before, list(before))
    if heading in KEEP_QUORUM:
        lost = {node: lines for node in cluster.nodes if (lines := run(node, LOST_QUORUM, check=False))}
        checks.that(f"{heading}: no running node has lost quorum", not lost, lost)
    checks.that(f"{heading}: no node was fenced by accident", cluster.fenced == FENCED.get(heading, []), cluster.fenced)


def in_own_lab(lab: str, heading: str, root: Path, image: Path, packages: Path) -> bool:
    """In a process of its own, because the environment names the lab."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    os.environ["MACHINES"] = lab
    tool("down", "--all")
    checks, cluster = Checks(), ExampleCluster(root, image, packages)
    try:
        follow(checks, cluster, heading)
    finally:
        cluster.end()
    return not checks.bad


def check(checks: Checks, root: Path, packages: Path, earlier: Path) -> None:
    """$TASKS is a pattern that chooses headings."""
    chosen = [heading for heading in tasks() if re.search(os.environ.get("TASKS", ""), heading)]
    checks.that("tasks: the manual has the headings that the test names", bool(chosen) and {*START, *BEFORE} <= set(tasks()), list(tasks()))
    new, old = make_image("new", root, packages), make_image("old", root, earlier)
    with ProcessPoolExecutor(AT_ONCE, multiprocessing.get_context("spawn")) as pool:
        runs = [
            pool.submit(in_own_lab, f"{os.environ['MACHINES']}{number}", heading, root, old if heading == UPGRADE else new, packages)
            for number, heading in enumerate(chosen)
        ]
        for heading, one in zip(chosen, runs):
            checks.that(f"tasks: {heading}", not one.exception() and one.result(), one.exception() or "see above")
    tool("down", "new", "old")
