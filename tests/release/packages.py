#!/usr/bin/env python3
"""packages.py SUITE DIR: builds this commit's packages for a release of Debian, in a new clone DIR, and prints a digest of what they
install. The digest leaves out what changes with every commit: the version, times, build ids, and the text of the manual."""

import hashlib
import io
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from parts import HOST

import builds

LEFT_OUT = re.compile(r"\./(md5sums|usr/share/man/.*|usr/share/doc/[^/]+/(docs/.*|changelog.*|.*\.md))")
DEBUG_LINKS = (".note.gnu.build-id", ".gnu_debuglink", ".gnu_debugaltlink")


def without_stamps(content: bytes, version: str) -> bytes:
    if content.startswith(b"\x7fELF"):
        with tempfile.TemporaryDirectory() as folder:
            program = Path(folder, "program")
            program.write_bytes(content)
            subprocess.run(["objcopy", *(f"--remove-section={name}" for name in DEBUG_LINKS), program], check=True, capture_output=True)
            content = program.read_bytes()
    return re.sub(rb"\nInstalled-Size: \d+", b"", content.replace(version.encode(), b"VERSION"))


def installed(folder: Path, version: str) -> str:
    digest = hashlib.sha256()
    for package in sorted([*folder.glob("*.deb"), *folder.glob("witness/*.deb")]):
        for half in ("--ctrl-tarfile", "--fsys-tarfile"):
            with tarfile.open(fileobj=io.BytesIO(subprocess.check_output(["dpkg-deb", half, package]))) as archive:
                for entry in archive:
                    counts = entry.isfile() and not LEFT_OUT.fullmatch(entry.name)
                    content = without_stamps(archive.extractfile(entry).read(), version) if counts else b""
                    head = (entry.name, entry.type, entry.mode, entry.uname, entry.gname, entry.linkname, len(content))
                    digest.update(repr(head).encode() + content)
    return digest.hexdigest()[:12]


def main(suite: str, place: Path) -> None:
    shutil.rmtree(place, ignore_errors=True)
    subprocess.run(["git", "-c", "advice.detachedHead=false", "clone", "-q", Path(__file__).resolve().parents[2], place], check=True)
    # With these settings, which tests/machines/build has too, the build of the source package finds the objects in the cache.
    os.environ.setdefault("CCACHE_DIR", "/var/tmp/motet-ccache")
    os.environ.update(PATH=f"/usr/lib/ccache:{os.environ['PATH']}", CCACHE_NOHASHDIR="1", CCACHE_UMASK="000", LANG="C.UTF-8", TZ="UTC")
    os.environ.update(CCACHE_COMPILERCHECK="%compiler% --version")
    for goal in ("deb-source", "deb") if suite == HOST else ("dist",):
        subprocess.run(["make", "-s", goal], cwd=place, check=True)
    (tarball,) = place.glob("motet-*.tar.xz")
    version = subprocess.check_output(["tar", "-xOf", tarball, "--wildcards", "*/.tarball-version"], text=True).strip()
    if suite != HOST:
        builds.build(builds.build_root(suite), tarball, version, place / "packages")
    if not list(place.glob("packages/motet_*.deb")):
        sys.exit(f"not ok - {place} has no packages")
    print(f"note - installs {installed(place / 'packages', version)}")


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]))
