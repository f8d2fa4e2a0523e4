#!/usr/bin/env python3
# Runs first: Pacemaker takes its time.
"""Debian's Pacemaker, unmodified, on three Motet nodes over udps: it finds its cluster, starts a resource, does not notice the deaths of
our workers, moves the resource when a node dies, stops it without quorum and leaves in order. Then over knet, on a ring with a corosync
node, which is what a cluster is while it is moved from one to the other. Skipped where it is not installed."""
import grp
import json
import os
import shlex
import signal
import sys
import time

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, Cluster, binary, has_corosync, need_namespaces, wait_for
from harness.build import TOP
from harness.pacemaker import DAEMONS, WORKERS, Pacemaker, need_pacemaker

# Those that speak to the cluster themselves, each with its connection to cpg.
SPEAKERS = {"pacemakerd", "pacemaker-based", "pacemaker-fenced", "pacemaker-attrd", "pacemaker-controld"}
PATIENCE = 90

DUMMY = '<primitive id="dummy" class="ocf" provider="pacemaker" type="Dummy"><operations><op id="dummy-watch" name="monitor" interval="2s"/></operations></primitive>'


def agree(what, parts, online, quorum, resource=None, seconds=PATIENCE):
    """All of `parts` say the same; `resource`: True started on one of those online, False nowhere."""
    def now():
        places = set()
        for p in parts:
            said = p.status()
            if said is None or said[:2] != (online, quorum):
                return False
            places.add(said[2].get("dummy"))
        return resource is None or (len(places) == 1 and (places <= online if resource else places == {None}))
    return wait_for(what, now, seconds)


def through(sender, receivers, value):
    """A value that travels over cpg from one node to all."""
    sender.run("attrd_updater", "-n", "probe", "-U", value)
    return wait_for(f"value {value}", lambda: all(f'value="{value}"' in r.run("attrd_updater", "-n", "probe", "-Q", "-N", sender.name).stdout for r in receivers), 30)


def workers_die(checks, parts):
    checks.watch()
    before = [p.daemons() for p in parts]
    ring = [p.status() for p in parts]
    marks = [len(p.log()) for p in parts]
    for round_, victim in enumerate(WORKERS * 2):
        for p in parts:
            pid = p.pids().get(victim)
            if pid:
                os.kill(pid, signal.SIGKILL)
        checks.that(f"{victim} killed on all nodes at once: a value still reaches every node ({round_ // 4 + 1})", through(parts[round_ % 3], parts, f"after-{round_}"),
                    [p.log()[-1500:] for p in parts[:1]])
    checks.that("every Pacemaker daemon has stayed", [p.daemons() for p in parts] == before, (before, [p.daemons() for p in parts]))
    checks.steady("all nodes stay online, the resource where it was", [p.status() for p in parts] == ring, [p.status() for p in parts])
    noticed = [line for p, mark in zip(parts, marks) for line in p.log()[mark:].splitlines()
               if any(word in line for word in ("CS_ERR", "onnection to", "is now lost", "eft the cluster", "uorum lost", "isconnect"))]
    checks.steady("and their logs know nothing of it", not noticed, noticed[:5])


def limit_rights(cluster):
    """By the example of the manual."""
    with open(f"{TOP}/docs/reference/roles.md") as file:
        example = file.read().split("## Pacemaker")[1].split("```\n")[1]
    for node in cluster.nodes:
        folder = os.path.join(os.path.dirname(node.config), "uidgid.d")
        os.makedirs(folder, exist_ok=True)
        with open(f"{folder}/pacemaker", "w") as file:
            file.write(example)
    cluster.must(1, binary("corosync-cfgtool"), "-R")


def operator(checks, cluster, parts):
    refused = [e["text"] for node in cluster.nodes for e in node.events(kind="audit", allowed=False)]
    checks.that("with the roles of the manual Pacemaker is refused nothing", not refused, refused[:5])
    become = ("setpriv", "--reuid=nobody", "--regid=haclient", "--clear-groups")
    if parts[0].run(*become, binary("corosync-cfgtool"), "-h").returncode > 1:
        print("skip - an operator: the build tree is not readable for everybody")
        return
    for _ in range(60):  # the resource may be on its way to the node that came back
        seen = parts[0].run(*become, "crm_mon", "-1")
        if "No active resources" not in seen.stdout:
            break
        time.sleep(0.5)
    checks.that("an operator in haclient runs crm_mon", seen.returncode == 0 and "dummy" in seen.stdout, seen)
    parts[0].run(*become, binary("corosync-cfgtool"), "-k", "2")
    checks.that("and cannot kill a node, although Pacemaker has granted his group access",
                cluster.node(1).events(action="grant", allowed=True) and cluster.node(1).events(action="kill", allowed=False, role="read"), cluster.node(1).events(kind="audit"))


def items_removed(checks, cluster, parts):
    before = [p.daemons() for p in parts]
    for node in cluster.nodes:
        os.unlink(os.path.join(os.path.dirname(node.config), "uidgid.d/pacemaker"))
    for value in ("removed", "reloaded-again"):
        done = cluster.run(1, binary("corosync-cfgtool"), "-R")
        checks.that(f"uidgid {value}: the reload says what hacluster keeps", done.returncode == 0 and "hacluster keeps" in done.stderr, done)
        checks.that("and Pacemaker goes on", through(parts[0], parts, value) and [p.daemons() for p in parts] == before, parts[0].log()[-1500:])
    items = cluster.must(1, binary("corosync-cmapctl"), "uidgid.")
    checks.that("as a member, and its group has nothing left", "role (str) = member" in items and ".gid." not in items and "(u8)" not in items, items)
    cluster.must(1, binary("corosync-cmapctl"), "-s", f"uidgid.gid.{grp.getgrnam('haclient').gr_gid}", "u8", "1")
    done = cluster.run(1, binary("corosync-cfgtool"), "-R")
    checks.that("after a new grant, as Pacemaker's start gives it, a reload ends the warning",
                done.returncode == 0 and "hacluster keeps" not in done.stderr and through(parts[0], parts, "granted"), done)


def begin(checks, cluster, name):
    parts = [Pacemaker(cluster, n) for n in range(1, cluster.n + 1)]
    everyone = {p.name for p in parts}
    for p in parts:
        p.prepare()
        p.start()
    checks.that(f"{name}: three nodes are online and have quorum", agree("three nodes", parts, everyone, True), [p.status() for p in parts] + [p.log()[-1500:] for p in parts[:1]])
    one = parts[0]
    one.run("crm_attribute", "-t", "crm_config", "-n", "stonith-enabled", "-v", "false")
    made = one.run("cibadmin", "-o", "resources", "-C", "-X", DUMMY)
    checks.that(f"{name}: a resource is accepted", made.returncode == 0, made.stderr)
    checks.that(f"{name}: and started on one node", agree("the resource", parts, everyone, True, True), [p.status() for p in parts])
    return parts, everyone


def blocked_shutdown(checks, parts):
    """What motetctl asks a node before it stops a member."""
    one = parts[0]

    def obstacle():
        orders = [{"protocol": 1, "do": "lock"}, {"protocol": 1, "do": "predict", "names": [p.name for p in parts], "pacemaker": True}]
        lines = " ".join(shlex.quote(json.dumps(order)) for order in orders)
        return json.loads(one.must("sh", "-c", f"printf '%s\\n' {lines} | {binary('motetctl')} agent").splitlines()[-1])["obstacle"]

    members = "".join(f'<primitive id="{name}" class="ocf" provider="pacemaker" type="Dummy"/>' for name in ("lower", "upper"))
    one.must("cibadmin", "-o", "resources", "-C", "-X", f'<group id="both">{members}</group>')
    one.run("crm_resource", "--wait", timeout=PATIENCE)
    for unmanaged, blocks in (("dummy", False), ("upper", True)):
        one.must("crm_resource", "-r", unmanaged, "--meta", "-p", "is-managed", "-v", "false")
        said = obstacle()
        right = "cannot stop lower" in said if blocks else not said
        checks.that(f"motetctl knows whether an unmanaged {unmanaged} blocks a shutdown", right, said)
        one.must("crm_resource", "-r", unmanaged, "--meta", "-d", "is-managed")
    one.must("cibadmin", "-D", "-X", '<group id="both"/>')
    one.run("crm_resource", "--wait", timeout=PATIENCE)


def comment_in_cib(checks, one):
    """Pacemaker stores comments, and nothing in them counts."""

    def fencers(first="true"):
        order = shlex.quote(json.dumps({"protocol": 1, "do": "look", "names": ["n9"]}))
        return json.loads(one.must("unshare", "--mount", "sh", "-ec", f"{first}; echo {order} | {binary('motetctl')} agent").splitlines()[-1])["fencers"]

    def store(value):
        pair = '<nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="{}"/>'.format
        options = f'<cluster_property_set id="cib-bootstrap-options"><!-- {pair("false")} -->{pair(value)}</cluster_property_set>'
        one.must("cibadmin", "--replace", "--scope=crm_config", "--xml-text", f"<crm_config>{options}</crm_config>")

    checks.that("without fencing motetctl wants no device", not fencers(), fencers())
    damage = "mount -t tmpfs tmpfs /var/lib/pacemaker/cib; echo '<cib' >/var/lib/pacemaker/cib/cib.xml"
    checks.that("a damaged CIB does not show that fencing is off", "n9" in fencers(damage), fencers(damage))
    store("true")
    checks.that("with it, a comment does not hide that no device can fence a node", wait_for("the stored CIB", fencers, PATIENCE), fencers())
    store("false")


def move_away(checks, name, parts, place):
    """Standby of the node that has the resource."""
    one = parts[0]
    one.run("crm_standby", "-N", place, "-v", "on")
    checks.that(f"{name}: standby moves it away", wait_for("the move", lambda: (one.status() or (0, 0, {}))[2].get("dummy", place) != place, PATIENCE), one.status())
    one.run("crm_standby", "-N", place, "-D")
    agree("the move everywhere", parts, {p.name for p in parts}, True, True)


def node_dies(checks, name, parts, everyone):
    place = parts[0].status()[2].get("dummy")
    victim = next(p for p in parts if p.name == place)
    rest = [p for p in parts if p is not victim]
    victim.kill()
    checks.that(f"{name}: the death of its node moves it to another", agree("failover", rest, everyone - {place}, True, True), [p.status() for p in rest])
    victim.cluster.sh("start", victim.number)
    victim.start()
    checks.that(f"{name}: the node comes back", agree("three nodes again", parts, everyone, True, True), [p.status() for p in parts])


def motet(checks):
    with Cluster("mmm", token=1000, rr="no") as cluster:
        limit_rights(cluster)
        parts, everyone = begin(checks, cluster, "Motet")
        for p in parts:
            maps = {name: open(f"/proc/{pid}/maps").read() for name, pid in p.daemons().items()}
            foreign = [n for n, text in maps.items() if n in SPEAKERS and (f"{LIBRARIES}/libcpg.so.4" not in text or "/lib/x86_64-linux-gnu/libcpg" in text)]
            checks.that(f"{p.name}: all its daemons run, on our libraries", set(maps) == DAEMONS and not foreign, (set(maps), foreign))
        workers_die(checks, parts)
        move_away(checks, "Motet", parts, parts[0].status()[2]["dummy"])
        node_dies(checks, "Motet", parts, everyone)

        comment_in_cib(checks, parts[0])
        operator(checks, cluster, parts)
        items_removed(checks, cluster, parts)

        alone, *others = parts
        for p in others:
            p.kill()
        checks.that("without quorum it is stopped", agree("the loss of quorum", [alone], {alone.name}, False, False), alone.status())
        for p in others:
            cluster.sh("start", p.number)
            p.start()
        checks.that("with quorum it is started again", agree("quorum again", parts, everyone, True, True), [p.status() for p in parts])

        cfgtool = binary("corosync-cfgtool")
        refused = parts[2].run(cfgtool, "-H")
        checks.that("while Pacemaker runs it refuses an orderly stop of the node", "Could not shutdown" in refused.stdout + refused.stderr and
                    agree("no change", parts, everyone, True, True), refused)
        os.kill(parts[2].daemons()["pacemakerd"], signal.SIGTERM)
        checks.that("Pacemaker ends in order", wait_for("its end", lambda: not parts[2].daemons(), PATIENCE), parts[2].daemons())
        checks.that("the others see it leave, quorum stays", agree("the leave", parts[:2], {"n1", "n2"}, True, True), [p.status() for p in parts[:2]])
        parts[2].run(cfgtool, "-H")
        checks.that("then the node stops", wait_for("its end", lambda: not parts[2].pids(), 30), (parts[2].pids(), cluster.log(3)[-800:]))
        checks.that("and has left", agree("the leave of the node", parts[:2], {"n1", "n2"}, True, True), [p.status() for p in parts[:2]])
        for p in parts[:2]:
            bad = [line for line in cluster.log(p.number).splitlines() if " error " in line]
            checks.that(f"{p.name}: our log shows no error", not bad, bad[:3])


def mixed(checks):
    with Cluster("cmm", transport="knet", crypto="aes256/sha256", token=1000, rr="no") as cluster:
        parts, everyone = begin(checks, cluster, "mixed")
        blocked_shutdown(checks, parts[1:] + parts[:1])
        checks.that("mixed: a value of a corosync node reaches all, and one of a Motet node", through(parts[0], parts, "from-corosync") and through(parts[1], parts, "from-motet"), "")
        for target in ("n1", "n2"):   # onto corosync, then away from it
            place = parts[0].status()[2].get("dummy")
            parts[0].run("crm_resource", "--move", "-r", "dummy", "-N", target)
            checks.that(f"mixed: it moves from {place} to {target}", wait_for("the move", lambda: all((p.status() or (0, 0, {}))[2].get("dummy") == target for p in parts), PATIENCE), [p.status() for p in parts])
            parts[0].run("crm_resource", "--clear", "-r", "dummy")
        node_dies(checks, "mixed", parts, everyone)


def main():
    need_namespaces()
    need_pacemaker()
    checks = Checks()
    motet(checks)
    if not has_corosync():
        print("skip - the mixed ring: corosync is not installed")
    else:
        mixed(checks)
    checks.end()


if __name__ == "__main__":
    main()
