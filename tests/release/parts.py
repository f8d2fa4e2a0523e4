"""The parts of make check-release. Each is a shell command for a clone of the commit. $EARLIER is the folder for the build trees of earlier
releases. $FRESH_SEED changes with the sources of the part, and only with them, so that a second try cannot hide a failure.

The part packages-SUITE builds the packages for that release of Debian in $BUILT_SUITE. A part that names this variable needs that part,
and no part needs any other."""

import re
import sys
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / folder) for folder in (".", "machines")]
from builds import suites_of
from releases import RELEASES

# The release of Debian for which `make deb` builds here.
HOST = "".join(re.findall(r"^VERSION_CODENAME=(\w+)", Path("/etc/os-release").read_text(), re.M)) or "bookworm"
MACHINES = {
    "tutorial": "tutorial",
    "tasks": "tasks",
    "migration": "migrate,cluster,back,upgrade",
    "packages": "package,pcs,crmsh,fips",
    "changes": "day_two,fencing",
    "services": "pair,database,tools",
}
# Over udps, gfs2 is upgraded from the last release, and ext4 from one that kept file systems mounted.
KERNELS = ["gfs2/udps", "gfs2-pair/knet", "ext4/udps", "drbd/knet", "selinux", "witness", "device"]
OTHER_KERNELS = ["gfs2/knet", "gfs2-pair/udps", "ext4/knet", "drbd/udps"]
FRESH_SEEDS = "$(seq -s ' ' $FRESH_SEED $((FRESH_SEED + 3)))"
# clang-tidy also reads tests/bench/raftload.cpp, which no part builds.
LINTERS = "tools/prepare check-release && apt-get -qq update && tools/prepare --install libraft-dev libuv1-dev"


def on_machines(steps: str) -> str:
    packages = " ".join(f"--packages {suite}=$BUILT_{suite}/packages" for suite in suites_of(steps.split(",")))
    return f'make check-machines MACHINES_STEPS="--only {steps} {packages}"'


# No clock can fail this part, and it needs one processor. So it runs beside the others, in the time that they leave idle.
BESIDE = "models"
# The short ones first: a fault that they find makes the long ones needless.
PARTS = {
    "ci": "git clean -qxdf && .ci/run",
    **{f"release-{name}": f'make check-earlier RELEASE={commit} TREE="$EARLIER/{commit}"' for name, commit in RELEASES.items()},
    "lint": f"{LINTERS} && CI=1 tests/lint/new_files.py --all",
    "witness": "rm -rf build-witness && make check-witness && tests/release/two-builds --first . witness-static",
    "simulator": "make sim SEEDS=1 && make tests/sim/fabric/fabric && tests/sim/fresh_seeds.sh $FRESH_SEED",
    "fuzz": "make fuzz SECONDS=15",
    "rdma": "make check-rdma",
    "memory": "make check-memory",
    "parity": "make check-parity",
    "why": "make check-long TEST=why_search FIRST=$FRESH_SEED SEEDS=48",
    "models": "CONFIGURE_FLAGS= tests/in-idle-time make model",
    "distcheck": "make distcheck",
    **{f"packages-{suite}": f'tests/release/packages.py {suite} "$BUILT_{suite}"' for suite in (HOST, "bookworm", "trixie")},
    "source-package": "tests/release/source-package",
    "rpm": "tests/release/two-builds --check rpm",
    "two-builds": f'tests/release/two-builds --first "$BUILT_{HOST}" deb-source deb',
    **{f"machines-{name}": on_machines(steps) for name, steps in MACHINES.items()},
    "administrator": f'seeds="1 2 3 4 {FRESH_SEEDS}" && echo "note - seeds $seeds" && '
    'make check-administrator SEED="$seeds" PACKAGES="$BUILT_bookworm/packages"',
    **{f"kernels-{part}": f'make check-kernels KERNELS="--packages $BUILT_{HOST}/packages --only {part}"' for part in KERNELS},
}

# The table names these. release_test.py sees to it that every other suite has a part.
LEFT_OUT = {
    "check-architectures": "all",
    "check-long": "all but the lint, the models and a short why_search",
    "check-kernels": ", ".join(OTHER_KERNELS),
    "check-administrator": "the seeds from 5 to 28",
    "check-machines": "the steps releases and units, which include Debian unstable",
    "check-sanitized": "the programs that .ci/run does not name",
}

TESTED_PAGES = r"docs/(guide/(tutorial|migration|installation|fencing-setup|upgrading)\.md|tasks/.*|troubleshooting/.*|programming/.*)"
DOCUMENT = re.compile(rf"(?!{TESTED_PAGES})(docs/.*|.*\.md)")
# These run `make check` or the linters, which read something of every suite.
RUN_EVERY_SUITE = ("ci", "lint", "distcheck", "source-package", "rpm")
# These meet the product only in its packages. What those install stands for the product's sources.
INSTALLING = ("machines", "administrator", "kernels")
# These start nodes from the build tree.
FROM_THE_TREE = ("release", "witness", "rdma", "memory", "parity", "why")
# The files that few other parts run, and how the names of those parts begin.
RUN_ONLY_BY = {
    "docs/troubleshooting/health.md": (*INSTALLING, "packages"),  # motetctl contains it
    TESTED_PAGES: INSTALLING,
    "etc/packaging/(make_rpm|motet.spec)": (),
    "tests/administrator/.*": ("administrator",),
    "tests/integration/(?!harness/|clients/).*": FROM_THE_TREE,
    "tests/integration/(harness/.*|clients/ordercheck.c)": (*FROM_THE_TREE, "machines", "administrator"),
    "tests/(bench|integration|vectors)/.*": (*FROM_THE_TREE, "fuzz"),
    "tests/(in-idle-time|long.txt|run.py|skips.txt|summary.py)": ("rdma", "why"),
    "tests/kernels/vms": ("kernels", "rdma", "memory"),
    "tests/kernels/locked_memory.py": ("memory",),
    "tests/kernels/.*": ("kernels",),
    "tests/machines/(build|builds.py|lab.py|machines)": (*INSTALLING, "packages"),
    "tests/machines/.*": ("machines", "administrator"),
    "tests/parity/.*": ("parity",),
    "tests/rdma/.*": ("rdma",),
    "tests/release/(build-earlier|earlier.py)": ("release",),
    "tests/release/two-builds": ("two-builds", "witness"),
    "tests/release/packages.py": ("two-builds", "packages"),
    "tests/release/(check.py|parts.py|release_test.py|source-package)": (),
    "tests/(fuzz|unit)/.*": ("fuzz",),
    "tests/sim/.*": ("simulator",),
    "tests/(lint|model)/.*": (),
}
# The models link only the core of quorum and some libraries. The rest is what builds them.
MODELS = re.compile(r"(tests/model|workers/quorum|libs|m4)/.*|(tools/)?[^/]*|.*\.mk")


def depends(part: str, file: str) -> bool:
    """Whether a change of the file voids the results of the part. Every part that builds reads all makefiles."""
    if DOCUMENT.fullmatch(file):
        return False
    if part == "models":
        return bool(MODELS.fullmatch(file))
    installs = part.startswith(INSTALLING)
    if installs and not file.startswith(("tests/", "docs/")):
        return False
    for pattern, users in RUN_ONLY_BY.items():
        if re.fullmatch(pattern, file) and (installs or not file.endswith(".mk")):
            return part.startswith(users + RUN_EVERY_SUITE)
    return True
