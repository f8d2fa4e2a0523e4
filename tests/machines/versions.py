#!/usr/bin/env python3
"""etc/packaging/version in repositories of its own: dpkg sorts each commit after the one before, however the tree was fetched.
And apt takes the packages of this tree for an upgrade of those of the last release."""
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import HERE, Checks

SCRIPT = "etc/packaging/version"
SOURCE = HERE.parent.parent

LAST_VERSION = "0.8.0+20270106072524.1249.g73f5c6e~deb13"
LAST_NAMES = ("motet", "libmotet-clients", "libmotet-service0", "libmotet-dev", "libmotet-rsm0", "libmotet-rsm-dev", "motet-witness")
LAST = dict.fromkeys(LAST_NAMES, LAST_VERSION) | {"corosync": f"3.1.9+motet{LAST_VERSION}+motet"}
LAST_RELATIONS = {
    "motet": "Provides: corosync (= 3.1.9+motet)\nConflicts: corosync (<< 3.1.9+motet), corosync (>= 3.1.9+motet+)\n",
    "libmotet-clients": "Conflicts: corosync (<< 3.1.9+motet), corosync (>= 3.1.9+motet+)\n",
    "corosync": "Depends: motet\n",
}
LAST_PIN = "Package: corosync\nPin: version *+motet\nPin-Priority: 1001\n"
OF_DEBIAN = ("3.1.7-1", "3.1.9-2", "3.1.9+really3.1.8-1", "3.1.10-1", "3.2.0-1", "3.2.1-1")


def output(tree: Path, *command: str, when: str = "2030-01-02T03:04:05+02:00") -> str:
    """Of a command in that directory; git makes its commits at `when`."""
    who = {f"GIT_{role}_{what}": "test" for role in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}
    environment = {"PATH": os.environ["PATH"], "GIT_COMMITTER_DATE": when, **who}
    return subprocess.run(command, cwd=tree, env=environment, text=True, capture_output=True, timeout=60, check=True).stdout.strip()


def version(tree: Path) -> str:
    """As the Debian packages have it."""
    return output(tree, str(tree / SCRIPT), "0.1.0") + "~deb13"


def is_before(first: str, second: str) -> bool:
    """In dpkg's order."""
    return subprocess.run(["dpkg", "--compare-versions", first, "lt", second], check=False).returncode == 0


def present_packages() -> tuple[dict[str, str], dict[str, str]]:
    """The version of each package as `make deb` gives it, and its relations to the others."""
    release = re.findall(r"AC_INIT\(\[motet\], \[([\d.]+)\]", (SOURCE / "configure.ac").read_text())[0]
    own = output(SOURCE, str(SOURCE / SCRIPT), release) + "~deb13"
    told = output(SOURCE / "etc/packaging", "make", "-n", "-f", "debian/rules", "override_dh_gencontrol", f"DEB_VERSION={own}")
    control = (SOURCE / "etc/packaging/debian/control").read_text().replace(",\n ", ", ")
    for name, value in (*re.findall(r" -V(\S+?)=(\S+)", told), ("binary:Version", own)):
        control = control.replace(f"${{{name}}}", value)
    stanzas = dict(re.findall(r"^Package: (\S+)\n((?:.+\n)*)", control, re.M))
    relations = dict.fromkeys(stanzas, "")
    for name, stanza in stanzas.items():
        for field, value in re.findall(r"^(Depends|Provides|Conflicts): (.*)", stanza, re.M):
            if ours := [one.strip() for one in value.split(",") if one.split()[0] in stanzas]:
                relations[name] += f"{field}: {', '.join(ours)}\n"
    return dict.fromkeys(stanzas, own) | {"corosync": re.findall(r" -v(\S+)", told)[0]}, relations


def entries(versions: dict[str, str], relations: dict[str, str], more: str) -> str:
    return "".join(f"Package: {name}\nVersion: {v}\nArchitecture: all\n{relations.get(name, '')}{more}\n" for name, v in versions.items())


def simulate(installed: str, offered: str, pin: str, *command: str) -> str:
    """What apt would do on a machine that is nothing but these lists."""
    with tempfile.TemporaryDirectory(prefix="motet-test-") as folder:
        root = Path(folder)
        for name in ("etc/apt/preferences.d", "etc/apt/apt.conf.d", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial"):
            (root / name).mkdir(parents=True)
        settings = f'Dir "{root}/"; Dir::State::status "{root}/status";\n'
        for name, text in (("status", installed), ("Packages", offered), ("etc/apt/preferences", pin), ("apt.conf", settings)):
            (root / name).write_text(text)
        return output(root, "env", f"APT_CONFIG={root}/apt.conf", "apt-get", "--simulate", f"--with-source={root}/Packages", *command)


def upgrades(checks: Checks) -> None:
    versions, relations = present_packages()
    installed, file = "Status: install ok installed\n", "Filename: ./none.deb\nSize: 1\n"
    offered = entries(versions, relations, file) + "".join(entries({"corosync": v}, {}, file) for v in OF_DEBIAN)
    behind = {name: (was, versions.get(name)) for name, was in LAST.items() if not is_before(was, versions.get(name, "0"))}
    checks.that("dpkg sorts every package after that of the last release", not behind, behind)
    said = simulate(entries(LAST, LAST_RELATIONS, installed), offered, LAST_PIN, "dist-upgrade")
    upgraded = all(f"Inst {name} [{was}] ({versions.get(name)} " in said for name, was in LAST.items())
    checks.that("apt upgrades all of the last release, and removes nothing", upgraded and "Remv " not in said, said)
    now = entries(versions, relations, installed)
    said = simulate(now, offered, (SOURCE / "etc/packaging/debian/corosync.pref").read_text(), "dist-upgrade")
    checks.that("no Corosync is taken for an upgrade of ours", "Inst " not in said and "Remv " not in said, said)
    for theirs in OF_DEBIAN:
        said = simulate(entries({"corosync": theirs}, {}, installed), offered, "", "install", "motet", "corosync-")
        kept = simulate(now, offered, "", "install", "--allow-downgrades", f"corosync={theirs}")
        checks.that(f"Corosync {theirs} and Motet take each other's place", "Inst motet " in said and "Remv motet " in kept, (said, kept))


def main() -> int:
    """One repository, from before its first commit."""
    if not all(map(shutil.which, ("git", "dpkg", "dpkg-buildpackage", "apt-get"))):
        print("skip - needs git, dpkg-dev and apt")
        return 77
    checks = Checks()
    with tempfile.TemporaryDirectory(prefix="motet-test-") as folder:
        tree = Path(folder) / "tree"
        (tree / SCRIPT).parent.mkdir(parents=True)
        shutil.copy(HERE.parent.parent / SCRIPT, tree / SCRIPT)
        last = version(tree)
        checks.that("without git it is the release", last == "0.1.0~deb13", last)
        output(tree, "git", "init", "-q")
        for number in range(3):
            (tree / "file").write_text(str(number))
            output(tree, "git", "add", ".")
            output(tree, "git", "commit", "-qm", "a commit")
            before, last = last, version(tree)
            checks.that(f"commit {number + 1} of one second comes later", is_before(before, last), (before, last))
        output(tree, "git", "commit", "--allow-empty", "-qm", "in another time zone", when="2030-01-02T00:00:00-05:00")
        output(tree, "git", "clone", "-q", "--depth=1", f"file://{tree}", "shallow")
        checks.that("so does a shallow clone of a later commit", is_before(last, version(tree / "shallow")), version(tree / "shallow"))
        last = version(tree)
        (tree / "file").unlink()
        checks.that("and a change that is not committed", is_before(last, version(tree)), (last, version(tree)))
        shutil.rmtree(tree / "shallow/.git")
        checks.that("a repository around the tree does not count", version(tree / "shallow") == "0.1.0~deb13", version(tree / "shallow"))
        (tree / "shallow/.tarball-version").write_text("0.1.0+7\n")
        checks.that("a tarball keeps its version", version(tree / "shallow") == "0.1.0+7~deb13", version(tree / "shallow"))
    release = present_packages()[0]["motet"].split("+")[0].split("~")[0]
    checks.that("the RPM spec names this release", f"%global version_motet {release}" in (SOURCE / "etc/packaging/motet.spec").read_text())
    upgrades(checks)
    return int(checks.bad > 0)


if __name__ == "__main__":
    sys.exit(main())
