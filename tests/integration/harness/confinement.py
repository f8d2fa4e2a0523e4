"""What /proc must say of a confined process: user, capabilities, filter, namespaces, root."""

from __future__ import annotations

import os

from .node import Node
from .verdict import Checks

KINDS = ("mnt", "net", "ipc", "uts", "cgroup")
OWN = {"membership": ("mnt", "ipc", "uts", "cgroup")}   # its network is the host's
# Membership keeps no capability either once it has opened its sockets; a transport that needs one is listed here.
KEPT = {"membership": 0}


def status_of(pid: int, task: str | None = None) -> dict[str, str]:
    path = f"/proc/{pid}/status" if task is None else f"/proc/{pid}/task/{task}/status"
    with open(path) as f:
        return dict(line.rstrip("\n").split(":\t", 1) for line in f if ":\t" in line)


def children(node: Node) -> dict[str, int]:
    """{name: pid} of the running children, as the supervisor lists them."""
    return {c["name"]: c["pid"] for c in node.status().get("supervisor", {}).get("children", []) if c["pid"]}


def check_process(checks: Checks, name: str, pid: int, supervisor: int, root: bool, bounds: bool = True) -> None:
    for task in os.listdir(f"/proc/{pid}/task"):
        s = status_of(pid, task)
        uids = s["Uid"].split()
        if root:
            checks.that(f"{name}: own user, the same four times", len(set(uids)) == 1 and int(uids[0]) != 0, uids)
            checks.that(f"{name}: no supplementary groups", not s["Groups"].strip(), s["Groups"])
        for field in ("CapInh", "CapPrm", "CapEff", "CapAmb") + (("CapBnd",) if bounds else ()):
            checks.that(f"{name}: {field} is {KEPT.get(name, 0)}", int(s[field], 16) == KEPT.get(name, 0), s[field])
        checks.that(f"{name}: NoNewPrivs 1, Seccomp 2 with a filter of its own",
                    s["NoNewPrivs"] == "1" and s["Seccomp"] == "2" and int(s["Seccomp_filters"]) >= 1,
                    (s["NoNewPrivs"], s["Seccomp"], s.get("Seccomp_filters")))
    if not root:
        return
    own = OWN.get(name, KINDS)
    for kind in KINDS:
        theirs, ours = os.readlink(f"/proc/{pid}/ns/{kind}"), os.readlink(f"/proc/{supervisor}/ns/{kind}")
        checks.that(f"{name}: {'own' if kind in own else 'the host’s'} {kind} namespace", (theirs != ours) == (kind in own), (theirs, ours))
    checks.that(f"{name}: its root is empty", os.listdir(f"/proc/{pid}/root/") == [], os.listdir(f"/proc/{pid}/root/")[:5])
    checks.that(f"{name}: nothing can be made in its root", not writable(f"/proc/{pid}/root/x"), "")


def writable(path: str) -> bool:
    try:
        os.close(os.open(path, os.O_WRONLY | os.O_CREAT))
        return True
    except OSError:
        return False
