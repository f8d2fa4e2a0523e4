"""The parts of make check-release, and which of them run side by side. docs/internals/testing.md says when the other suites are due.

Each part is a shell command for one clone of the commit. $FRESH_SEED follows from the commit's files, so that a second try cannot hide a
failure."""

import sys
from pathlib import Path
from typing import NamedTuple

sys.path += [str(Path(__file__).resolve().parents[1] / folder) for folder in (".", "machines")]
from builds import HOST, STORE
from releases import LAST_RELEASE


class Part(NamedTuple):
    name: str
    command: str
    needs: tuple[str, ...] = ("tree",)  # they have to pass first, and so do those that they need


def packages(suite: str) -> str:
    return f"{STORE}/packages-{suite}"


GOALS = "check-administrator check-earlier check-kernels check-long check-machines check-memory check-parity check-rdma check-witness fuzz"
PROGRAMS = "tests/sim/sim tests/sim/fabric/fabric tests/bench/cpgload tests/bench/rsmload"
PROGRAMS += " tests/integration/clients/ordercheck tests/integration/clients/quorum_witness"
LAST = f"packages-{LAST_RELEASE}"
IDLY = "tests/in-idle-time"
KERNELS = ("gfs2/udps", "device")
ON_KERNELS = f"--packages {packages(HOST)} --only"

TOOLS = Part("tools", f"CONFIGURE_FLAGS='CFLAGS=-O1 CXXFLAGS=-O1' tools/prepare {GOALS}", ())
# The archive is put aside, because other goals write theirs anew while packages are built of it.
TREE = Part("tree", f"make dist && mv motet-*.tar.xz source.tar.xz && make all {PROGRAMS}", ("tools",))
SYSTEMS = Part("systems", "python3 tests/machines/check.py --only-systems", ("tools",))
# A clock can fail these, so they run one after the other. Those that need no packages come first.
BY_THE_CLOCK = [
    # Not through make check-long, which would build all unit tests.
    Part("why", "FIRST=$FRESH_SEED SEEDS=48 python3 tests/run.py --repeat --list tests/long.txt --only why_search"),
    Part("parity", "make check-parity"),
    Part("rdma", "make check-rdma"),
    Part("memory", "make check-memory"),
    Part(f"release-{LAST_RELEASE}", "make check-earlier", ("tree", LAST)),
    Part(
        "administrator",
        'seeds="1 2 3 4 $(seq -s " " $FRESH_SEED $((FRESH_SEED + 3)))" && echo "note - seeds $seeds" && '
        f'make check-administrator SEED="$seeds" PACKAGES={packages("bookworm")}',
        ("packages-bookworm",),
    ),
    Part(
        "machines",
        f'make check-machines MACHINES_STEPS="--packages bookworm={packages("bookworm")} --packages trixie={packages("trixie")}"',
        (LAST, "packages-bookworm", "packages-trixie"),
    ),
]
# No clock can fail these. They get the processor time that the others leave idle, in the order in which those need them.
IN_IDLE_TIME = [
    Part(LAST, f"{IDLY} tests/release/last_release.py bookworm", ("systems",)),
    *(
        Part(f"packages-{suite}", f"{IDLY} tests/release/packages.py {suite} source.tar.xz {packages(suite)}", ("tree", "systems"))
        for suite in dict.fromkeys(("bookworm", "trixie", HOST))
    ),
    Part("fuzzers", f"{IDLY} tests/fuzz/fuzz.py --seconds 15 --only-build", ("tools",)),
    Part("simulator", f"{IDLY} tests/sim/fresh_seeds.sh $FRESH_SEED"),
]
# Its time is fixed, so it needs a processor of its own, but only one.
FUZZ = Part("fuzz", "tests/fuzz/fuzz.py --seconds 15", ("fuzzers",))
BESIDE_FUZZ = [
    Part("emulated-systems", f'make check-kernels KERNELS="--only-systems {ON_KERNELS} {" ".join(KERNELS)}"', (LAST, f"packages-{HOST}")),
    Part("witness", "make check-witness"),
]
# Emulated machines need both processors: a starved Pacemaker fences.
ALONE = [
    Part(f"kernels-{name.split('/')[0]}", f'make check-kernels KERNELS="{ON_KERNELS} {name}"', ("emulated-systems",)) for name in KERNELS
]

# The lanes of a stage run side by side, and the next stage begins when all have ended. Only one lane of a stage runs make in the tree.
Stages = list[list[list[Part]]]
STAGES: Stages = [[[TOOLS]], [[TREE], [SYSTEMS]], [BY_THE_CLOCK, IN_IDLE_TIME], [[FUZZ], BESIDE_FUZZ], [ALONE]]
