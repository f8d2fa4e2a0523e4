#!/usr/bin/env python3
"""cmap's promises: every watcher hears of every change once and in order, a client that never reads hurts only itself, keys and
watchers survive the worker's process; run-time access; statistics of processes that hang; bounded tools.

KILLS=N: so many deaths of motet-confdb during the changes (default 5)."""
import json
import os
import pathlib
import signal
import subprocess
import sys
import time

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, freeze, verdict, wait_for

KILLS = int(os.environ.get("KILLS", "5"))


def tool(node, *args, timeout=20):
    return node.run("corosync-cmapctl", *args, timeout=timeout)


def get(node, key, *options):
    p = tool(node, *options, "-q", "-g", key)
    return p.stdout.strip() if p.returncode == 0 else None


def watchers(checks, node):
    p = node.run("cmap_watch", 100, 10000, 2, timeout=120)
    checks.that("100 watchers hear each of 10000 changes once and in order, beside two that never read", p.returncode == 0, (p.stdout, p.stderr, node.log()[-300:]))
    print(f"# {p.stdout.strip()}")


def deaths(checks, node):
    tool(node, "-s", "kept.before", "u32", "77")
    client = node.client("cmap_watch", 100, 10000, 1, 500 * KILLS)
    killed = 0
    wait_for("the watchers", lambda: get(node, "watch.number") is not None, 20)
    for _ in range(KILLS):
        time.sleep(0.1)
        pid = node.pids().get("motet-confdb")
        if pid is None or client.poll() is not None:
            break
        os.kill(pid, signal.SIGKILL)
        killed += 1
        wait_for("a new confdb", lambda old=pid: node.pids().get("motet-confdb") not in (None, old), 10)
    out, err = client.communicate(timeout=120)
    checks.that(f"the same across {killed} kills of motet-confdb", client.returncode == 0 and killed == KILLS, (out, err, killed, node.log()[-600:]))
    print(f"# {out.strip()}")
    checks.that("a key written before is there after all deaths", get(node, "kept.before") == "77", node.log()[-300:])


def access(checks, node):
    """What Pacemaker does: a written key admits a group at once."""
    if os.geteuid() != 0:
        print("skip - users of others need root")
        return
    program = binary("corosync-cmapctl")
    env = node.env()

    def as_other():
        return subprocess.run(["setpriv", "--reuid", "4711", "--regid", "4712", "--clear-groups", program, "-q", "-g", "totem.version"], env=env, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.PIPE, timeout=20)
    p = as_other()
    checks.that("a stranger is refused", p.returncode == 1 and "CS_ERR_ACCESS" in p.stderr, p)
    tool(node, "-s", "uidgid.gid.4712", "u8", "1")
    checks.that("a group is admitted by its key at once", as_other().stdout.strip() == "2", node.log()[-300:])
    tool(node, "-d", "uidgid.gid.4712")
    checks.that("and refused again without it", as_other().returncode == 1)


def statistics(checks, node):
    pids = node.pids()
    freeze(pids["motet-membership"])
    try:
        value = get(node, "stats.srp.mcast_tx", "-m", "stats")
        members = get(node, "runtime.members.1.status")
        checks.that("statistics and members are read while membership stands still", value is not None and int(value) > 0 and members == "joined", (value, members))
    finally:
        verdict.resuming()
        os.kill(pids["motet-membership"], signal.SIGCONT)
    follower = node.client("corosync-cmapctl", "-T", "nothing.", stdin=subprocess.PIPE)
    listed = wait_for("the list of clients", lambda: "procname (str) = corosync-cmapct" in tool(node, "-m", "stats").stdout, 10)
    follower.communicate("q\n", timeout=10)
    checks.that("each client is listed with its program", listed, tool(node, "-m", "stats").stdout[:500])
    checks.that("the supervisor tells of its children", wait_for("the supervisor's page", lambda: get(node, "stats.worker.cpg.state", "-m", "stats") == "ready", 10))


def bounded(checks, node):
    for name, words in (("motet-confdb", "motet-confdb"), ("motet", "motet itself does not answer")):
        pid = node.pids()[name]
        freeze(pid)
        try:
            started = time.monotonic()
            p = node.client("corosync-cmapctl", "-g", "totem.version")
            line = p.stderr.readline()
            took = time.monotonic() - started
        finally:
            os.kill(pid, signal.SIGCONT)
        checks.that(f"with {name} stopped the tool names it and waits", p.wait(30) == 0 and words in line, (line, took))
        print(f"# in {took:.1f} s")
        checks.that("and the node serves again", wait_for("service", lambda: get(node, "totem.version") == "2", 20), node.log()[-500:])


def motetctl(checks, node):
    def ctl(*args, **more):
        return node.run("motetctl", "confdb", *args, **more)
    checks.that("create makes objects and a key", ctl("create", "one.two.key=7", "one.two", "one.other").returncode == 0)
    checks.that("get prints it", ctl("get", "one.two.key").stdout == "one.two.key=7\n", ctl("get", "one.two.key"))
    checks.that("set changes it", ctl("set", "one.two.key=8").returncode == 0 and get(node, "one.two.key") == "8")
    checks.that("set makes no objects", ctl("set", "none.key=8").returncode == 1)
    checks.that("a type is kept", ctl("set", "totem.token=1500").returncode == 0 and "(u32) = 1500" in tool(node, "-g", "totem.token").stdout and
                ctl("set", "totem.token=words").returncode == 1)
    checks.that("dump shows the tree", ctl("dump", "one").stdout == "one.two.key=8\none.other\n#type object one.other\n#type str\n", ctl("dump", "one").stdout)
    checks.that("and as JSON", '"path":"one.two.key","type":"str","value":"8"' in ctl("dump", "one", "--json").stdout, ctl("dump", "one", "--json").stdout)
    made, got = ctl("create", "-shop.mode=open", "--", "--other.key=1"), ctl("get", "-shop.mode", "--", "--other.key")
    checks.that("a path may begin with a dash", got.stdout == "-shop.mode=open\n--other.key=1\n", (made, got))
    checks.that("an unknown option changes nothing", ctl("delete", "-shop.mode", "--dry-run").returncode == 2 and ctl("get", "-shop.mode").returncode == 0)
    checks.that("also behind --", ctl("delete", "--", "-shop", "--other").returncode == 0 and ctl("get", "--", "-shop").returncode == 1)
    checks.that("a read-only key is refused", ctl("set", "totem.cluster_name=x").returncode == 1)
    path = node.cluster.file("load")
    with open(path, "w") as f:
        f.write("# comment\nloaded.a=1\nloaded.b.c=two words\n")
    checks.that("load reads lines", ctl("load", path).returncode == 0 and get(node, "loaded.b.c") == "two words")
    checks.that("a final dot changes no path", ctl("dump", "loaded.").stdout == ctl("get", "loaded.").stdout + "#type str\n" == ctl("dump", "loaded").stdout)
    told = pathlib.Path(node.cluster.file("told"))
    with told.open("w") as f:
        watch = node.client("motetctl", "confdb", "watch", "loaded.", stdin=subprocess.PIPE, stdout=f)
    wait_for("the watch to begin", lambda: "\n" in told.read_text(), 20)
    watch.send_signal(signal.SIGSTOP)  # it reads each notice when the value is replaced and the object is gone
    ctl("set", "loaded.a=2", "loaded.a=3", "loaded.b.c=4")
    for number in (5, 6):
        tool(node, "-s", "loaded.number", "u32", str(number))
    ctl("create", "loaded.new.inner.key=x")
    ctl("delete", "loaded.new.inner", "loaded.b", "loaded.new")
    watch.send_signal(signal.SIGCONT)
    wait_for("the watch to catch up", lambda: told.read_text().count("object_deleted") == 3, 20, told.read_text)
    ctl("delete", "loaded")
    wait_for("the last change", lambda: told.read_text().count("object_deleted") == 4, 20, told.read_text)
    watch.communicate("q\n", timeout=10)
    out = told.read_text().partition("\n")[2]
    checks.that("watch tells changes", out.splitlines() == [
        "key_replaced> loaded.a=2", "key_replaced> loaded.a=3", "key_replaced> loaded.b.c=4",
        "key_created> loaded.number=5", "key_replaced> loaded.number=6",
        "object_created> loaded.new", "object_created> loaded.new.inner", "key_created> loaded.new.inner.key=x",
        "object_deleted> loaded.new.inner", "object_deleted> loaded.b", "object_deleted> loaded.new", "object_deleted> loaded"], out)
    checks.that("delete removes objects", ctl("delete", "one").returncode == 0 and get(node, "one.two.key") is None)
    checks.that("bad usage is 2", ctl("what").returncode == 2)
    all_or_nothing(checks, node, ctl)
    round_trip(checks, node, ctl)


def all_or_nothing(checks, node, ctl):
    ctl("create", "shop.mode=open", "shop.item.n=1")
    tool(node, "-s", "shop.stock", "u8", "7")
    before = ctl("dump", "shop").stdout
    lines = node.cluster.write("faulty", "shop.mode=closed\nshop.stock\n")
    for words in ("delete shop -dry-run", "delete shop.mode -n", "delete shop totem", "delete shop totem.cluster_name", "delete shop.item[]",
                  "delete shop.item[x]", "delete shop.mode .", "set shop.mode=closed -n", "set shop.mode=closed shop.stock=256",
                  "set shop.mode=closed totem.cluster_name=x", "set shop.mode=closed nodelist.node.nodeid=9", "create shop.new=1 shop.item[2].n=1",
                  f"create shop.new=1 shop.{'n' * 256}=1", "create shop.mode=closed shop.new.n=1 totem.token=7", f"create shop{'.n' * 200}=1",
                  f"load {lines}", f"load {node.cluster.dir}"):
        done = ctl(*words.split())
        refused = done.returncode == 1 and done.stderr.count("\n") == 1 and ctl("dump", "shop").stdout == before
        checks.that(f"{words[:50]}: one line, and nothing changes", refused, done)
    token = get(node, "totem.token")
    done = ctl("create", f"totem.token={int(token) + 500}", "logging.debug=perhaps")
    checks.that("a setting is taken back, and its effect is admitted", "has acted on them" in done.stderr and get(node, "totem.token") == token, done)
    done = ctl("create", "quorum.cancel_wait_for_all=1", "logging.debug=perhaps")
    checks.that("a change of quorum waits for all others", "everything is as it was" in done.stderr, done)
    ctl("create", "shop.item[1].n=2", "shop.item[2].n=3")
    done = ctl("delete", "shop.item[0]", "shop.item[1]", "shop.item[1].n")
    checks.that("all paths of a deletion mean what was there before it", done.returncode == 0 and ctl("get", "shop.item").stdout == "shop.item.n=3\n", done)


def round_trip(checks, node, ctl):
    values = [("u8", "65"), ("i8", "-128"), ("u64", str(2**64 - 1)), ("dbl", "1e-7"), ("dbl", "inf"), ("flt", "0.1"), ("str", ""), ("str", " a\tb\nc\r"),
              ("str", "C:\\dir\\x41"), ("str", "B\u00fcro\u202e=#"), ("bin", node.cluster.write("letter", "A")), ("bin", node.cluster.write("bytes", "\0\x05"))]
    for number, (kind, value) in enumerate(values):
        tool(node, "-s", "--", f"kept.key{number}", kind, value)
    odd = ctl("create", "kept.empty", "kept.twin.n=1", "kept.twin[1].n=2", "kept.twin[2]", r"kept.a\x2Eb.c\x3Dd=1", r"kept.\&.\&=1", r"kept.e[1\x5D.\x00=1")
    dump, flat = ctl("dump", "kept").stdout, tool(node, "-b", "kept.").stdout
    shown = {"kept.key0=65", "kept.key1=-128", "kept.key3=1e-07", "kept.key5=0.1", r"kept.key8=C:\dir\x5Cx41", "kept.key10=A", "kept.twin[1].n=2"}
    checks.that("a dump shows each value in its type", odd.returncode == 0 and shown <= set(dump.split("\n")), (odd, dump))
    checks.that("also as JSON", len(json.loads(ctl("--json", "dump", "kept").stdout)) == len(values) + 7)
    file = node.cluster.write("dump", dump)
    tool(node, "-s", "kept.key6", "u32", "1")
    for where, words in (("over other values", ["set", "kept.key0=1", "kept.key7=x", "kept.twin[1].n=0"]), ("into an empty tree", ["delete", "kept"])):
        done = [ctl(*words), ctl("load", file)]
        same = ctl("dump", "kept").stdout == dump and tool(node, "-b", "kept.").stdout == flat
        checks.that(f"it loads back {where}", same and not any(one.returncode for one in done), (done, ctl("dump", "kept").stdout))
    file, token = node.cluster.write("dump", ctl("dump").stdout), get(node, "totem.token")
    done = [ctl("set", f"totem.token={int(token) + 500}"), ctl("load", file)]
    checks.that("so does a dump of everything", not any(one.returncode for one in done) and get(node, "totem.token") == token, done)


def main():
    checks = Checks()
    with Cluster(1) as area:
        node = area.nodes[0]
        access(checks, node)
        statistics(checks, node)
        motetctl(checks, node)
        watchers(checks, node)
        deaths(checks, node)
        bounded(checks, node)
    checks.end()


if __name__ == "__main__":
    main()
