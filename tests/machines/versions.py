#!/usr/bin/env python3
"""etc/packaging/version in repositories of its own: dpkg sorts each commit after the one before, however the tree was fetched."""
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from lab import HERE, Checks

SCRIPT = "etc/packaging/version"


def output(tree: Path, *command: str, when: str = "2030-01-02T03:04:05+02:00") -> str:
    """Of a command in that directory; git makes its commits at `when`."""
    who = {f"GIT_{role}_{what}": "test" for role in ("AUTHOR", "COMMITTER") for what in ("NAME", "EMAIL")}
    environment = {"PATH": os.environ["PATH"], "GIT_COMMITTER_DATE": when, **who}
    return subprocess.run(command, cwd=tree, env=environment, text=True, capture_output=True, timeout=60, check=True).stdout.strip()


def version(tree: Path) -> str:
    """As the Debian packages have it."""
    return output(tree, str(tree / SCRIPT), "0.1.0") + "~deb13"


def is_before(first: str, second: str) -> bool:
    """In dpkg's order."""
    return subprocess.run(["dpkg", "--compare-versions", first, "lt", second], check=False).returncode == 0


def main() -> int:
    """One repository, from before its first commit."""
    if not (shutil.which("git") and shutil.which("dpkg")):
        print("skip - needs git and dpkg")
        return 77
    checks = Checks()
    with tempfile.TemporaryDirectory(prefix="motet-test-") as folder:
        tree = Path(folder) / "tree"
        (tree / SCRIPT).parent.mkdir(parents=True)
        shutil.copy(HERE.parent.parent / SCRIPT, tree / SCRIPT)
        last = version(tree)
        checks.that("without git it is the release", last == "0.1.0~deb13", last)
        output(tree, "git", "init", "-q")
        for number in range(3):
            (tree / "file").write_text(str(number))
            output(tree, "git", "add", ".")
            output(tree, "git", "commit", "-qm", "a commit")
            before, last = last, version(tree)
            checks.that(f"commit {number + 1} of one second comes later", is_before(before, last), (before, last))
        output(tree, "git", "commit", "--allow-empty", "-qm", "in another time zone", when="2030-01-02T00:00:00-05:00")
        output(tree, "git", "clone", "-q", "--depth=1", f"file://{tree}", "shallow")
        checks.that("so does a shallow clone of a later commit", is_before(last, version(tree / "shallow")), version(tree / "shallow"))
        last = version(tree)
        (tree / "file").unlink()
        checks.that("and a change that is not committed", is_before(last, version(tree)), (last, version(tree)))
        shutil.rmtree(tree / "shallow/.git")
        checks.that("a repository around the tree does not count", version(tree / "shallow") == "0.1.0~deb13", version(tree / "shallow"))
        (tree / "shallow/.tarball-version").write_text("0.1.0+7\n")
        checks.that("a tarball keeps its version", version(tree / "shallow") == "0.1.0+7~deb13", version(tree / "shallow"))
    return int(checks.bad > 0)


if __name__ == "__main__":
    sys.exit(main())
