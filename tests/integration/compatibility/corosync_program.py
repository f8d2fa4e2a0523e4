#!/usr/bin/env python3
"""motet under the name corosync, called as pcs, crmsh and scripts call that program; beside Debian's own where that is installed."""
from __future__ import annotations

import os
import re
import subprocess
import sys
import tempfile

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, wait_for
from harness.build import corosync_must_encrypt

GOOD = """totem {
  version: 2
  cluster_name: t
  transport: udpu
}
nodelist {
  node {
    name: a
    nodeid: 1
    ring0_addr: 127.0.0.1
  }
}
"""
# What `corosync -t` is given, and the exit status of Corosync 3.1.7.
FILES = {
    "good": (GOOD, 0),
    "transport": (GOOD.replace("udpu", "pigeon"), 8),
    "brace": ("totem {\n", 8),
    "missing": (None, 8),
}


def run(path: str, *args: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([path, *args], text=True, capture_output=True, timeout=30, check=False)


def main() -> None:
    checks = Checks()
    with tempfile.TemporaryDirectory(prefix="motet-test-") as folder:
        ours = os.path.join(folder, "corosync")
        os.symlink(binary("motet"), ours)
        os.environ["MOTET_LIBEXECDIR"] = os.path.dirname(binary("motet-membership"))
        version = run(ours, "-v")
        checks.that(
            "-v: a version that pcs and crmsh read",
            version.returncode == 0 and re.match(r"Corosync Cluster Engine, version '3\.\d+\.\d+'\n", version.stdout),
            version,
        )
        checks.that(
            "-v: features and models",
            all(
                f"\n{what}: " in version.stdout
                for what in ("Built-in features", "Available crypto models", "Available compression models")
            ),
            version,
        )
        usage = run(ours, "-x")
        checks.that(
            "an unknown option: usage on standard error, status 1",
            usage.returncode == 1 and "usage:" in usage.stderr and not usage.stdout,
            usage,
        )
        theirs = (
            "/usr/sbin/corosync"
            if os.path.exists("/usr/sbin/corosync") and not os.path.islink("/usr/sbin/corosync")
            else None
        )
        if theirs is None:
            print("skip - the comparison of -t: corosync is not installed")
        for name, (text, status) in FILES.items():
            path = os.path.join(folder, name + ".conf")
            if text is not None:
                with open(path, "w") as f:
                    f.write(text)
            found = run(ours, "-t", "-c", path)
            checks.that(
                f"-t with {name}: status {status}, and why",
                found.returncode == status and not found.stdout and (status == 0 or path in found.stderr),
                found,
            )
            if theirs and not (status == 0 and corosync_must_encrypt()):
                checks.that(f"-t with {name}: as Debian's corosync", run(theirs, "-t", "-c", path).returncode == status, "")
    with Cluster(1, start=False) as area:
        node = area.nodes[0]
        node.start()
        checks.that("a node runs", node.wait_members(1, 30), node.log()[-500:])
        checks.that(
            "a second one on its directories is refused",
            run(
                binary("motet"),
                "--foreground",
                "--config",
                area.config,
                "--runtime-dir",
                node.run_dir,
                "--state-dir",
                node.state_dir,
                "--node",
                "1",
            ).returncode
            == 3,
            "",
        )
        checks.that("it goes on", wait_for("members", lambda: node.members() == 1, 10), node.log()[-500:])
    checks.end()


if __name__ == "__main__":
    main()
