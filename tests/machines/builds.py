"""The root file systems and packages that all suites on machines share. Each is built once, and kept in STORE."""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from lab import HERE, skip, tool

sys.path.append(str(HERE.parent))
from releases import LAST_RELEASE, RELEASES

STORE = Path(os.environ.get("MACHINES_DIR", "/var/tmp")) / "motet-machines"
# The release of Debian whose packages run here.
HOST = "".join(re.findall(r"^VERSION_CODENAME=(\w+)", Path("/etc/os-release").read_text(), re.M)) or "bookworm"
# What nodes have besides Debian itself, what the packages are built with, and what leads back to Debian's corosync.
PACKAGES = """
    corosync pacemaker pacemaker-cli-utils logrotate man-db bash-completion
    build-essential debhelper ccache autoconf automake libtool libcap-ng-dev libgtest-dev libibverbs-dev libknet-dev libmicrohttpd-dev
    libarchive-dev libqb-dev librdmacm-dev libseccomp-dev libssl-dev libxml2-dev libyaml-cpp-dev nlohmann-json3-dev pkgconf python3
    zlib1g-dev
    -sbd +sbd +corosync +lib(cfg|cmap|corosync-common|cpg|quorum|sam|votequorum)[0-9]+(t64)?
""".split()


def suites_of(steps: list[str]) -> tuple[str, ...]:
    """The releases of Debian whose packages these steps of check.py install."""
    if {"releases", "units"} & set(steps):
        return "bookworm", "trixie", "sid"
    if set(steps) <= {"tutorial", "tasks", "upgrade", "pair", "database", "fencing", "tools", "moves", "night"}:
        return ("bookworm",)
    return ("trixie",) if set(steps) <= {"package", "pcs", "crmsh", "fips"} else ("bookworm", "trixie")


def make_root(suite: str, place: Path, packages: list[str]) -> Path:
    """A root file system, made once."""
    done = tool("make", suite, place, *packages, timeout=1500, check=False)
    if done.returncode != 0:
        skip(f"no root file system of {suite} can be made here: {done.stderr.strip()}")
    return place


def build_root(suite: str) -> Path:
    return make_root(suite, STORE / suite, PACKAGES)


def build(root: Path, tarball: Path, version: str, out: Path, *how: str, **settings: str) -> None:
    """Packages, or what else tests/machines/build makes of a tarball; once for each content."""
    mark = out / "built-from"
    # Of the files only: their times differ with each make dist.
    said = hashlib.sha256(subprocess.run(["tar", "-xOf", tarball], capture_output=True, check=True).stdout).hexdigest()
    if mark.exists() and mark.read_text() == said:
        return
    shutil.rmtree(out, ignore_errors=True)
    done = subprocess.run(
        [HERE / "build", *how, root, tarball, version, out],
        capture_output=True,
        text=True,
        env={"CCACHE_DIR": str(STORE / "ccache"), **settings, **os.environ},
        timeout=7200,  # it may get only the time that tests leave idle
        check=False,
    )
    if done.returncode != 0:
        raise RuntimeError(f"building in {root.name}: {(done.stdout + done.stderr)[-3000:]}")
    mark.write_text(said)


def last_release(suite: str) -> Path:
    """The packages of the last release, which only a clone of the repository can build."""
    commit, version = RELEASES[LAST_RELEASE], f"{LAST_RELEASE}.0"
    archive, out = STORE / f"{commit}.tar.xz", STORE / f"{commit}-{suite}-optimised"
    if not (out / "built-from").exists():
        root = build_root(suite)
        command = f"git archive --prefix=motet-{version}/ {commit} | xz -0 > {archive}"
        if subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=HERE.parents[1], capture_output=True, check=False).returncode != 0:
            skip(f"the packages of {LAST_RELEASE} need a repository with the commit {commit}")
        # Without debugging information it is built sooner.
        build(root, archive, version, out, DEB_BUILD_OPTIONS=f"nostrip parallel={os.cpu_count()}", DEB_CXXFLAGS_STRIP="-g")
    return out
