#!/usr/bin/env python3
"""etc/packaging/version in repositories of its own: dpkg sorts each commit after the one before, however the tree was fetched.
And apt takes the packages of this tree for an upgrade of those of each earlier release."""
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


def packages(own: str, *more: str) -> dict[str, str]:
    """Of a release from 0.4 on."""
    names = (*FIRST_PACKAGES, "libmotet-rsm0", "libmotet-rsm-dev", *more)
    return dict.fromkeys(names, own) | {"corosync": f"3.1.9+motet{own}+motet"}


# The releases up to 0.3 all called themselves 0.1.0, and release 0.1 had no packages.
FIRST_PACKAGES = ("motet", "libmotet-clients", "libmotet-service0", "libmotet-dev")
EARLIER = {
    "0.2": dict.fromkeys(FIRST_PACKAGES, "0.1.0~deb13"),
    "0.3": dict.fromkeys((*FIRST_PACKAGES, "libmotet-rsm0"), "0.1.0+20261226065632.413.g596c320~deb13") | {"corosync": "3.1.9+motet"},
    "0.4": packages("0.4.0+20261228065001.585.g3b21c64~deb13"),
    "0.5": packages("0.5.0+20261230233648.780.gd4d12ea~deb13", "motet-witness"),
    "0.6": packages("0.6.0+20270101222304.975.g9a2e559~deb13", "motet-witness"),
    "0.7": packages("0.7.0+20270104122801.1117.gae8d315~deb13", "motet-witness"),
    "0.8": packages("0.8.0+20270106072524.1249.g73f5c6e~deb13", "motet-witness"),
}
EARLIER_RELATIONS = {
    "motet": "Provides: corosync (= 3.1.9+motet)\nConflicts: corosync (<< 3.1.9+motet), corosync (>> 3.1.9+motet)\n",
    "libmotet-clients": "Conflicts: corosync (<< 3.1.9+motet), corosync (>> 3.1.9+motet)\n",
    "corosync": "Depends: motet\n",
}
EARLIER_PIN = "Package: corosync\nPin: version *+motet\nPin-Priority: 1001\n"  # in force while 0.3 is upgraded
OF_DEBIAN = ("3.1.7-1", "3.1.9-2", "3.1.9+really3.1.8-1", "3.1.10-1")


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
    for release, old in EARLIER.items():
        behind = {name: (was, versions.get(name)) for name, was in old.items() if not is_before(was, versions.get(name, "0"))}
        checks.that(f"dpkg sorts every package after that of {release}", not behind, behind)
        # From 0.4 on, the packages make room for a package corosync with a version of its own.
        between = {name: text.replace(">> 3.1.9+motet)", ">= 3.1.9+motet+)") for name, text in EARLIER_RELATIONS.items()}
        had = EARLIER_RELATIONS if release in ("0.2", "0.3") else between
        said = simulate(entries(old, had, installed), offered, EARLIER_PIN if "corosync" in old else "", "dist-upgrade")
        upgraded = all(f"Inst {name} [{was}] ({versions.get(name)} " in said for name, was in old.items())
        checks.that(f"apt upgrades all of {release}, and removes nothing", upgraded and "Remv " not in said, said)
    old = entries(EARLIER["0.3"], EARLIER_RELATIONS, installed)
    said = simulate(old, entries({n: v for n, v in versions.items() if n != "corosync"}, relations, file), EARLIER_PIN, "dist-upgrade")
    checks.that("the package corosync of 0.3 may also stay", "Inst motet " in said and "Remv " not in said, said)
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
