"""The parts of make check-release. Each is a shell command for a clone of the commit, and needs no other part, so the work can go on at
another machine. $EARLIER is the folder for the build trees of earlier releases. $FRESH_SEED changes with the sources of the part, and
only with them, so that a second try cannot hide a failure."""

import re
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from releases import RELEASES

MACHINES = {
    "tutorial": "tutorial",
    "tasks": "tasks",
    "migration": "migrate,cluster,back,upgrade",
    "packages": "package,pcs,crmsh",
    "changes": "day_two,fencing",
    "services": "pair,database,tools",
}
# Over udps, gfs2 is upgraded from the last release, and ext4 from one that kept file systems mounted.
KERNELS = ["gfs2/udps", "gfs2-pair/knet", "ext4/udps", "drbd/knet", "selinux", "witness"]
OTHER_KERNELS = ["gfs2/knet", "gfs2-pair/udps", "ext4/knet", "drbd/udps"]
PACKAGES = "{ test -e packages/DONE || { make deb && touch packages/DONE; }; }"
FRESH_SEEDS = "$(seq -s ' ' $FRESH_SEED $((FRESH_SEED + 3)))"
# clang-tidy also reads tests/bench/raftload.cpp, which no part builds.
LINTERS = "tools/prepare check-release && apt-get -qq update && tools/prepare --install libraft-dev libuv1-dev"

# The short ones first: a fault that they find makes the long ones needless.
PARTS = {
    "ci": "git clean -qxdf -e /packages && .ci/run",
    **{f"release-{name}": f'make check-earlier RELEASE={commit} TREE="$EARLIER/{commit}"' for name, commit in RELEASES.items()},
    "lint": f"{LINTERS} && CI=1 tests/lint/new_files.py --all",
    "witness": "make check-witness",
    "fuzz": "make fuzz SECONDS=15",
    "rdma": "make check-rdma",
    "parity": "make check-parity",
    "models": "make model",
    "distcheck": "make distcheck",
    "source-package": "tests/release/source-package",
    "rpm": "make rpm",
    "two-builds": "tests/release/two-builds",
    **{f"machines-{name}": f'make check-machines MACHINES_STEPS="--only {steps}"' for name, steps in MACHINES.items()},
    "administrator": f'seeds="1 2 3 4 {FRESH_SEEDS}" && echo "note - seeds $seeds" && make check-administrator SEED="$seeds"',
    **{f"kernels-{part}": f'{PACKAGES} && make check-kernels KERNELS="--packages packages --only {part}"' for part in KERNELS},
}

# The table names these. release_test.py sees to it that every other suite has a part.
LEFT_OUT = {
    "check-architectures": "all",
    "check-long": "all but the lint and the models",
    "check-kernels": ", ".join(OTHER_KERNELS),
    "check-administrator": "the seeds from 5 to 28",
    "check-machines": "the steps releases and units, which include Debian unstable",
    "check-sanitized": "the programs that .ci/run does not name",
}

TESTED_PAGES = r"docs/(guide/(tutorial|migration|installation|fencing-setup|upgrading)\.md|tasks/.*|troubleshooting/.*|programming/.*)"
DOCUMENT = re.compile(rf"(?!{TESTED_PAGES})(docs/.*|.*\.md)")
# These run `make check` or the linters, which read something of every suite.
RUN_EVERY_SUITE = ("ci", "lint", "distcheck", "source-package", "rpm")
# The files that few other parts run, and how the names of those parts begin.
RUN_ONLY_BY = {
    TESTED_PAGES: ("machines", "administrator", "kernels"),
    "etc/packaging/(make_rpm|motet.spec)": ("two-builds",),
    "tests/administrator/.*": ("administrator",),
    "tests/integration/(?!harness/|clients/).*": ("release", "witness", "rdma", "parity"),
    "tests/kernels/.*": ("kernels",),
    "tests/machines/.*": ("machines", "administrator"),
    "tests/parity/.*": ("parity",),
    "tests/rdma/.*": ("rdma",),
    "tests/release/(build-earlier|earlier.py)": ("release",),
    "tests/release/two-builds": ("two-builds",),
    "tests/release/(check.py|parts.py|release_test.py|source-package)": (),
    "tests/(fuzz|unit)/.*": ("fuzz",),
    "tests/(lint|model|sim)/.*": (),
}
# The models link only the core of quorum and some libraries. The rest is what builds them.
MODELS = re.compile(r"(tests/model|workers/quorum|libs|m4)/.*|(tools/)?[^/]*|.*\.mk")


def depends(part: str, file: str) -> bool:
    """Whether a change of the file voids the results of the part. Every part reads all makefiles."""
    if DOCUMENT.fullmatch(file):
        return False
    if part == "models":
        return bool(MODELS.fullmatch(file))
    for pattern, users in RUN_ONLY_BY.items():
        if re.fullmatch(pattern, file) and not file.endswith(".mk"):
            return part.startswith(users + RUN_EVERY_SUITE)
    return True
