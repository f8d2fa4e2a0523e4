#!/usr/bin/env python3
"""libcpg case by case: against a Motet node, against corosync with its own library, and a program linked with the
distribution's library on ours; the exported symbols of both are compared."""
import os
import re
import shutil
import subprocess
import sys
import tempfile

sys.path[0] += "/.."
from harness import LIBRARIES, Checks, Cluster, binary, has_corosync, need_namespaces
from harness.build import corosync_libraries, corosync_release
from harness.conformance import linked_with_the_distribution, take_over


def exported(path):
    """{(name, version)} of what a library defines for others."""
    symbols = set()
    for line in subprocess.run(["objdump", "-T", path], text=True, stdout=subprocess.PIPE, check=True).stdout.splitlines():
        fields = re.match(r"[0-9a-f]{16} .{7} (\S+)\s+[0-9a-f]{16}\s+(.*)$", line)
        if fields and fields[1] != "*UND*":
            version, _, name = fields[2].strip().rpartition(" ")
            symbols.add((name, version.strip() or "Base"))
    return symbols


def compare_symbols(checks):
    for library in ("libcpg.so.4", "libcmap.so.4", "libcorosync_common.so.4"):
        theirs = os.path.join(corosync_libraries() or "", library)
        if not os.path.exists(theirs) or shutil.which("objdump") is None:
            print(f"skip - {library}: the distribution's library or objdump is not installed")
            continue
        ours, wanted = exported(os.path.join(LIBRARIES, library)), exported(theirs)
        # Corosync 3.1.9 names a version where there was none. Ours have both; abi.sh has the table of those in brackets.
        ours = {(name, version) for name, version in ours if not version.startswith("(")}
        bare = {name for name, version in ours if version == "Base"}
        wanted = {(name, "Base" if name in bare else version.strip("()")) for name, version in wanted}
        checks.that(f"{library} exports exactly what the distribution's does, versions included", ours == wanted and ours,
                    {"missing": sorted(wanted - ours), "too many": sorted(ours - wanted)})


def main():
    checks = Checks()
    compare_symbols(checks)
    with tempfile.TemporaryDirectory(prefix="motet-test-") as directory:
        foreign = linked_with_the_distribution(checks, directory, "cpg_api", "-lcpg")
        with Cluster(1) as area:
            node = area.nodes[0]
            take_over(checks, "Motet", node.run("cpg_api", "--engine", "motet", timeout=120))
            if foreign is None:
                print("skip - a program linked with the distribution's library: no compiler or no libcpg-dev")
            else:
                take_over(checks, "linked with the distribution's library", node.run(foreign, "--engine", "motet", timeout=120))
            p = node.run("tests/bench/cpgload", "ready", "-E", 1)
            checks.that("the node serves after all that, by the same processes", p.returncode == 0 and
                        not any(c["restarts"] for c in node.status()["supervisor"]["children"]), node.log()[-800:])
        if not has_corosync() or os.geteuid() != 0:
            print("skip - corosync: not installed, or no root for its namespace")
        else:
            need_namespaces()
            engine = "corosync-3.2" if corosync_release() >= (3, 2) else "corosync"
            with Cluster("c", transport="udpu") as cluster:
                take_over(checks, "corosync", cluster.run(1, foreign or binary("cpg_api"), "--engine", engine, timeout=120))
    checks.end()


if __name__ == "__main__":
    main()
