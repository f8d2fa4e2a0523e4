#!/usr/bin/env python3
"""Runs tests/integration/supervisor/memory.py on an emulated machine, where root may lock all memory. In containers it mostly may not."""

import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "integration"))
from harness import BUILD, LIBRARIES, TOP, Checks, binary
from harness.emulated import EmulatedMachine

TIME_LIMIT = 1500  # seconds
IN_GUEST = f"""
modprobe loop; echo +io >/sys/fs/cgroup/cgroup.subtree_control; cd /payload/build
timeout -k 10 {TIME_LIMIT} python3 ../tests/integration/supervisor/memory.py </dev/null
"""


class Machine(EmulatedMachine):
    name, needs = "motet-memory", ("python3", "e2fsprogs")

    @staticmethod
    def stage(where):
        build = Path(where, "build")
        shutil.copytree(f"{TOP}/tests/integration/harness", f"{where}/tests/integration/harness")
        shutil.copy(f"{TOP}/tests/integration/supervisor/memory.py", folder(where, "tests/integration/supervisor"))
        for library in Path(LIBRARIES).glob("*.so.?"):
            shutil.copy(library, folder(build, Path(LIBRARIES).relative_to(BUILD)))
        engine = [path.name for path in Path(BUILD).glob("motet*") if path.is_file() and path.stat().st_mode & 0o100]
        for name in (*engine, "ordercheck", "quorum_witness", "tests/bench/cpgload"):
            shutil.copy(binary(name), folder(build, Path(name).parent))


def folder(*names):
    path = Path(*names)
    path.mkdir(parents=True, exist_ok=True)
    return path


def main():
    checks = Checks()
    with Machine() as machine:
        status, output = machine.execute(("sh", "-c", IN_GUEST), TIME_LIMIT)
    print(output, end="")
    checks.that("memory.py has passed there", status == 0, f"status {status}")
    checks.that("with all memory locked", "its heap, stack and rings are locked" in output)
    checks.end()


if __name__ == "__main__":
    main()
