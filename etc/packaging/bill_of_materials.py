#!/usr/bin/env python3
"""bill_of_materials.py VERSION FILE...: prints a CycloneDX document of these packages, or of a static witness.

It names what is compiled into each file as this machine's package manager knows it, so it runs where they were built.
A witness has the linker's list of inputs beside it, in FILE.inputs. There is no time or serial number, so equal files give equal bills.
"""

from __future__ import annotations

import functools
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from urllib.parse import quote

Component = dict[str, object]
DEB_FIELDS = "${Package} ${Version} ${Architecture} ${source:Package}@${source:Version}"  # as static_libraries writes them
RPM_FIELDS = "%{NAME} %{VERSION}-%{RELEASE} %{ARCH} %{SOURCERPM}"


def output(*command: str | Path) -> str:
    """Empty if the program is missing or fails."""
    if not shutil.which(command[0]):
        return ""
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    return done.stdout.strip() if done.returncode == 0 else ""


def library(kind: str, fields: str) -> Component:
    """Scanners for vulnerabilities go by the source package, and by the release of the distribution."""
    name, version, *more = fields.split()
    vendor, _, release = output("sh", "-c", ". /etc/os-release && echo $ID $VERSION_ID").partition(" ")
    known = dict(zip(("arch", "upstream"), more)) | {"distro": f"{vendor}-{release}".rstrip("-")}
    qualifiers = "&".join(f"{key}={quote(value)}" for key, value in sorted(known.items()))
    purl = f"pkg:{kind}/{vendor}/{quote(name)}@{quote(version)}?{qualifiers}"
    return {"type": "library", "name": name, "version": version, "purl": purl}


@functools.cache
def owner(file: Path) -> Component:
    if package := output("dpkg-query", "--search", file).partition(": ")[0]:
        fields, _, used = output("dpkg-query", "--show", f"--showformat={DEB_FIELDS}|${{Built-Using}}", package).partition("|")
        # Advisories do not name the source packages of the cross compilers, but those from which these take their code.
        if package.endswith("-cross") and (source := re.search(r"(glibc) \(= (.*?)\)", used) or re.search(r"(gcc-\d+) \(= (.*?)\)", used)):
            fields = f"{fields.rpartition(' ')[0]} {source[1]}@{source[2]}"
        return library("deb", fields)
    if fields := output("rpm", "-qf", "--queryformat", RPM_FIELDS, file):
        return library("rpm", fields)
    return {"type": "file", "name": file.name}


def in_witness(program: Path) -> list[Component]:
    """Its own objects and the libraries that static_libraries has unpacked are in the folder of its architecture."""
    folder = program.resolve().with_name(program.name.rpartition("-")[2])
    inputs = {Path(line).resolve() for line in Path(f"{program}.inputs").read_text().splitlines()}
    unpacked = [library("deb", line) for line in (folder / "root/versions").read_text().splitlines()]
    return unpacked + [owner(file) for file in inputs if file.exists() and folder not in file.parents]


@functools.cache
def of_compiler(name: str) -> Component:
    """A compiler that is in no package tells its version itself."""
    compiler = shlex.split(os.environ.get("CXX", "c++"))
    known = owner(Path(output(*compiler, f"-print-file-name={name}.a")).resolve())
    if "version" in known:
        return known
    version = output(*compiler, "-dumpfullversion")
    names = {"purl": f"pkg:generic/gcc@{version}#{quote(name)}", "cpe": f"cpe:2.3:a:gnu:gcc:{version}:*:*:*:*:*:*:*"}
    return {"type": "library", "name": name, "version": version, **names}


def in_package(name: str) -> list[Component]:
    """With a shared runtime less of these libraries is inside, but still the code of their headers and start files."""
    if name == "corosync" or name.endswith(("-dev", "-devel")):
        return []
    files = [Path(output(*shlex.split(os.environ.get("CXX", "c++")), "-print-file-name=crti.o")).resolve()]
    files += [Path("/usr/include/nlohmann/json.hpp")] if name in ("motet", "libmotet-service0", "motet-libs") else []
    files += [Path("/usr/include/yaml-cpp/yaml.h")] if name == "motet" else []
    return [*map(owner, files), of_compiler("libgcc"), of_compiler("libstdc++")]


def described(file: Path, version: str) -> Component:
    if file.suffix == ".deb":
        name, version, needs = (output("dpkg-deb", "--field", file, field) for field in ("Package", "Version", "Depends"))
        inside = in_package(name)
    elif file.suffix == ".rpm":
        name, version = output("rpm", "-qp", "--queryformat", RPM_FIELDS, file).split()[:2]
        needs, inside = ", ".join(output("rpm", "-qp", "--requires", file).splitlines()), in_package(name)
    else:
        name, needs, inside = file.name, "", in_witness(file)
    by_name = {str(one["name"]): one for one in inside}
    return {
        "type": "application",
        "name": name,
        "version": version,
        "hashes": [{"alg": "SHA-256", "content": hashlib.sha256(file.read_bytes()).hexdigest()}],
        "properties": [{"name": "motet:depends", "value": needs}] if needs else [],
        "components": [by_name[key] for key in sorted(by_name)],
    }


def bill(version: str, *files: str) -> Component:
    motet = {"type": "application", "name": "motet", "version": version, "licenses": [{"license": {"id": "BSD-3-Clause"}}]}
    components = [described(Path(file), version) for file in sorted(files)]
    return {"bomFormat": "CycloneDX", "specVersion": "1.5", "version": 1, "metadata": {"component": motet}, "components": components}


if __name__ == "__main__":
    print(json.dumps(bill(*sys.argv[1:]), indent=2))
