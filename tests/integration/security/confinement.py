#!/usr/bin/env python3
"""What /proc says about every process of a running node: user, capabilities, filter, namespaces, root; as root and as an ordinary user."""
import os
import shutil
import signal
import subprocess
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, wait_for
from harness.confinement import KINDS, OWN, check_process, children, status_of
from harness.processes import mappings

NOBODY = 65534


def not_dumpable(checks, name, pid, uid):
    """A process of the same user can neither read its memory map nor trace it: what being not dumpable is for."""
    code = ("import os,sys\nos.setgroups([]); os.setresgid(%d,%d,%d); os.setresuid(%d,%d,%d)\n"
            "try: open('/proc/%d/maps').read(); sys.exit(1)\nexcept PermissionError: sys.exit(0)\n") % (uid, uid, uid, uid, uid, uid, pid)
    p = subprocess.run([sys.executable, "-c", code], stderr=subprocess.PIPE, text=True)
    checks.that(f"{name}: its own user cannot read its memory map", p.returncode == 0, (p.returncode, p.stderr[-200:]))


def as_root(checks):
    with Cluster(1) as area:
        node = area.nodes[0]
        first = children(node)
        own = status_of(node.daemon())
        unused = sum(1 << number for number in (0, 13, 16, 17, 25, 27, 31))   # chown, net_raw, modules, raw I/O, time, mknod, setfcap
        checks.that("the supervisor has dropped the capabilities that it does not use", not any(int(own[s], 16) & unused for s in ("CapPrm", "CapBnd")), own)
        keys = [one for one in mappings(node.daemon()) if "motet-key" in one.name]
        checks.that("and has locked its key in memory", any(one.locked for one in keys), keys)
        for name in ("motet", "motet-membership", "motetctl"):
            elf = subprocess.run(["readelf", "-dlW", "--syms", binary(name)], capture_output=True, text=True).stdout
            lacks = [mark for mark in ("BIND_NOW", "GNU_RELRO", " PIE", "__stack_chk_fail", "__glibcxx_assert_fail") if mark not in elf]
            checks.that(f"{name} is built with the hardening of the packages", not lacks, lacks)
        uids = {}
        for name, pid in first.items():
            check_process(checks, name, pid, node.daemon(), True)
            uids[name] = int(status_of(pid)["Uid"].split()[0])
            not_dumpable(checks, name, pid, uids[name])
        checks.that("no two processes share a user", len(set(uids.values())) == len(uids), uids)
        checks.that("motetctl has nothing to add about namespaces or users that exist", not any("namespace" in u for u in node.status()["supervisor"]["unenforced"]),
                    node.status()["supervisor"]["unenforced"])
        rooms = {kind: os.readlink(f"/proc/{first['cpg']}/ns/{kind}") for kind in KINDS}
        os.kill(first["cpg"], signal.SIGKILL)
        wait_for("a new cpg", lambda: children(node).get("cpg") not in (None, first["cpg"]) and node.members() == 1, 20)
        second = children(node)["cpg"]
        checks.that("a restarted worker enters the same namespaces", {k: os.readlink(f"/proc/{second}/ns/{k}") for k in KINDS} == rooms, rooms)
        check_process(checks, "cpg", second, node.daemon(), True)


def as_ordinary_user(checks, spaces):
    """`spaces`: whether user namespaces may be made."""
    before = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"] if os.geteuid() == 0 else []
    if not spaces:
        # A user namespace in which no further one may be made; its own rights are dropped again.
        before += ["unshare", "-U", "--map-current-user", "--keep-caps", "sh", "-c",
                   'echo 0 > /proc/sys/user/max_user_namespaces && exec setpriv --inh-caps=-all --ambient-caps=-all "$@"', "sh"]
    area = Cluster(1, start=False, before=before)
    with area:
        node = area.nodes[0]
        if os.geteuid() == 0:
            area.network.give_to(NOBODY, NOBODY)
        node.start()
        checks.that(f"an ordinary user is served, namespaces {'allowed' if spaces else 'forbidden'}", node.wait_members(1, 30))
        for name, pid in children(node).items():
            check_process(checks, name, pid, node.daemon(), False, bounds=spaces)
        said = node.status()["supervisor"]["unenforced"]
        checks.that("status says that users are missing, and namespaces exactly when they are", any("user" in u for u in said) and
                    any("namespaces:" in u for u in said) == (not spaces), said)
        if os.geteuid() == 0:
            for name, pid in children(node).items():
                for kind in KINDS:
                    theirs, ours = os.readlink(f"/proc/{pid}/ns/{kind}"), os.readlink(f"/proc/{node.daemon()}/ns/{kind}")
                    own = spaces and kind in OWN.get(name, KINDS) or (name == "membership" and kind == "mnt" and spaces)
                    checks.that(f"ordinary user, {name}: {kind} namespace is {'its own' if own else 'the host’s'}", (theirs != ours) == own, (theirs, ours))
        else:
            print("skip - the namespaces of an ordinary user's processes: needs root to look at them")


def main():
    checks = Checks()
    if os.geteuid() == 0:
        as_root(checks)
    else:
        print("skip - the part as root: not started as root")
    for tool in ("setpriv", "unshare"):
        if shutil.which(tool) is None:
            print(f"skip - as an ordinary user: {tool} is not installed")
            checks.end()
    if subprocess.run([*(["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"] if os.geteuid() == 0 else []), "unshare", "-U", "true"],
                      stderr=subprocess.DEVNULL).returncode == 0:
        as_ordinary_user(checks, True)
    else:
        print("skip - as an ordinary user with namespaces: this machine does not allow them")
    as_ordinary_user(checks, False)
    checks.end()


if __name__ == "__main__":
    main()
