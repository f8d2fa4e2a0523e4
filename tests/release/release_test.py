#!/usr/bin/env python3
"""make check-release on a small repository with parts that pass, fail, skip and are interrupted on purpose; and its parts leave out no
step of the suites."""

import contextlib
import fcntl
import io
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import check
import packages
import parts
from harness import Checks
from lint.new_files import reads

checks = Checks()


def commit(name, text):
    (top / name).parent.mkdir(parents=True, exist_ok=True)
    (top / name).write_text(text)
    check.git("add", "-A", place=top)
    check.git("-c", "user.name=t", "-c", "user.email=t@motet.invalid", "-c", "commit.gpgsign=no", "commit", "-q", "-m", name, place=top)


def release(commands, *only):
    """The exit status, the table's rows without times and commits, and the parts that have run."""
    ran = Path(directory, "ran")
    ran.write_text("")
    with contextlib.redirect_stdout(io.StringIO()) as out:
        status = check.main(list(only), top, {name: f"echo {name} >>{ran}; {command}" for name, command in commands.items()})
    rows = out.getvalue().partition("BEFORE\n")[2].partition("left out of")[0].splitlines()
    return status, [" ".join(re.sub(r"\d+\.\d +\w{7}", "", row).split()) for row in rows], ran.read_text().split()


def expect(name, found, *wanted):
    checks.that(name, found == wanted, found)


def results():
    good = {"a": "grep -q one source", "b": "true"}
    (top / "source").write_text("not committed")
    expect("a part that has not run is not green", release(good, "a"), 1, ["a passed", "b not run"], ["a"])
    expect("a failure is not green", release(good | {"b": "false"}), 1, ["a passed", "b failed"], ["b"])
    stop = f"kill -INT {os.getpid()}; exec sleep 60"
    expect("nor is an interruption", release(good | {"b": stop}), 1, ["a passed", "b interrupted failed"], ["b"])
    done = ["a passed", "b passed failed, interrupted"]
    expect("the next run goes on there, and shows what was before", release(good), 0, done, ["b"])
    (top / "source").write_text("one")
    commit("docs/page.8", "text")
    commit("README.md", "text")
    expect("a commit of documents keeps the results", release(good), 0, done, [])
    changes = check.git("status", "--porcelain", "--ignored", place=top)
    checks.that("they lie in the build tree, and nothing is written to the sources", check.RESULTS.exists() and not changes, changes)
    suites = dict.fromkeys(("ci", "machines-x", "kernels-x"), "true")
    release(suites)
    for name, again in (
        ("docs/guide/tutorial.md", "ci machines-x kernels-x"),
        ("tests/kernels/rack.py", "ci kernels-x"),
        ("tests/kernels/module.mk", "ci kernels-x"),
        ("tests/integration/cpg/order.py", "ci"),
        ("tests/integration/harness/node.py", "ci machines-x"),
        ("tests/bench/run.py", "ci"),
    ):
        commit(name, "text")
        expect(f"a commit of {name} voids {again}", release(suites), 0, [f"{part} passed" for part in suites], again.split())
    release(good)
    commit("source", "two")
    expect("a commit of other sources voids all", release(good), 1, ["a failed", "b passed"], ["a", "b"])
    excused = "SKIP tests/integration/quorum/suspend.py: the upgrade"
    noting = {"n": f"echo '{excused}'; echo note - seed $FRESH_SEED"}
    first = release(noting)[1]
    expect("a later table still names an excused skip and the seed", release(noting), 0, ["n passed", excused, first[-1]], [])
    commit("source", "three")
    checks.that("other sources get another seed", re.fullmatch(r"seed \d+", first[-1]) and release(noting)[1][-1] != first[-1], first)
    for command, result in (
        ("exit 77", "skipped"),
        ("echo 'skip - it: no root'", "skipped"),
        ("echo '3 test programs passed, 0 failed, 1 skipped in 9 s; 0 late and repeated'", "skipped"),
        ("echo 'SKIP tests/integration/locks/lock.py: both are killed'", "skipped"),
        ("echo 'not ok - it: wrong'", "failed"),
    ):
        commit("source", command)
        named = re.findall(r"'((?:skip -|SKIP) .*)'", command)
        expect(f"{command}: {result}", release({"a": command}), 1, [f"a {result}", *named], ["a"])
    with open(Path(os.environ["RELEASE_DIR"], "lock")) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        expect("the table can be read beside a run", release({"a": "true"}, "none"), 1, ["a failed"], [])
        try:
            said = release({"a": "true"})
        except SystemExit as refusal:
            said = refusal.code
        checks.that("a second run is refused", "another run" in said, said)


def shared_packages():
    """The product is the first line of a file, and the rest is a comment."""
    build = "grep -qv broken product && mkdir -p $BUILT_x && head -1 product >$BUILT_x/file && echo note - installs $(cat $BUILT_x/file)"
    gate = {"packages-x": build, "machines-a": "test -s $BUILT_x/file", "kernels-a": "test -s $BUILT_x/file"}

    def step(name, status, ran, *only):
        found = release(gate, *only)
        checks.that(name, (found[0], found[2]) == (status, ran.split()), found)

    commit("product", "one\n")
    step("a part on machines has its packages built first", 1, "packages-x machines-a", "machines")
    step("the next part installs the same ones", 0, "kernels-a")
    commit("product", "one\na comment")
    step("after a change of the product nothing counts until the packages are known", 1, "", "none")
    step("if they install the same, the results stand", 0, "packages-x")
    commit("product", "broken")
    step("packages that fail are tried once, and nothing installs them", 1, "packages-x")
    commit("product", "two")
    step("other files void the results", 0, "packages-x machines-a kernels-a")
    for folder in Path(os.environ["RELEASE_DIR"]).glob("packages-x.*"):
        shutil.rmtree(folder)
    step("results that were brought along need no packages", 0, "")
    commit("tests/kernels/rack.py", "more")
    step("until a part has to run", 0, "packages-x kernels-a")
    (mark,) = Path(os.environ["RELEASE_DIR"]).glob("packages-x.*/result")
    mark.write_text("installs other")
    gate["packages-x"] += " by another compiler"
    commit("tests/kernels/rack.py", "still more")
    step("packages other than the recorded ones are built anew, and all parts run with those", 0, "packages-x kernels-a machines-a")
    meet = f"touch {directory}/%s; timeout 60 sh -c 'until [ -e {directory}/%s ]; do sleep 0.05; done'"
    found = release({"a": meet % ("a", "b"), parts.BESIDE: meet % ("b", "a")})
    checks.that("the models run beside the other parts", found[0] == 0, found)


def stamps():
    def installed(version="0.7.0+1.gaaaaaaa", number=1, script="true", mode=0o755, page="text", title="a"):
        root = Path(tempfile.mkdtemp(dir=directory), "root")
        control = f"Package: motet\nVersion: {version}\nArchitecture: all\nMaintainer: t <t@motet.invalid>\nDescription: t\n"
        for name, text in {"DEBIAN/control": control, "DEBIAN/postinst": script, f"usr/share/doc/motet/{title}.md": page}.items():
            (root / name).parent.mkdir(parents=True, exist_ok=True)
            (root / name).write_text(text)
        source = f'const char version[] = "{version}"; int main(void) {{ return {number}; }}'
        subprocess.run(["cc", "-s", "-Wl,--build-id", "-xc", "-o", root / "program", "-"], input=source, text=True, check=True)
        for name, bits in (("DEBIAN", 0o755), ("DEBIAN/postinst", 0o755), ("program", mode)):
            (root / name).chmod(bits)
        subprocess.run(["dpkg-deb", "-Znone", "-b", root, root.parent / "motet.deb"], check=True, capture_output=True)
        return packages.installed(root.parent, version)

    usual = installed()
    checks.that("another version and manual install the same", installed("0.7.0+2.gbbbbbbb", page="more") == usual)
    for change in ({"number": 2}, {"script": "false"}, {"mode": 0o700}, {"title": "b"}):
        checks.that(f"another {[*change][0]} does not", installed(**change) != usual)


def nothing_is_left_out():
    tests = check.TOP / "tests"
    steps = re.findall(r'USUAL_STEPS = "(.*?)"', (tests / "machines/check.py").read_text())[0]
    unbound = [name for name, command in parts.PARTS.items() if name.startswith(parts.INSTALLING) and "$BUILT_" not in command]
    checks.that("every part on machines installs the gate's packages", not unbound, unbound)
    checks.that("every step on machines has a part", sorted(",".join(parts.MACHINES.values()).split(",")) == sorted(steps.split(",")))
    listed = subprocess.check_output([sys.executable, "-c", "import check; print(*check.PARTS)"], cwd=tests / "kernels", text=True)
    checks.that("every cluster on kernels is run or named", sorted(parts.KERNELS + parts.OTHER_KERNELS) == sorted(listed.split()), listed)
    checks.that("every kind of them is run", {name.split("/")[0] for name in listed.split()} == {n.split("/")[0] for n in parts.KERNELS})
    suite = r"\b(check-[a-z]+|distcheck|fuzz|model)\b"
    run = re.findall(suite, " ".join([*parts.PARTS.values(), *parts.LEFT_OUT, (check.TOP / ".ci/run").read_text()]))
    silent = set(re.findall(suite, (check.TOP / "Makefile").read_text())) - {"check-release", *run}
    checks.that("every suite is run or named as left out", not silent, silent)
    os.chdir(check.TOP)
    linked = re.findall(r"(\S+)/lib\w+\.la", (tests / "model/module.mk").read_text())
    read = {name for folder in ("tests/model", *linked) for source in Path(folder).rglob("*.cpp") for name in reads(str(source), set())}
    unseen = [name for name in read if not parts.depends("models", name)]
    checks.that("a change of any source of the models voids them", "workers/quorum/core/tally.h" in read and not unseen, unseen)
    released = dict(re.findall(r"^\| (0\.\d+) \| (\w{7}) \|", (check.TOP / "docs/reference/versions.md").read_text(), re.M))
    checks.that("every earlier release has a part", released == parts.RELEASES, released)


signal.signal(signal.SIGINT, signal.default_int_handler)  # a shell's background job ignores it
nothing_is_left_out()
if not shutil.which("git"):
    print("skip - the runs of make check-release: git is not installed")
    checks.end()
with tempfile.TemporaryDirectory(prefix="motet-test-") as directory:
    os.environ["RELEASE_DIR"] = f"{directory}/work"
    top = Path(directory, "repository")
    check.git("init", "-q", top, place=Path(directory))
    os.chdir(directory)
    commit("source", "one")
    results()
    shared_packages()
    if shutil.which("dpkg-deb"):  # The gate runs only on Debian.
        stamps()
    os.chdir("/")
checks.end()
