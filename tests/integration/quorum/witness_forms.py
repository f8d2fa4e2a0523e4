#!/usr/bin/env python3
"""Each form of the witness that `make witness witness-static` builds serves a pair: the foreign ones under emulation, and that of the
image from a root that holds nothing else. `make check-witness` runs it."""

import json
import os
import platform
import re
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, need_namespaces, wait_for
from harness.own_witness import OwnWitness, has_vote, name_witness
from harness.witness import Witness, upsets, wait_together

BUILT = Path(os.environ.get("MOTET_BUILD", "."), "build-witness").resolve()
PROCESSORS = {"amd64": "x86_64", "arm64": "aarch64", "armhf": "arm"}
OWN = next(arch for arch, processor in PROCESSORS.items() if processor == platform.machine())
ADDRESS = "127.0.0.3"
LINKED = {"gcc", "glibc", "libcap-ng", "libseccomp", "libzstd", "openssl", "zlib"}
need_namespaces()
checks = Checks()


def static(arch):
    return [*([] if arch == OWN else [f"qemu-{PROCESSORS[arch]}-static"]), str(BUILT / f"motet-witness-{arch}")]


def from_image(cluster):
    """As a container engine would start it: in the image's root, as its user."""
    layout, bundle = cluster.file("layout"), cluster.file("bundle")
    archive = BUILT / f"motet-witness-{OWN}.oci.tar"
    subprocess.run(["skopeo", "copy", "-q", f"oci-archive:{archive}", f"oci:{layout}:one"], check=True, timeout=120)
    subprocess.run(["umoci", "unpack", "--image", f"{layout}:one", bundle], check=True, timeout=120)
    process = json.loads(Path(bundle, "config.json").read_text())["process"]
    files = [path.name for path in Path(bundle, "rootfs").rglob("*") if not path.is_dir()]
    checks.that("the image holds one file", files == ["motet-witness"], files)
    return ["chroot", "--userspec={uid}:{gid}".format(**process["user"]), f"{bundle}/rootfs", *process["args"]]


def serves(form, command, directory="", emulated=False):
    with Cluster(2, "udps", token=2000, start=False) as cluster:
        one, two = cluster.nodes
        name_witness(cluster, ADDRESS)
        clients = [Witness(cluster, node.start().number) for node in cluster.nodes]
        began = wait_together(clients)
        witness = OwnWitness(cluster, "witness", command(cluster) if callable(command) else command, directory)
        witness.add(one.ctl("witness", "key").stdout).check_returncode()
        witness.start(ADDRESS)
        wait_for(f"the vote of {form}", lambda: has_vote(one) and has_vote(two), 60, witness.log.read_text)
        two.kill()
        wait_together(clients[:1], 60)
        checks.steady(f"{form} keeps the survivor quorate", not upsets(clients[:1], began), clients[0].words)
        log = witness.log.read_text()
        checks.that("and records that", ": node 1\n" in witness.listed() and "refused" not in log, log)
        if not emulated:
            kib = int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{witness.process.pid}/status").read_text())[1])
            checks.that(f"in less than 8 MiB: {kib} KiB", kib < 8192)


serves("the witness that was built alone", [str(BUILT / "motet-witness")])
for arch in PROCESSORS:
    serves(f"the static witness for {arch}", static(arch), emulated=arch != OWN)
    bill = json.loads(Path(BUILT, f"motet-witness-{arch}.cdx.json").read_text())["components"][0]["components"]
    sources = {re.search(r"upstream=(.*?)(-\d+)?%40", part["purl"])[1] for part in bill}
    checks.that("its bill names the sources of its libraries", sources == LINKED, sources)
    for kind in ("oci-archive", "docker-archive"):
        image = json.loads(subprocess.check_output(["skopeo", "inspect", f"{kind}:{BUILT}/motet-witness-{arch}.oci.tar"], timeout=120))
        checks.that(f"its image is an {kind}", image["Architecture"] == arch.removesuffix("hf"), image)
serves("the image", from_image, "/var/lib/motet-witness")
checks.end()
