"""docs/guide/pair.md on machines as apt leaves them: a witness comes, is replaced and goes, while a resource of Pacemaker's runs."""
import re
from pathlib import Path

from cluster_tools import does, votes
from day_two import FILE, FIRST, NODES, SECOND, define_work, history, prepare, works
from lab import Checks, apt, evidence, run, succeeds, tool

THIRD = NODES[4]
WITNESSES = ("gamma", "delta")
MACHINES = (FIRST, SECOND, THIRD, *WITNESSES)


def voting(checks: Checks, host: str) -> None:
    """For both nodes."""
    look = f"motetctl status | grep '{host} (.*), votes for this part'"
    checks.soon(f"{host} votes", lambda: all(succeeds(one, look) and votes(one) == "3 3" for one in (FIRST, SECOND)), 30, evidence(FIRST))


def without_ssh(checks: Checks) -> None:
    """The other witness gets a file."""
    run("delta", "systemctl stop ssh.socket ssh")
    said = run(FIRST, "motetctl witness add delta 2>&1", check=False)
    carried = re.search(r"carry (\S+) .*\n +(.*)", said)
    checks.that("without ssh it names a file, and changes nothing", carried and "Nothing was changed" in said, said)
    if carried:
        tool("copy", f"{FIRST}:{carried[1]}", "delta:/root")
        does(checks, "delta", carried[2])
    does(checks, FIRST, "motetctl witness add delta")
    voting(checks, "delta")


def check(checks: Checks, root: Path, packages: Path) -> None:
    """The resource never stops."""
    prepare(root, packages, (FIRST, SECOND, THIRD))
    tool("up", *WITNESSES, "--from", root)
    for host in WITNESSES:
        tool("copy", *packages.glob("witness/*.deb"), f"{host}:/root")
        apt(host, "install ./motet-witness_*.deb")
        run(host, "mkdir -p .ssh; cat >.ssh/authorized_keys", text=run(FIRST, "cat .ssh/id_ed25519.pub"))
    does(checks, FIRST, f"motetctl create --start --name demo --witness gamma {FIRST} {SECOND}")
    voting(checks, "gamma")
    rated = run("gamma", "systemd-analyze security motet-witness | tail -n 1")
    checks.that("the witness's unit rates below 2.5", float(re.findall(r": (\d+\.\d)", rated)[0]) < 2.5, rated)
    said = run("gamma", "journalctl -u motet-witness")
    checks.that("and lets it confine itself", "clusters served" in said and "not enforced" not in said and "refused" not in said, said)
    define_work(checks)
    works(checks, FIRST, SECOND)
    for command in ("key rotate", f"witness add gamma --prefer {SECOND}", f"node add {THIRD} && motetctl node remove {THIRD}"):
        does(checks, SECOND, f"motetctl {command}")
        voting(checks, "gamma")
    checks.that("it lists one cluster", re.fullmatch(r"demo-\w+: .* nodes 1 2", run("gamma", "motet-witness --list")))
    without_ssh(checks)
    run("delta", "systemctl stop motet-witness")
    checks.soon("Health misses it", lambda: "witness" in run(FIRST, "motetctl health", check=False), 30, evidence(FIRST))
    does(checks, FIRST, f"motetctl witness remove && grep 'two_node: 1' {FILE}")
    works(checks, FIRST, SECOND)
    does(checks, FIRST, "motetctl witness add gamma")
    voting(checks, "gamma")
    does(checks, SECOND, "systemctl restart motet")
    works(checks, FIRST, SECOND)
    checks.that("the resource has never stopped", history((FIRST, SECOND)) == [("start", FIRST)], history((FIRST, SECOND)))
