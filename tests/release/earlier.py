#!/usr/bin/env python3
"""earlier.py TREE: what the last release has stored, and the programs that were linked with it, work with this build.

last_release.py makes TREE."""

import gzip
import json
import os
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import Checks, Cluster, binary, check_traffic, load, wait_for
from harness.own_witness import OwnWitness, has_vote, name_witness
from harness.witness import Witness, upsets, wait_together

CONFIG = "quorum: {provider: corosync_votequorum, expected_votes_tracking: 1}\n"
TOOLS = {
    ("corosync-cfgtool", "-s"): "Local node ID 1",
    ("corosync-cmapctl", "totem.cluster_name"): "= loopback",
    ("corosync-cpgtool",): "Group Name",
    ("corosync-quorumtool", "-s"): "Quorate:          Yes",
}

checks = Checks()


def old(program):
    return str(tree / program)


def with_old_libraries(node):
    node.before = ["env", f"LD_LIBRARY_PATH={tree}/libs/client/.libs"]


def sequence(node):
    said = node.run("corosync-quorumtool", "-s").stdout
    return int(said.split("Ring ID:")[1].split()[0].split(".")[1], 16)


def expected_votes(node):
    return int(node.run("corosync-quorumtool", "-s").stdout.split("Expected votes:")[1].split()[0])


def state():
    """The earlier release runs with the configuration and the key too."""
    with Cluster(3, "udps", start=False, extra=CONFIG) as cluster:
        for node in cluster.nodes:
            with_old_libraries(node)
            node.program = old("motet")
            node.start()
        cluster.wait_members(3, seconds=60)
        first = cluster.node(1)
        cluster.must(1, old("corosync-quorumtool"), "-e", 4)
        wait_for("the votes on disk", lambda: any(path.stat().st_size for path in Path(first.state_dir).glob("ev_tracking")), 30)
        before = sequence(first)
        events = json.loads(cluster.must(1, old("motetctl"), "--runtime-dir", first.run_dir, "--json", "events"))["events"]
        for node in cluster.nodes:
            node.stop()
            node.before, node.program = [], ""
        stored = {path.name: path.read_bytes() for path in Path(first.state_dir).glob("*.log")}
        checks.that("the earlier release has logged events", events and "events.log" in stored, list(stored))
        for node in cluster.nodes:
            node.start()
        cluster.wait_members(3, seconds=60)
        checks.that("the ring's number goes on", sequence(first) > before, (before, sequence(first)))
        checks.that("the highest expected votes are kept", expected_votes(first) == 4, expected_votes(first))
        now = first.events()
        lost = [event for event in events if not any(event.items() <= each.items() for each in now)]
        checks.that(f"its {len(events)} events are shown with all their fields", not lost, lost[:3])
        for name, content in stored.items():
            checks.that(f"{name} is kept whole", Path(first.state_dir, name).read_bytes().startswith(content))


def clients():
    with Cluster(2, extra=CONFIG) as cluster:
        first = cluster.node(1)
        with_old_libraries(first)
        loaded = cluster.must(1, "ldd", binary("ordercheck"))
        checks.that("the clients of node 1 load the earlier libraries", f"{tree}/libs/client/.libs/libcpg" in loaded, loaded)
        members = load(cluster, "earlier", 3)
        for (program, *words), wanted in TOOLS.items():
            done = cluster.run(1, old(program), *words)
            checks.that(f"its {program} works", done.returncode == 0 and wanted in done.stdout, done)
        check_traffic(checks, "its libcpg beside ours", [member.finish() for member in members])


def replicas():
    """The example of its manual page counts its runs in a directory."""
    manual = gzip.decompress((tree / "usr/share/man/man3/rsm_overview.3.gz").read_bytes()).decode()
    page = manual.partition(".SH EXAMPLES\n.nf\n")[2].partition("\n.fi\n")[0]
    with Cluster(1) as cluster:
        source, program = cluster.write("rsm.c", page.replace("\\-", "-").replace("\\e", "\\")), cluster.file("rsm")
        folders = [f"-I{tree}/usr/include", f"-L{tree}/libs/client/.libs"]
        with_old_libraries(cluster.node(1))
        cluster.must(1, "cc", *folders, "-o", program, source, "-lmotet-rsm", "-lcpg", "-lcorosync_common")
        runs = [cluster.must(1, program, cluster.file("runs")) for _ in range(2)]
        cluster.node(1).before = []
        runs += [cluster.must(1, program, cluster.file("runs")) for _ in range(2)]
        checks.that("its program and directory go on with our libmotet-rsm", runs == [f"run {n}\n" for n in (1, 2, 3, 4)], runs)


def locks():
    with Cluster(2, start=False, extra=CONFIG) as cluster:
        cluster.node(2).program = old("motet")
        for node in cluster.nodes:
            node.start()
        cluster.wait_members(2, seconds=60)
        tokens = []
        for number, program in [(n, each) for n in (1, 2) for each in (old("motetctl"), binary("motetctl"))] * 2:
            tokens.append(int(cluster.must(number, program, "lock", "-w", 20, "job", "--", "printenv", "MOTET_LOCK_TOKEN")))
        checks.that("tokens rise with either motetctl on either node", tokens == sorted(set(tokens)), tokens)


def witness():
    """Its directory has the key, the record and the identity. The node that is not upgraded is away meanwhile."""
    with Cluster(2, "udps", token=1000, start=False) as cluster:
        one, two = cluster.nodes
        name_witness(cluster, "127.0.0.3")
        two.program = old("motet")
        clients = [Witness(cluster, node.start().number) for node in cluster.nodes]
        wait_together(clients)
        voter = OwnWitness(cluster, "witness", [old("motet-witness")])
        voter.add(one.ctl("witness", "key").stdout).check_returncode()
        voter.start("127.0.0.3")
        wait_for("the vote of its witness", lambda: has_vote(one) and has_vote(two), 60)
        began = wait_together(clients)
        two.kill()
        wait_together(clients[:1])
        record = voter.listed()
        voter.command[0] = binary("motet-witness")
        checks.that("our witness reads its record", voter.listed() == record and ": node 1" in record, (record, voter.listed()))
        voter.start("127.0.0.3")
        wait_for("the identity", lambda: one.report("status")["membership"]["witness_state"]["identity"], 60)
        client = Witness(cluster, two.start().number)
        wait_together([clients[0], client])
        checks.steady("a lone survivor keeps quorum through the upgrade of the witness", not upsets(clients[:1], began), clients[0].words)
        wait_for("the vote of our witness", lambda: has_vote(two), 60)
        began = wait_together([clients[0], client])
        one.kill()
        wait_together([client])
        checks.steady("its node goes on with our witness", not upsets([client], began), client.words)


if __name__ == "__main__":
    tree = Path(os.path.abspath(sys.argv[1]))
    state()
    clients()
    replicas()
    locks()
    witness()
    checks.end()
