#!/usr/bin/env python3
"""packages.py SUITE TARBALL DIR: builds the packages of a source archive for a release of Debian, unless DIR has them."""

import subprocess
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "machines"))
from builds import build, build_root

if __name__ == "__main__":
    suite, tarball, place = sys.argv[1:]
    version = subprocess.check_output(["tar", "-xOf", tarball, "--wildcards", "*/.tarball-version"], text=True).strip()
    build(build_root(suite), Path(tarball), version, Path(place))
