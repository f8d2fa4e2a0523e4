"""Where the sources, the built programs and the distribution's Corosync are, and how a test is skipped for lack of something."""

from __future__ import annotations

import functools
import os
import re
import shutil
import subprocess
import sys
import sysconfig
from typing import NoReturn

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
BUILD = os.path.abspath(os.environ.get("MOTET_BUILD", os.environ.get("abs_top_builddir", ".")))
CLIENTS = os.path.join(TOP, "tests/integration/clients")  # their sources and expected outputs
LIBRARIES = os.path.join(BUILD, "libs/client/.libs")
COROSYNC = "/usr/sbin/corosync"
SKIPPED = 77


def binary(name: str) -> str:
    """A built program, behind libtool's wrapper: a test client by its name, any other by its path in the build tree."""
    for folder in (BUILD, os.path.join(BUILD, "tests/integration/clients")):
        where, base = os.path.split(os.path.join(folder, name))
        for path in (os.path.join(where, ".libs", base), os.path.join(where, base)):
            if os.path.isfile(path) and os.access(path, os.X_OK):
                return path
    sys.exit(f"not ok - {name} is not built in {BUILD}")


def corosync_libraries() -> str | None:
    """The folder of the distribution's client libraries. The loader is not asked: after `make install` it finds Motet's first."""
    folders = (f"/usr/lib/{sysconfig.get_config_var('MULTIARCH')}", "/usr/lib64", "/usr/lib")
    return next((folder for folder in folders if os.path.exists(f"{folder}/libcorosync_common.so.4")), None)


def skip(why: str) -> NoReturn:
    """Ends the test as skipped."""
    print(f"skip - {os.path.basename(sys.argv[0])}: {why}")
    sys.exit(SKIPPED)


def need_namespaces() -> None:
    if os.geteuid() != 0:
        skip("needs root for network namespaces")
    for tool in ("ip", "nsenter", "unshare"):
        if shutil.which(tool) is None:
            skip(f"{tool} is not installed")
    if subprocess.run(["unshare", "-n", "-m", "true"], stderr=subprocess.DEVNULL).returncode != 0:
        skip("namespaces cannot be made here")


def has_knet() -> bool:
    """Whether this build has the transport knet, which configure can leave out."""
    return os.path.exists(os.path.join(BUILD, "membership/transport/knet/libmotetknet.la"))


def need_knet() -> None:
    if not has_knet():
        skip("built without libknet")


def has_corosync() -> bool:
    """Motet installs a link of the same name, which does not count."""
    return os.access(COROSYNC, os.X_OK) and os.path.basename(os.path.realpath(COROSYNC)) != "motet"


@functools.cache
def _corosync_version() -> str:
    return subprocess.run([COROSYNC, "-v"], capture_output=True, text=True, timeout=30, check=True).stdout if has_corosync() else ""


def corosync_release() -> tuple[int, ...]:
    """Of the installed one, as (3, 2)."""
    return tuple(map(int, re.findall(r"version '(\d+)\.(\d+)", _corosync_version())[0]))


def corosync_must_encrypt() -> bool:
    """Such a build has only knet, and no clear text."""
    return "enforce_encryption" in _corosync_version()


def need_corosync() -> None:
    if not has_corosync():
        skip("corosync is not installed")
