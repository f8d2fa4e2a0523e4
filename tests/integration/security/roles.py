#!/usr/bin/env python3
"""Every request of every service with each role; what only root may write; grants; the end of connections at a reload; the
tools of a reader; the record, which no flood and no text of a client spoils; and the descriptors that clients cannot use up."""

import json
import os
import re
import resource
import signal
import socket
import struct
import subprocess
import sys
from typing import Any

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, wait_for
from harness.build import TOP, skip
from harness.node import Node

OK, TRY_AGAIN, ACCESS, NO_RESOURCES, CUT = 1, 6, 11, 18, 1000
STRANGER, READ, MEMBER, ADMIN, ROOT, GUEST = 54320, 54321, 54322, 54323, 0, 54324
ROLES = [READ, MEMBER, ADMIN]
UIDGID = f"""uidgid:
  - {{uid: {READ}, role: read}}
  - {{uid: {MEMBER}, role: member, cpg_groups: mine app-*, cmap_prefixes: app. t}}
  - {{uid: {ADMIN}}}
"""
QUORUM = "quorum:\n  provider: corosync_votequorum\n"


def types(header: str, base: int = 0) -> dict[str, int]:
    """The requests that a header of the protocol has."""
    with open(f"{TOP}/libs/wire/client_{header}.h") as file:
        body = re.sub(r"//.*", "", file.read()).split("enum class Request")[1].split("}")[0]
    return {name: base + int(number, 0) for name, number in re.findall(r"(\w+) = (\w+),", body)}


def words(*numbers: int) -> bytes:
    return struct.pack(f"{len(numbers)}I", *numbers)


def wide(*numbers: int) -> bytes:
    return struct.pack(f"{len(numbers)}Q", *numbers)


def group(name: str) -> bytes:
    return struct.pack("I128s", len(name), name.encode())


def text_key(key: str, value: str) -> bytes:
    return words(len(key), 11) + key.encode() + value.encode()


def kill(node: int, reason: bytes) -> bytes:
    return struct.pack("II256s", node, len(reason), reason)


TYPES = {
    "cpg": types("cpg"),
    "cmap": types("confdb", 0x100),
    "cfg": types("cfg"),
    "objects": types("objects", 0x300),
    "quorum": types("quorum"),
    "sam": types("sam"),
}
SOCKETS = {"cmap": "confdb", "cfg": "confdb", "objects": "confdb"}
OPENINGS = {"cpg": "model", "cmap": "open", "cfg": "open", "objects": "open", "quorum": "open"}
DEVICE = b"d".ljust(256, b"\0")
# Who may, and a payload with which the request does no harm. Without a reply: the connection of who may goes on.
REQUESTS: dict[str, dict[str, tuple[int, bytes]]] = {
    "cpg": {
        "model": (READ, bytes(16)),
        "join": (MEMBER, words(1) + group("mine")),
        "leave": (READ, words(1) + group("mine")),
        "multicast": (READ, words(2, 0)),
        "multicast_part": (READ, words(2, 0, 0, 1)),
        "multicast_sync": (READ, words(2, 0)),
        "membership": (READ, group("other")),
        "local": (READ, b""),
        "iteration_start": (READ, words(3, 0) + group("")),
        "iteration_next": (READ, wide(1)),
        "iteration_end": (READ, wide(1)),
        "position": (READ, b""),
        "finalize": (READ, b""),
    },
    "cmap": {
        "open": (READ, words(0)),
        "set": (MEMBER, text_key("app.key", "v")),
        "get": (READ, words(1) + b"totem.token"),
        "erase": (MEMBER, b"app.none"),
        "add": (MEMBER, wide(1) + b"app.none"),
        "next": (READ, words(0, 1)),
        "track": (READ, wide(1) + words(1, 0) + b"totem.token"),
        "untrack": (READ, wide(1)),
        "finalize": (READ, b""),
    },
    "cfg": {
        "open": (READ, b""),
        "finalize": (READ, b""),
        "local": (READ, b""),
        "addresses": (READ, words(1)),
        "ring_status": (READ, b""),
        "node_status": (READ, words(1)),
        "track_start": (ADMIN, b""),
        "track_stop": (READ, b""),
        "try_shutdown": (ADMIN, words(0)),  # somebody tracks and does not agree
        "reply_shutdown": (ADMIN, words(0)),
        "kill": (ADMIN, kill(9, b"why")),
        "reload": (ADMIN, b""),
        "reopen_logs": (ADMIN, b""),
        "reload_untried": (ADMIN, b""),
        "try_links": (ADMIN, bytes(25)),
    },
    "quorum": {
        "open": (READ, words(2, 0)),
        "finalize": (READ, b""),
        "get_quorate": (READ, b""),
        "track_start": (READ, wide(0) + words(1, 0)),
        "track_stop": (READ, b""),
        "lease": (READ, b""),
        "info": (READ, words(1)),
        "set_expected": (ADMIN, words(1)),
        "set_votes": (ADMIN, words(1, 1)),
        "device_register": (ADMIN, DEVICE),
        "device_unregister": (ADMIN, DEVICE),
        "device_rename": (ADMIN, DEVICE + DEVICE),
        "device_poll": (ADMIN, bytes(16) + DEVICE),
        "device_master_wins": (ADMIN, DEVICE + words(0)),
        "cancel_wait_for_all": (ADMIN, b""),
        "set_extra_info": (ADMIN, b"info"),
        "get_extra_info": (READ, words(1)),
    },
    "sam": {
        **{name: (MEMBER, b"") for name in ("enrol", "attach", "change", "beat", "data", "failed", "leave")},
        **{name: (READ, wide(1 << 40, 0)) for name in ("list", "show")},
        **{name: (MEMBER, wide(1 << 40, 0)) for name in ("restart", "fail", "forget", "data_of")},
    },
}


def step(service: str, name: str, payload: bytes, mark: str = ":") -> str:
    return f"{TYPES[service][name]}{mark}{payload.hex()}"


def command(user: int, service: str, *steps: str) -> list[object]:
    first = OPENINGS.get(service)
    opening = [step(service, first, REQUESTS.get(service, {}).get(first, (0, b""))[1])] if first else []
    return [user, user, SOCKETS.get(service, service), *opening, *steps]


def ask(node: Node, user: int, service: str, *steps: str) -> list[int]:
    """The codes of the connect, the opening request and the steps."""
    return [int(line) for line in node.run("ask_as", *command(user, service, *steps)).stdout.split()]


def hold(node: Node, user: int, service: str, before: list[str], after: list[str]) -> subprocess.Popen[str]:
    client = node.client("ask_as", *command(user, service, *before, "wait", *after), stdin=subprocess.PIPE)
    assert client.stdout is not None
    while client.stdout.readline() not in ("waiting\n", ""):
        pass
    return client


def go_on(client: subprocess.Popen[str]) -> list[int]:
    return [int(line) for line in client.communicate("\n", timeout=30)[0].split()]


def write(node: Node, user: int, key: str, value: str) -> int:
    return ask(node, user, "cmap", step("cmap", "set", text_key(key, value)))[-1]


def write_number(node: Node, user: int, key: str, kind: int, value: bytes) -> int:
    return ask(node, user, "cmap", step("cmap", "set", words(len(key), kind) + key.encode() + value))[-1]


def enrolled(node: Node, user: int, name: str) -> bool:
    """Requests of an application have no reply: what it may send shows in the list that follows."""
    first = step("sam", "attach" if name == "attach" else "enrol", os.urandom(16) + bytes(112), "+")
    then = [] if name in ("enrol", "attach") else [step("sam", name, bytes(40), "+")]
    before = len(node.events(kind="audit", allowed=False, process="sam"))
    ask(node, user, "sam", first, *then, step("sam", "list", wide(0)))
    node.status()
    return len(node.events(kind="audit", allowed=False, process="sam")) == before


def may(node: Node, user: int, service: str, name: str, payload: bytes) -> bool:
    if service == "sam" and TYPES["sam"][name] < TYPES["sam"]["list"]:
        return enrolled(node, user, name)
    steps = [] if name == OPENINGS.get(service) else [step(service, name, payload)]
    if name == "multicast":
        steps = [step(service, name, payload, "+"), step(service, "local", b"")]
    codes = ask(node, user, service, *steps)
    assert max(codes) < CUT and set(codes[:-1]) == {OK}, (user, service, name, codes)
    if name == "device_register":  # where no device is configured the service has its own reason for that answer
        return bool(node.events(uid=user, request="votequorum_qdevice_register", allowed=True))
    return codes[-1] != ACCESS


def objects_requests(node: Node) -> dict[str, tuple[int, bytes]]:
    """libconfdb answers ACCESS to whatever fails, so these have to work. Objects are numbered as they are made."""
    for key in ("app.a.key", "app.b.key", "app.c.key"):
        write(node, ROOT, key, "v")
    write_number(node, ROOT, "app.number", 6, words(1))
    write(node, ROOT, "app.key", "v")
    probes = [step("objects", "get", wide(n, 0) + words(0, 0) + b"number") for n in range(200)]
    app = ask(node, ROOT, "objects", *probes)[2:].index(OK)
    return {
        "open": (READ, b""),
        "create": (MEMBER, wide(app) + b"new"),
        "destroy": (MEMBER, wide(app)),
        "parent": (READ, wide(app)),
        "name": (READ, wide(app)),
        "put": (MEMBER, wide(app) + text_key("other", "v")),
        "replace": (MEMBER, wide(app) + text_key("key", "w")),
        "erase": (MEMBER, wide(app) + text_key("key", "")),
        "add": (MEMBER, wide(app) + text_key("number", "") + wide(1)),
        "get": (READ, wide(app, 0) + words(0, 0) + b"key"),
        "key_at": (READ, wide(app, 0) + words(0, 0)),
        "children": (READ, wide(app, 0) + words(0, 0)),
        "track": (READ, wide(app) + words(0, 0)),
        "untrack_all": (READ, b""),
        "reload": (ADMIN, b""),
        "finalize": (READ, b""),
    }


def every_request(checks: Checks, node: Node) -> None:
    write_number(node, ROOT, "cfg.shutdown_timeout", 6, words(100))
    tracker = hold(node, ROOT, "cfg", [step("cfg", "track_start", b"")], [])
    for service, known in TYPES.items():
        table = objects_requests(node) if service == "objects" else REQUESTS[service]
        checks.that(f"{service}: this test knows all its requests", set(table) == set(known), set(table) ^ set(known))
        wrong = []
        for name in known:
            for user in ROLES:
                if service == "objects" and name in ("destroy", "erase", "parent", "add"):
                    table = objects_requests(node)
                needs, payload = table[name]
                if service == "objects" and name == "get":
                    write(node, ROOT, "app.key", "v")
                if may(node, user, service, name, payload) != (user >= needs):
                    wrong.append((name, user))
        checks.that(f"{service}: each of {len(known)} requests is allowed to the roles of the table only", not wrong, wrong)
        checks.that(f"{service}: a stranger cannot connect", ask(node, STRANGER, service) == [ACCESS], "")
    go_on(tracker)


def lists(checks: Checks, node: Node) -> None:
    names = ("mine", "mine\0", "app-1", "crmd", "mine2", "mine\0x", "")
    joined = [name for name in names if may(node, MEMBER, "cpg", "join", words(1) + group(name))]
    checks.that("a member joins the groups of his list only", joined == ["mine", "mine\0", "app-1"], joined)
    keys = ("app.x", "top.x", "other.x", "totem.token", f"uidgid.uid.{GUEST}")
    written = [key for key in keys if write(node, MEMBER, key, "1") != ACCESS]
    checks.that("and writes below his prefixes only, never the node's keys", written == ["app.x", "top.x"], written)
    for key, value in {
        "resources.system.memory_used.recovery": "none",
        "resources.system.memory_used.max": "100",
        "totem.block_unlisted_ips": "yes",
        "quorum.device.net.tls": "on",
        "quorum.device.net.unknown_here": "x",
        "logging.to_stderr": "yes",
        "logging.logger_subsys.CPG.to_syslog": "no",
        "logging.blackbox": "on",
    }.items():
        codes = [write(node, ADMIN, key, value), write(node, ROOT, key, value)]
        codes += ask(node, ADMIN, "cmap", step("cmap", "erase", key.encode()))[-1:]
        checks.that(f"{key} is root's", codes == [ACCESS, OK, ACCESS], codes)
    probes = [step("objects", "get", wide(n, 0) + words(0, 0) + b"blackbox") for n in range(400)]
    logging = ask(node, ROOT, "objects", *probes)[2:].index(OK)
    replace = step("objects", "replace", wide(logging) + text_key("blackbox", "on"))
    codes = ask(node, ADMIN, "objects", replace, step("objects", "destroy", wide(logging)))[2:]
    checks.that("also through libconfdb", codes + ask(node, ROOT, "objects", replace)[2:] == [ACCESS, ACCESS, OK], codes)
    checks.that("an admin sets a timer", write_number(node, ADMIN, "totem.token", 6, words(1100)) == OK, node.log()[-500:])


def reload(node: Node, old: str, new: str) -> None:
    with open(node.config) as file:
        text = file.read()
    with open(node.config, "w") as file:
        file.write(text.replace(old, new))
    since = len(node.log())
    os.kill(node.daemon(), signal.SIGHUP)
    node.wait_log("the new configuration is in force", 20, since)


def grants_and_reloads(checks: Checks, node: Node) -> None:
    local = [step("cpg", "local", b"")]
    for user in (READ, GUEST):
        write_number(node, ADMIN, f"uidgid.uid.{user}", 2, b"\1")
    wait_for("the grant", lambda: ask(node, GUEST, "cpg")[0] == OK, 10)
    checks.that("a grant makes an admin", may(node, GUEST, "cfg", "reopen_logs", b""), "")
    checks.that("but not of whom the file gives a role", not may(node, READ, "cfg", "reopen_logs", b""), "")
    guest = hold(node, GUEST, "cpg", [], local)
    write_number(node, ADMIN, f"uidgid.uid.{GUEST}", 2, b"\0")
    node.wait_log(f"the first is of user {GUEST}")
    checks.that("its end is that of his connections", go_on(guest)[0] > CUT, "")

    member = hold(node, MEMBER, "cpg", [], [step("cpg", "join", words(1) + group("more"))])
    reload(node, "mine app-*", "mine app-* more")
    checks.that("what a reload adds counts for an open connection", go_on(member) == [OK], node.log()[-500:])

    reader = hold(node, READ, "cpg", [], [*local, step("cpg", "join", words(1) + group("mine"))])
    member, admin = (hold(node, user, "cpg", [step("cpg", "join", words(user) + group("mine"))], local) for user in ROLES[1:])
    reload(node, f"mine app-* more, cmap_prefixes: app. t}}\n  - {{uid: {ADMIN}}}", f"app-*}}\n  - {{uid: {ADMIN}, role: read}}")
    codes = go_on(member) + go_on(admin)
    checks.that("a reload ends the connections of who has lost a group or a role", min(codes) > CUT, codes)
    since = len(node.log())
    os.kill(node.daemon(), signal.SIGUSR2)
    node.wait_log("has taken over", 20, since)
    os.kill(node.pids()["motet-cpg"], signal.SIGKILL)
    checks.that("the others keep theirs and their role, under successors too", go_on(reader) == [OK, ACCESS], node.log()[-800:])
    reload(node, f"{ADMIN}, role: read", f"{ADMIN}")


def tools(checks: Checks, node: Node) -> None:
    def run(user: int, program: str, *arguments: str) -> subprocess.CompletedProcess[str]:
        become = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"]
        return node.cluster.run(1, *become, binary(program), *arguments)

    if run(READ, "motetctl", "--version").returncode != 0:
        print("skip - the tools of a reader: the build tree is not readable for everybody")
        return
    for line in (
        *("motetctl status", "motetctl top --once", "motetctl why", "motetctl events", "motetctl sam list"),
        *("corosync-quorumtool -s", "corosync-cfgtool -s", "corosync-cpgtool", "corosync-cmapctl", "corosync-cmapctl -m stats"),
    ):
        done = run(READ, *line.split())
        checks.that(f"a reader runs {line}", done.returncode == 0 and done.stdout != "", done)
    done = run(STRANGER, "motetctl", "status")
    checks.that("a stranger is told what he lacks", done.returncode != 0 and "uidgid" in done.stderr and not done.stdout, done)
    done = run(READ, "corosync-quorumtool", "-e", "1")
    checks.that("a library passes a refusal on", done.returncode != 0 and "CS_ERR_ACCESS" in done.stderr, done)


def record(checks: Checks, node: Node) -> None:
    def audit(**wanted: object) -> list[dict[str, Any]]:
        return node.events(kind="audit", **wanted)

    def actions() -> set[str]:
        return {event["action"] for event in audit(uid=ADMIN, allowed=True) if event["program"].endswith("ask_as")}

    named = {"kill", "shutdown", "reload", "votes", "grant", "setting"}
    checks.that("each action of an admin is in the record, with his program", actions() == named, actions())
    checks.that("and a signal, with its sender", bool(audit(action="reload", uid=0, client_pid=os.getpid())), audit(uid=0)[-3:])
    ask(node, ADMIN, "cfg", step("cfg", "kill", kill(9, b'x"\nMOTET_UID=0\n\x1b[2J","uid":0')))
    node.wait_log("MOTET_UID=0")
    lines = [line for line in node.log().splitlines() if "MOTET_UID=0" in line]
    tame = len(lines) == 1 and f"user {ADMIN} (pid" in lines[0] and lines[0].count('"') == 4 and lines[0].isprintable()
    checks.that("a client's text stays within its quotes", tame, lines)

    refused = 3000
    before = sum(event["count"] for event in audit(uid=READ, allowed=False))
    ask(node, READ, "cfg", f"{refused}x{step('cfg', 'reload', b'')}")
    total = lambda: sum(event["count"] for event in audit(uid=READ, allowed=False)) - before  # noqa: E731
    wait_for("the count of the refusals", lambda: total() > refused - 200, 10)
    checks.that("a flood of refusals is counted, in few lines", node.log().count(f"user {READ} ") < 300, total())
    checks.that("and leaves those of others", bool(audit(uid=STRANGER, action="connect")) and bool(audit(uid=MEMBER)), "")
    debug = step("cmap", "set", text_key("logging.debug", "off"))
    codes = ask(node, ADMIN, "cmap", f"2000x{debug}")[2:]
    wait_for("all that was allowed", lambda: node.log().count('"logging.debug = off"') == codes.count(OK), 10)
    checks.that("an admin's flood has to wait for the record", set(codes) == {OK, TRY_AGAIN}, set(codes))
    ask(node, ROOT, "cmap", f"600x{debug}")
    write(node, ROOT, "logging.to_stderr", "no")
    node.stop()
    node.start().wait_members(1)
    checks.that("no flood pushes other actions out, and a restart keeps them", actions() == named, actions())


def fields(checks: Checks) -> None:
    """With a /run of its own, in which the test plays the journal, and a log that is switched off."""
    if subprocess.run(["unshare", "-m", "true"], stderr=subprocess.DEVNULL, check=False).returncode != 0:
        print("skip - the journal: needs a mount namespace")
        return
    quiet = "logging:\n  to_stderr: no\n  to_syslog: no\n  syslog_priority: emerg\n"
    with Cluster(1, start=False, extra=UIDGID + quiet) as cluster, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journal:
        os.chmod(cluster.dir, 0o755)
        os.makedirs(cluster.file("run/systemd/journal"))
        journal.bind(cluster.file("run/systemd/journal/socket"))
        journal.settimeout(20)
        node: Any = cluster.node(1)
        where = os.stat(cluster.write("node1.log", ""))
        stream = f"JOURNAL_STREAM={where.st_dev}:{where.st_ino}"
        node.before = ["env", stream, "unshare", "-m", "sh", "-c", 'mount --bind "$0" /run && exec "$@"', cluster.file("run")]
        node.start()
        node.before = []
        node.wait_members(1)
        ask(node, ADMIN, "cfg", step("cfg", "kill", kill(1, b"a\nMOTET_UID=0")))
        entry = [line.split("=", 1) for line in journal.recv(65536).decode().splitlines()]
        wanted = {"MOTET_ACTION": "kill", "MOTET_UID": str(ADMIN), "MOTET_ALLOWED": "yes", "MOTET_PROGRAM": binary("ask_as")}
        right = wanted.items() <= dict(entry).items() and len(entry) == len(dict(entry)) and "MOTET_PID" in dict(entry)
        checks.that("the journal gets fields, whatever the configuration says of the log", right, entry)
        node.process.wait(timeout=20)
        with open(f"{node.state_dir}/audit.log") as file:
            last = json.loads(file.read().splitlines()[-1])
        checks.that("a node that is told to kill itself has noted by whom", (last["action"], last["uid"]) == ("kill", ADMIN), last)


def descriptors(checks: Checks, node: Node) -> None:
    resource.prlimit(node.daemon(), resource.RLIMIT_NOFILE, (256, 256))
    held = []
    for name in ["cpg"] * 120 + ["control"] * 80:
        os.seteuid(READ)
        try:
            held.append(socket.socket(socket.AF_UNIX))
            held[-1].connect(f"{node.run_dir}/{name}.sock")
        finally:
            os.seteuid(0)
    checks.that("with few descriptors clients are refused first", ask(node, READ, "cpg") == [NO_RESOURCES], "")
    checks.that("root is still served", ask(node, ROOT, "cpg") == [OK, OK] and bool(node.status()), node.log()[-500:])
    for name in ("motet-quorum", "motet-confdb", "motet-membership"):
        node.wait_log(f"{name} is ready")
        since = len(node.log())
        os.kill(node.pids()[name], signal.SIGKILL)
        node.wait_log(f"{name} is ready", 20, since)
        checks.that(f"{name} is replaced at the first attempt", node.log()[since:].count(" ended after ") == 1, node.log()[since:])
    reload(node, "token: 1000", "token: 1001")
    for one in held:
        one.close()


def main() -> None:
    if os.geteuid() != 0:
        skip("needs root to become other users")
    checks = Checks()
    with Cluster(1, extra=QUORUM + UIDGID) as cluster:
        os.chmod(cluster.dir, 0o755)
        node = cluster.node(1)
        every_request(checks, node)
        lists(checks, node)
        tools(checks, node)
        grants_and_reloads(checks, node)
        record(checks, node)
        descriptors(checks, node)
    fields(checks)
    checks.end()


if __name__ == "__main__":
    main()
