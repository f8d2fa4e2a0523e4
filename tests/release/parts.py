"""The parts of make check-release. Each is a shell command for a clone of the commit, and needs no other part, so the work can go on at
another machine. $EARLIER is the folder for the build trees of earlier releases."""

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
KERNELS = [f"{kind}/{transport}" for kind in ("gfs2", "gfs2-pair", "ext4", "drbd") for transport in ("knet", "udps")]
KERNELS += ["selinux", "witness"]
PACKAGES = "{ test -e packages/DONE || { make deb && touch packages/DONE; }; }"

# The short ones first: a fault that they find makes the long ones needless.
PARTS = {
    "ci": "git clean -qxdf -e /packages && .ci/run",
    **{f"release-{name}": f'make check-earlier RELEASE={commit} TREE="$EARLIER/{commit}"' for name, commit in RELEASES.items()},
    "lint": "tools/prepare check-release && CI=1 tests/lint/new_files.py --all",
    "witness": "make check-witness",
    "rdma": "make check-rdma",
    "parity": "make check-parity",
    "models": "make model",
    "distcheck": "make distcheck",
    "source-package": "tests/release/source-package",
    "rpm": "make rpm",
    "two-builds": "tests/release/two-builds",
    **{f"machines-{name}": f'make check-machines MACHINES_STEPS="--only {steps}"' for name, steps in MACHINES.items()},
    "administrator": "make check-administrator SEEDS=4",
    **{f"kernels-{part}": f'{PACKAGES} && make check-kernels KERNELS="--packages packages --only {part}"' for part in KERNELS},
}
