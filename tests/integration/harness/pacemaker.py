"""The installed Pacemaker on one node of a test cluster."""

from __future__ import annotations

import os
import shutil
import subprocess
import xml.etree.ElementTree as xml

from .build import skip
from .cluster import Cluster

DAEMONS = {"pacemakerd"} | {f"pacemaker-{name}" for name in ("based", "fenced", "execd", "attrd", "schedulerd", "controld")}
WORKERS = ("motet-cpg", "motet-confdb", "motet-quorum", "motet-sam")

# Each node has its own directories; the package has made users and programs.
PREPARE = """
for d in /var/lib/pacemaker /var/log/pacemaker; do mkdir -p $d; mount -t tmpfs tmpfs $d; chown hacluster:haclient $d; done
for d in blackbox cib cores pengine; do mkdir /var/lib/pacemaker/$d; chown hacluster:haclient /var/lib/pacemaker/$d; done
mkdir -p /run/crm /run/resource-agents; chown hacluster:haclient /run/crm
"""


def need_pacemaker() -> None:
    for tool in ("pacemakerd", "crm_mon", "cibadmin", "crm_attribute", "crm_resource", "attrd_updater", "crm_standby"):
        if shutil.which(tool) is None:
            skip(f"{tool} is not installed (packages pacemaker and pacemaker-cli-utils)")


class Pacemaker:
    """One node's; ours below it is the cluster's business."""

    def __init__(self, cluster: Cluster, number: int) -> None:
        self.cluster, self.number = cluster, number
        self.name = f"n{number}"

    def prepare(self) -> None:
        self.must("sh", "-ec", PREPARE)

    def start(self, *wrapper: str) -> None:
        self.daemon = self.cluster.node(self.number).client(*wrapper, "/usr/sbin/pacemakerd")

    def run(self, *command: str, timeout: float = 30) -> subprocess.CompletedProcess[str]:
        return self.cluster.run(self.number, *command, timeout=timeout)

    def must(self, *command: str) -> str:
        """What a command prints that has to succeed."""
        return self.cluster.must(self.number, *command)

    def processes(self) -> dict[int, str]:
        """{pid: program} of all that runs on the node, as seen from outside."""
        own, found = self.namespace(), {}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                if os.readlink(f"/proc/{pid}/ns/pid") == own:
                    with open(f"/proc/{pid}/cmdline", "rb") as f:
                        found[int(pid)] = os.path.basename(f.read().split(b"\0")[0].decode(errors="replace"))
            except OSError:
                continue
        return found

    def pids(self) -> dict[str, int]:
        """{daemon or worker: pid}; not of the child in which pacemaker-based writes the CIB."""
        return {name: pid for pid, name in sorted(self.processes().items(), reverse=True) if name in DAEMONS or name in WORKERS}

    def namespace(self) -> str:
        return os.readlink(f"/proc/{self.cluster.node(self.number).init()}/ns/pid")

    def daemons(self) -> dict[str, int]:
        return {k: v for k, v in self.pids().items() if k in DAEMONS}

    def report(self) -> xml.Element | None:
        """All that crm_mon says; None while it says nothing."""
        try:
            return xml.fromstring(self.run("crm_mon", "-1", "--output-as=xml", timeout=20).stdout)
        except (subprocess.TimeoutExpired, xml.ParseError):
            return None

    def status(self) -> tuple[set[str], bool, dict[str, str]] | None:
        """(nodes online, quorum, {resource: node}); None while crm_mon says nothing."""
        top = self.report()
        if top is None:
            return None
        dc = top.find("summary/current_dc")
        online = {n.attrib["name"] for n in top.iterfind("nodes/node") if n.get("online") == "true" and n.get("pending") != "true"}
        started = [r for r in top.iterfind("resources/resource") if r.get("role") == "Started"]
        where = {r.attrib["id"]: n.attrib["name"] for r in started for n in r.iterfind("node")}
        return online, dc is not None and dc.get("with_quorum") == "true", where

    def log(self) -> str:
        return self.run("cat", "/var/log/pacemaker/pacemaker.log").stdout

    def kill(self) -> None:
        """As if the power had failed: everything of the node at once."""
        self.run("sh", "-c", "kill -9 -1")  # the shell's own: not every program of this name takes -1
