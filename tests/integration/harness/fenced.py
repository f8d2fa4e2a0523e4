"""Pacemaker on all nodes of a Cluster in namespaces, with fence devices that really end a node. Services are its Dummy and Stateful."""

from __future__ import annotations

import shutil
import subprocess
import threading
import xml.etree.ElementTree as xml
from collections.abc import Mapping
from pathlib import Path

from .build import TOP, binary
from .cluster import Cluster
from .sbd import WATCHDOG_SECONDS, SbdNode
from .verdict import wait_for

NO_BOOT = ("/usr/bin/env", "PCMK_logfacility=none", "setpriv", "--bounding-set=-sys_boot", "--inh-caps=-sys_boot")
PRIMARY = "the primary of "
DEVICE = """#!/bin/sh
action=metadata
[ $# != 0 ] || while IFS== read -r name value; do
    case $name in action) action=$value ;; nodename | port) target=$value ;; unit) unit=$value ;; esac
done
case $action in
metadata) echo '<resource-agent name="fence_test"><parameters><parameter name="port"/><parameter name="unit"/></parameters><actions>
    <action name="reboot"/><action name="off"/><action name="on"/><action name="monitor"/><action name="list"/></actions></resource-agent>'
    exit ;;
esac
[ ! -e {home}/broken.$unit ] || exit 1
case $action in
list) cat {home}/nodes ;;
reboot | off)
    touch {home}/order.$target
    for i in $(seq 100); do [ ! -e {home}/off.$target ] || exit 0; sleep 0.1; done
    exit 1 ;;
esac
"""


def pairs(kind: str, owner: str, values: Mapping[str, object]) -> str:
    inner = "".join(f'<nvpair id="{owner}-{name}" name="{name}" value="{value}"/>' for name, value in values.items())
    return f'<{kind} id="{owner}-{kind}">{inner}</{kind}>'


def monitor(owner: str, interval: str = "5s") -> str:
    return f'<operations><op id="{owner}-monitor" name="monitor" interval="{interval}"/></operations>'


def service(name: str, **parameters: object) -> str:
    attributes = pairs("instance_attributes", name, parameters)
    return f'<primitive id="{name}" class="ocf" provider="pacemaker" type="Dummy">{attributes}{monitor(name)}</primitive>'


def database(name: str) -> str:
    meta = pairs("meta_attributes", f"{name}-clone", {"promotable": "true"})
    return f'<clone id="{name}-clone"><primitive id="{name}" class="ocf" provider="pacemaker" type="Stateful"/>{meta}</clone>'


def device(name: str, targets: str = "", interval: str = "60s") -> str:
    """Without targets it is asked for them."""
    attributes = pairs("instance_attributes", name, {"unit": name} | ({"pcmk_host_list": targets} if targets else {}))
    return f'<primitive id="{name}" class="stonith" type="fence_test">{attributes}{monitor(name, interval) if interval else ""}</primitive>'


def place(resource: str, node: int, score: str = "100", role: str = "Started") -> str:
    return f'<rsc_location id="{resource}-on-{node}" rsc="{resource}" node="n{node}" score="{score}" role="{role}"/>'


class Fenced:
    """`configuration` holds sections of a CIB, such as resources. A node that is fenced stays off."""

    def __init__(self, cluster: Cluster, configuration: str, properties: Mapping[str, object] | None = None, sbd: bool = False) -> None:
        self.cluster, self.home = cluster, Path(cluster.file("fencing"))
        self.nodes = {node.number: SbdNode(cluster, node.number, lambda _node, _line: None) for node in cluster.nodes}
        self.configuration, self.sbd = configuration, sbd
        self.properties: dict[str, object] = {"dc-deadtime": "2s", "startup-fencing": "false", **(properties or {})}
        self.properties |= {"stonith-watchdog-timeout": f"{2 * WATCHDOG_SECONDS}s"} if sbd else {}
        self.closing = threading.Event()
        self.switch = threading.Thread(target=self._obey, daemon=True)

    def __enter__(self) -> Fenced:
        scripts = {
            "sbin/fence_test": DEVICE.replace("{home}", str(self.home)),
            "sbin/motetctl": f'#!/bin/sh\nexec {binary("motetctl")} "$@"\n',
            "ocf/motet/serving": Path(TOP, "etc/ocf/serving").read_text(),
        }
        for name, text in scripts.items():
            (self.home / name).parent.mkdir(parents=True, exist_ok=True)
            (self.home / name).write_text(text)
            (self.home / name).chmod(0o755)
        (self.home / "nodes").write_text("".join(f"{node.name}\n" for node in self.nodes.values()))
        cib = self._first_cib()
        for node in self.nodes.values():
            node.prepare()
            for folder, over in (("sbin", "/usr/sbin"), ("ocf", "/usr/lib/ocf/resource.d")):
                node.must("mount", "-t", "overlay", "-o", f"lowerdir={self.home / folder}:{over}", folder, over)
            Path(node.path("/var/lib/pacemaker/cib/cib.xml")).write_bytes(cib)
            shutil.chown(node.path("/var/lib/pacemaker/cib/cib.xml"), "hacluster", "haclient")
        self.switch.start()
        for node in self.nodes.values():
            node.start_both() if self.sbd else node.start(*NO_BOOT)
        names = {node.name for node in self.nodes.values()}
        wait_for("Pacemaker on all nodes", lambda: (self.nodes[1].status() or (set(),))[0] == names, 120, self.nodes[1].status)
        wait_for("sbd to watch over all nodes", lambda: not self.sbd or all(node.armed for node in self.nodes.values()), 60)
        self.settle()
        return self

    def __exit__(self, *_failure: object) -> None:
        self.closing.set()
        self.switch.join(5)
        for node in self.nodes.values():
            node.close()

    def _first_cib(self) -> bytes:
        top = xml.fromstring(subprocess.run(["cibadmin", "--empty"], capture_output=True, check=True, timeout=30).stdout)
        top.set("epoch", "100")
        own = top.findall("configuration")[0]
        options = f"<crm_config>{pairs('cluster_property_set', 'cib', self.properties)}</crm_config>"
        for section in xml.fromstring(f"<all>{options}{self.configuration}</all>"):
            known = own.find(section.tag)
            own.append(section) if known is None else known.extend(section)
        return xml.tostring(top)

    def _obey(self) -> None:
        for _ in range(10 * self.cluster.network.lifetime):
            for number, node in self.nodes.items():
                if number in self.fenced() and not (self.home / f"off.{node.name}").exists():
                    node.reset()
                    (self.home / f"off.{node.name}").touch()
            if self.closing.wait(0.1):
                return

    def settle(self, on: int = 1) -> None:
        """A new attribute, such as the score of a primary, may begin a further transition."""
        for _ in range(2):
            self.nodes[on].run("crm_resource", "--wait", "--timeout=60s", timeout=90)

    def break_device(self, name: str) -> None:
        (self.home / f"broken.{name}").touch()

    def fenced(self) -> set[int]:
        return {number for number, node in self.nodes.items() if (self.home / f"order.{node.name}").exists()}

    def alive(self) -> set[int]:
        return {number for number, node in self.nodes.items() if node.reset_at is None}

    def services(self) -> dict[str, set[int]]:
        """Where each one runs, by the files of its agent and not by Pacemaker's word."""
        found: dict[str, set[int]] = {}
        for number in self.alive():
            for file in Path(self.nodes[number].path("/run")).glob("*-*.state"):
                name = file.stem.partition("-")[2].partition(":")[0]
                promoted = file.exists() and file.read_text().strip() in ("Promoted", "master")
                for each in (name, *[PRIMARY + name] * promoted):
                    found.setdefault(each, set()).add(number)
        return found
