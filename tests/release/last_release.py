#!/usr/bin/env python3
"""last_release.py [SUITE...]: builds the packages of the last release for this machine and for these releases of Debian, unless they are
there. Prints a folder in which those of this machine are laid out as tests expect it of MOTET_OTHER_BUILD."""

import shutil
import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "machines"))
from builds import HOST, last_release


def lay_out(packages: Path, tree: Path) -> None:
    """Programs and libraries lie where a build tree has them. All other files are below usr."""
    new = tree.with_name(f"{tree.name}.new")
    shutil.rmtree(new, ignore_errors=True)
    for package in (*packages.glob("*.deb"), *packages.glob("witness/*.deb")):
        subprocess.run(["dpkg-deb", "--extract", package, new], check=True, timeout=120)
    for program in [file for folder in ("bin", "sbin", "libexec/motet") for file in (new / "usr" / folder).rglob("*") if file.is_file()]:
        program.rename(new / program.name)
    (library,) = new.glob("usr/lib/*/libcpg.so")
    (new / "libs/client").mkdir(parents=True)
    library.parent.rename(new / "libs/client/.libs")
    new.rename(tree)


if __name__ == "__main__":
    for suite in sys.argv[1:]:
        last_release(suite)
    packages = last_release(HOST)
    if not (packages / "tree").exists():
        lay_out(packages, packages / "tree")
    print(packages / "tree")
