"""The cluster of the manual's examples: the tutorial's, with the fence devices of docs/guide/fencing-setup.md.

A stand-in for ipmitool really powers the machines off and on."""
import os
import subprocess
import threading
import time
from pathlib import Path

import tutorial
from lab import HERE, install, root_of, run, succeeds, tool

NODES = tuple(tutorial.ADDRESSES)
PACKAGES = [*tutorial.EMPTY, "fence-agents", "nftables", "man-db", "gcc", "g++", "libc6-dev", "pkgconf"]
PACKAGES += ["libyaml-cpp0.7"]  # for the release from which the tasks upgrade
POWER = "var/lib/power"
IPMITOOL = f"""#!/bin/sh
for word; do case $word in *-ipmi) node=/{POWER}/${{word%-ipmi}} ;; esac; done
[ ! -e $node.broken ] || exit 1
case "$*" in
*"power off"*) touch $node.off ;;
*"power on"*) touch $node.on ;;
*) if [ -e $node.is-off ]; then echo "Chassis Power is off"; else echo "Chassis Power is on"; fi ;;
esac
"""
LOGIN = """ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cp .ssh/id_ed25519.pub .ssh/authorized_keys
echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >.ssh/known_hosts
echo 'KexAlgorithms curve25519-sha256' >.ssh/config  # the usual exchange would take most of the processors' time
"""


def equip(machine: str) -> None:
    run(machine, f"mkdir -p /{POWER} && install /dev/stdin /usr/bin/ipmitool", text=IPMITOOL)


def make_image(name: str, root: Path, packages: Path) -> Path:
    """A disk as apt leaves it. Machines that start from it trust each other's ssh."""
    tool("up", name, "--from", root)
    install(name, packages, "pacemaker", "pacemaker-cli-utils")
    equip(name)
    # What the packages have started knows the image's name.
    run(name, "systemctl kill -s KILL pacemaker; systemctl stop pacemaker corosync")
    run(name, LOGIN + "rm -rf /var/lib/pacemaker/cib/* /var/lib/motet/* /var/log/journal/*; sync")
    tool("off", name)
    return root_of(name)


def command_of(page: str, word: str) -> str:
    return next(step.command for step in tutorial.steps((HERE.parents[1] / page).read_text()) if word in step.command)


def until(node: str, command: str) -> None:
    end = time.monotonic() + tutorial.WAIT_SECONDS
    while not succeeds(node, command):
        if time.monotonic() > end:
            raise RuntimeError(f"{node}# {command}: does not succeed")
        time.sleep(2)


class ExampleCluster:
    def __init__(self, root: Path, image: Path, packages: Path) -> None:
        self.root, self.image, self.packages = root, image, packages
        self.nodes: tuple[str, ...] = NODES
        self.fenced: list[str] = []
        self.ended = threading.Event()
        self.switch = threading.Thread(target=self.serve_power, daemon=True)

    def start(self, nodes: tuple[str, ...] = NODES, options: str = "", fencing: bool = True) -> None:
        """The address runs on the last node."""
        self.nodes = nodes
        tool("up", *nodes, "--from", self.image)
        self.switch.start()
        listed = " ".join(f"{node}=10.77.0.{tutorial.ADDRESSES[node]}" for node in nodes)
        run("alpha", f"motetctl create --start --name demo {options} {listed}")
        until("alpha", f"crm_mon -1 | grep 'Online: . {' '.join(nodes)}'")
        if fencing:
            self.add_fence_devices(*nodes)
        else:
            run("alpha", "crm_attribute --name stonith-enabled --update false")
        run("alpha", command_of("docs/guide/tutorial.md", "IPaddr2"))
        run("alpha", f"""cibadmin -C -o constraints -X '<rsc_location id="place" rsc="address" node="{nodes[-1]}" score="100"/>'""")
        until("alpha", f"crm_resource --resource address --locate | grep {nodes[-1]}")
        run("alpha", "crm_resource --wait")

    def add_fence_devices(self, *nodes: str) -> None:
        run("alpha", command_of("docs/guide/fencing-setup.md", "fence_ipmilan").replace("alpha beta", " ".join(nodes)))

    def add_empty_machine(self, name: str) -> None:
        tool("up", name, "--from", self.root)
        tool("copy", "alpha:/root/.ssh", f"{name}:/root")
        equip(name)
        self.bring_packages(name)

    def bring_packages(self, *machines: str) -> None:
        for machine in machines:
            run(machine, "rm -rf packages")
            tool("copy", *self.packages.glob("*.deb"), self.packages / "witness", f"{machine}:/root/packages")

    def power_off(self, machine: str) -> None:
        """Its network outlives it here, with the resource's address and the firewall."""
        tool("off", machine)
        forget = "ip -4 address flush dev eth0 secondary && nft flush ruleset"
        subprocess.run(["ip", "netns", "exec", f"{os.environ['MACHINES']}-{machine}", "sh", "-c", forget], check=True, timeout=30)

    def destroy(self, *machines: str) -> None:
        """With their management controllers, so that fencing fails."""
        for node in self.nodes:
            run(node, "touch " + " ".join(f"/{POWER}/{machine}.broken" for machine in machines))
        for machine in machines:
            self.power_off(machine)

    def serve_power(self) -> None:
        while not self.ended.wait(0.3):
            for request in [path for node in self.nodes for path in (root_of(node) / POWER).glob("*.o[nf]*")]:
                request.unlink()
                if request.suffix == ".off":
                    self.fenced.append(request.stem)
                    self.power_off(request.stem)
                    request.with_suffix(".is-off").touch()
                else:
                    request.with_suffix(".is-off").unlink(missing_ok=True)
                    time.sleep(15)  # a node that is back before its fencing has ended is stopped again
                    tool("up", request.stem)

    def end(self) -> None:
        self.ended.set()
        if self.switch.is_alive():
            self.switch.join(120)
        tool("down", "--all")
