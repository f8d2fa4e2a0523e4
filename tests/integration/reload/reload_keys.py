#!/usr/bin/env python3
"""Each key that the schema calls changeable is changed by a reload. The running node is then like one that has started from the new file.

The keys of a group are added one by one. Node 2 is compared with itself after a restart, which it survives in the ring only if it used
the same links and the same encryption before; then one reload takes the group away again.
"""
# Runs first: it restarts a node for each group of keys

import contextlib
import os
import signal
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, Late, freeze, has_knet, schema, wait_for

KEYS = schema.keys()
NOT_HERE = {
    "resources.watchdog_device": "would arm this machine's watchdog; the unit tests of the supervisor use a model",
    "totem.interface.0.knet_transport": "has one value",
    "logging.logger_subsys.CPG.subsys": "names its item",
}
SHOWN = ("totem.", "nodelist.", "quorum.", "logging.", "uidgid.", "ipc.", "resources.", "runtime.config.", "runtime.votequorum.")
VARIES = (".current", ".last_updated", ".state")


def changeable(*prefixes):
    """With a value for each that has no free text."""
    found = {}
    for name, key in KEYS.items():
        idle = any("effect" in remark or "Refused" in remark or "old name" in remark.lower() for remark in key["remarks"])
        if name.startswith(prefixes) and key["changes"].startswith("at reload") and not idle and name not in NOT_HERE:
            found[name] = None if key["value"] == "text" else schema.another_value(key)
    return found


def groups(cluster):
    """Keys that fit into one file. Lists of several are changed in one reload."""
    new_key = cluster.write("second-key", "k" * 256)
    os.chmod(new_key, 0o400)
    crypto = ("totem.crypto", "totem.secauth", "totem.key")
    timers = {name: value for name, value in changeable("totem.").items() if not name.startswith(crypto)}
    timers.update({"totem.token": 4000, "totem.consensus": 5000, "totem.knet_mtu": 1400, "totem.interface.0.knet_ping_timeout": 3000})
    nodes = {"nodelist.node.0.name": "renamed", "nodelist.node.0.quorum_votes": 2, "quorum.expected_votes": 3}
    link = {f"nodelist.node.{n}.ring1_addr": f"127.0.1.{n + 1}" for n in (0, 1)} | {"totem.interface.1.mcastport": cluster.network.port - 1}
    third = {"nodelist.node.2.nodeid": 3, "nodelist.node.2.ring0_addr": "127.0.0.3"}
    yield "timers", one_by_one(timers)
    yield "nodes and links", [*one_by_one(nodes), link]
    yield "another node", [third]
    yield "another key", [{"totem.keyfile": new_key}, {"totem.keyfile": None, "totem.key": "x" * 128}]
    if cluster.transport == "knet":
        clear = {"totem.crypto_cipher": "none", "totem.crypto_hash": "none"}
        library = {"totem.crypto_model": "openssl", "totem.crypto_cipher": "aes128", "totem.crypto_hash": "sha512"}
        yield "another library", one_by_one(library)
        yield "no encryption", [clear]
        yield "secauth", [clear, {"totem.crypto_cipher": None, "totem.crypto_hash": None, "totem.secauth": "on"}]
        return  # the rest is the same with every transport
    texts = {
        "logging.logfile": cluster.file("log"),
        "logging.logger_subsys.CPG.logfile": cluster.file("cpg-log"),
        "logging.to_stderr": "no",
        "resources.system.memory_used.max": "100",
        "resources.system.load_15min.max": "1000",
        "uidgid.uid": "1",
        "uidgid.gid": "1",
    }
    own = changeable("logging.", "resources.", "ipc.") | {"ipc.connections_max": 100}
    yield "logs, access and monitors", one_by_one(texts | {name: value for name, value in own.items() if name not in texts})
    member = {"uidgid.uid": "1", "uidgid.role": "member", "uidgid.cpg_groups": "a b", "uidgid.cmap_prefixes": "app."}
    yield "a role", one_by_one(member)
    yield "two_node", [{"quorum.two_node": 1}]
    device = {"net.host": "127.0.0.1", "net.algorithm": "lms", "net.tie_breaker": "highest", "heuristics.exec_x": "/bin/true", "votes": 1}
    device = {f"quorum.device.{name}": value for name, value in device.items()} | {"quorum.device.model": "net"}
    yield "a quorum device", one_by_one(changeable("quorum.device.") | device)
    witness = {"port": cluster.network.port - 1, "host": "127.0.0.1", "id": "one", "prefer": 2}
    yield "a witness", one_by_one({f"quorum.witness.{name}": value for name, value in witness.items()})


def one_by_one(settings):
    return [{name: value} for name, value in settings.items()]


def state(node):
    out = {name: value for name, value in schema.cmap(node).items() if name.startswith(SHOWN) and not name.endswith(VARIES)}
    out |= {name: value for name, value in schema.cmap(node, "runtime.members.").items() if name.endswith(".ip")}
    out |= {name: value for name, value in schema.cmap(node, "-m", "stats", "stats.srp.").items() if name.endswith("_timeout")}
    quorum, status = node.report("quorum"), node.status()
    out |= {name: quorum.get(name) for name in ("quorate", "votes", "features", "device", "witness")}
    out |= {name: status["membership"][name] for name in ("transport", "encrypted", "not_in_force")}
    out |= {f"link {where}": (link["address"], link["connected"]) for where, link in node.links().items()}
    return out | {"restart_needed_for": status["supervisor"]["restart_needed_for"]}


def settled(node):
    """Its processes have published their status anew, its links to node 1 are up, and nothing changes any more."""
    begun, seen = time.monotonic(), [None]

    def quiet():
        time.sleep(0.2)  # so often cmap looks at what the others have published
        before, seen[0] = seen[0], state(node)
        return before == seen[0] and all(value[1] for name, value in before.items() if name.startswith("link (1,"))

    def published():
        waited = time.monotonic() - begun
        return all(section.get("age_ms", 1e9) / 1000 < waited for section in (node.report("quorum"), node.status().get("membership", {})))

    wait_for(f"node {node.number} to publish", published, 30)
    wait_for(f"node {node.number} to settle", quiet, 30)
    return seen[0]


def compare(checks, name, node, wanted):
    def differences():
        now = state(node)
        return {key: (wanted.get(key), now.get(key)) for key in wanted.keys() | now.keys() if wanted.get(key) != now.get(key)}

    try:
        wait_for(name, lambda: not differences(), 10)
    except Late:
        checks.that(name, False, differences())
    else:
        checks.that(name, True)


def run(checks, transport):
    changed = set()
    with Cluster(2, transport, start=False) as cluster:
        base = {"totem.version": 2, "totem.cluster_name": "keys", "totem.transport": transport, "totem.keyfile": cluster.network.key}
        base |= {"totem.crypto_cipher": "aes256", "totem.crypto_hash": "sha256"} if transport == "knet" else {}
        base |= {"totem.interface.0.mcastport": cluster.network.port, "quorum.provider": "corosync_votequorum"}
        for n in (0, 1):
            base |= {f"nodelist.node.{n}.nodeid": n + 1, f"nodelist.node.{n}.ring0_addr": f"127.0.0.{n + 1}"}

        def write(settings):
            cluster.write("motet.yaml", schema.file_text({name: value for name, value in settings.items() if value is not None}))

        def reload(settings, what):
            write(settings)
            done = cluster.node(1).run("corosync-cfgtool", "-R")
            if done.returncode != 0:
                checks.that(f"{transport}: a reload takes {what}", False, done.stderr)

        write(base)
        second = [node.start() for node in cluster.nodes][1]
        cluster.wait_members(2)
        first_state = settled(second)
        for name, steps in groups(cluster):
            settings = dict(base)
            for step in steps:
                settings |= step
                changed |= {key for key, value in step.items() if value is not None}
                reload(settings, step)
            reloaded = settled(second)
            checks.that(f"{transport}, {name}: the node has changed", reloaded != first_state)
            second.stop()
            second.start()
            cluster.wait_members(2)
            compare(checks, f"{transport}, {name}: as if started from the file", second, reloaded)
            reload(base, f"the end of {name}")
            compare(checks, f"{transport}, {name}: and back", second, first_state)
        checks.that(f"{transport}: no process has ended by itself", not cluster.record.crashes(), cluster.record.crashes())
    return changed


def while_a_ring_forms(checks):
    """Some reloads make a new ring a moment later, and the next reload may meet it. Here a worker that stands still holds that ring up."""
    with Cluster(3) as cluster:
        one, worker = cluster.node(1), cluster.node(2).pids()["motet-confdb"]
        since = len(one.log())
        freeze(worker)
        cluster.node(3).stop()
        one.wait_log("members: 1 2;", 30, since)
        tool = one.client("corosync-cfgtool", "-R")

        def has_asked():
            shown = schema.cmap(one, "-m", "stats", "stats.ipcs.")
            return any(f".{tool.pid}." in name and name.endswith(".requests") and int(value) > 0 for name, (_, value) in shown.items())

        wait_for("its request", has_asked, 30)
        supervisor = one.pids()["motet"]
        os.kill(supervisor, signal.SIGSTOP)  # as on an overloaded machine
        time.sleep(2.5)
        os.kill(supervisor, signal.SIGCONT)
        with contextlib.suppress(ProcessLookupError):  # the supervisor may have replaced it
            os.kill(worker, signal.SIGCONT)
        said = tool.communicate(timeout=60)
        checks.that("corosync-cfgtool -R waits for a ring that is being formed, and through a short stall of the supervisor",
                    tool.returncode == 0, said)


checks = Checks()
while_a_ring_forms(checks)
changed = run(checks, "udps")
if has_knet():
    changed |= run(checks, "knet")
    missed = set(changeable("")) - {name.replace("node.2.", "node.0.") for name in changed}
    checks.that("every changeable key was changed", not missed, sorted(missed))
else:
    print("skip - the cases over knet: built without libknet")
checks.end()
