#!/usr/bin/env python3
"""The example of each overview page, cut out of the page, compiles without a warning and does what it says. That of libconfdb
also shows the notices of real reloads."""

import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import BUILD, TOP, Checks, Cluster, Node, wait_for

INCLUDE = Path(TOP, "libs/client/include")
PRINTS = {
    "cfg": "this is node 1\n",
    "cmap": "example.greeting is hello\n",
    "corotypes": "CS_ERR_TRY_AGAIN\n",
    "cpg": "from node 1: hello\n",
    "quorum": "quorate, nodes: 1\n",
    "sam": "instance 1 finds 0\ninstance 2 finds 10\ninstance 3 finds 20\n",
    "votequorum": "votes: 1 present, 1 needed\n",
}


def pkg_config(arguments: str) -> str:
    """The libraries that it names for the build tree's files; their folders are those of an installation."""
    folders = ":".join(os.path.join(BUILD, folder) for folder in ("libs/rsm", "libs/client/pkgconfig"))
    env = dict(os.environ, PKG_CONFIG_PATH=f"{folders}:{os.environ.get('PKG_CONFIG_PATH', '')}")
    told = subprocess.run(["pkg-config", *arguments.split()], env=env, capture_output=True, text=True, timeout=30, check=True)
    return " ".join(word for word in told.stdout.split() if word.startswith("-l"))


def build(checks: Checks, folder: Path, name: str) -> str:
    """With the command that the example names."""
    page = (folder / f"{name}_overview.3").read_text()
    text = page.partition(".SH EXAMPLES\n.nf\n")[2].partition("\n.fi\n")[0]
    source = text.replace("\\&", "").replace("\\-", "-").replace("\\e", "\\") + "\n"
    (folder / f"{name}.c").write_text(source)
    command = re.findall(r"^ \* cc (.*) \*/$", source, re.M)[0]
    words = re.sub(r"\$\(pkg-config (.*?)\)", lambda found: pkg_config(found[1]), command).split()
    libraries = os.path.join(BUILD, "libs/client/.libs")
    # A library that was built with a sanitizer leaves its symbols to the program.
    options = ["-Wall", "-Wextra", "-Werror", f"-I{INCLUDE}", f"-I{TOP}/libs/rsm/include", "-o", name]
    options += [f"-L{libraries}", f"-Wl,-rpath-link,{libraries}", "-Wl,--allow-shlib-undefined"]
    compiler = shlex.split(os.environ.get("CC", "cc"))
    made = subprocess.run([*compiler, *options, *words], cwd=folder, capture_output=True, text=True, timeout=120, check=False)
    checks.that(f"the example of {name}_overview(3) compiles", made.returncode == 0, made.stderr)
    return str(folder / name)


def told_of_reload(node: Node, program: str, text: str) -> list[str]:
    """What the example prints from the beginning of a reload of this configuration on."""
    trace = Path(program + ".out")
    with trace.open("w") as out, subprocess.Popen([program], env=node.env(), stdout=out) as watcher:
        try:
            wait_for("the track", lambda: "waiting" in trace.read_text(), 30)
            Path(node.cluster.config).write_text(text)
            node.run("corosync-cfgtool", "-R")
            watcher.wait(timeout=30)
        finally:
            watcher.kill()
    return trace.read_text().partition("reload begins\n")[2].splitlines()


def main() -> None:
    checks = Checks()
    with Cluster(1, extra="quorum:\n  provider: corosync_votequorum\n") as cluster:
        node, folder = cluster.node(1), Path(cluster.dir, "pages")
        headers = [INCLUDE / "corosync" / f"{name}.h" for name in [*PRINTS, "confdb"]]
        subprocess.run([sys.executable, Path(TOP, "etc/packaging/function_pages.py"), "--output", folder, *headers], check=True, timeout=60)
        for name, wanted in PRINTS.items():
            ran = node.run(build(checks, folder, name))
            checks.that("and runs", ran.returncode == 0 and ran.stdout.endswith(wanted), ran)

        shutil.copy(Path(TOP, "docs/man/rsm_overview.3"), folder)
        program = build(checks, folder, "rsm")
        os.mkdir(cluster.file("runs"))
        cluster.write("runs/found", "")
        runs = [node.run(program, cluster.file("runs")).stdout for _ in range(2)]
        checks.that("and keeps its count", runs == ["run 1\n", "run 2\n"], runs)

        program, text = build(checks, folder, "confdb"), Path(cluster.config).read_text()
        told = told_of_reload(node, program, text.replace("token: 1000", "token: 2000"))
        checks.that("the root hears of a reload and, within it, of keys", "totem.token" in told and told[-1] == "reload is in force", told)
        told = told_of_reload(node, program, text.replace("token: 1000", "token: never"))
        checks.that("and of one that is refused", "totem.token" not in told and told[-1:] == ["reload failed"], told)
    checks.end()


if __name__ == "__main__":
    main()
