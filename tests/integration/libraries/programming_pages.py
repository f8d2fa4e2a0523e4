#!/usr/bin/env python3
"""The pages on programming, word for word, with the examples as they are installed. Root reads them as an ordinary user if it can.

programming_pages.py [PREFIX]: with the installation in PREFIX, and not the build tree.

In a `console` block, `$ COMMAND` is typed into one shell for the whole page, and has to succeed. Its output is compared as in
tests/machines/tutorial.py. A command that only looks is repeated until it prints what is shown.
"""
# Runs first: it waits for many changes of the ring

import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import textwrap
import threading
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import BUILD, LIBRARIES, TOP, Checks, binary, tree
from harness.processes import signal_all

sys.path.append(f"{TOP}/tests/machines")
from tutorial import fits

FIRST_PAGE, EXAMPLES = "one-machine.md", "/usr/share/doc/motet/examples"
LOOKS = re.compile(r"cat |tail |grep |motetctl (lock --list|sam list)")
LOOK_SECONDS, PAGE_SECONDS = 30, 300
END = "end of the command, status"
READER = {"user": 54321, "group": 54321, "extra_groups": []}
# A library that was built with a sanitizer leaves its symbols to the program.
PKG_CONFIG = f"""#!/bin/sh
[ "$1" != --variable=libdir ] || exec echo {LIBRARIES}
echo -I{TOP}/libs/client/include -I{TOP}/libs/rsm/include -L{LIBRARIES} -Wall -Wextra -Werror -Wl,--allow-shlib-undefined
PKG_CONFIG_PATH={BUILD}/libs/rsm:{BUILD}/libs/client/pkgconfig {shutil.which("pkg-config")} "$@" | tr ' ' '\\n' | grep ^-l
"""


def as_installed(area):
    """The folder of the examples and the variables that let the build tree pass for an installation."""
    goals = ["install-dist_examplesDATA", "install-dist_counterexampleDATA"]
    install = ["make", "-s", "-C", BUILD, "-o", "GNUmakefile", *goals, f"examplesdir={area}/examples"]
    subprocess.run(install, env=dict(os.environ, MAKEFLAGS=""), check=True, timeout=120, stdout=subprocess.DEVNULL)
    programs = area / "bin"
    programs.mkdir()
    for name in ("motet", "motetctl"):
        (programs / name).symlink_to(binary(name))
    (programs / "pkg-config").write_text(PKG_CONFIG)
    (programs / "pkg-config").chmod(0o755)
    return area / "examples", {"PATH": f"{programs}:{os.environ['PATH']}", "LD_LIBRARY_PATH": LIBRARIES}


def installation(prefix):
    env = {"PATH": f"{prefix}/bin:{prefix}/sbin:/usr/bin:/bin", "LD_LIBRARY_PATH": f"{prefix}/lib"}
    return f"{prefix}/share/doc/motet/examples", {**env, "PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig"}


def steps(page):
    for block in re.findall(r"^ *```console\n(.*?)^ *```", page.read_text(), re.M | re.S):
        for text in re.split(r"^\$ ", textwrap.dedent(block), flags=re.M)[1:]:
            yield text.split("\n", 1)


def type_at(shell, command, shown):
    end = time.monotonic() + (LOOK_SECONDS if LOOKS.match(command) else 0)
    while True:
        shell.stdin.write(f'{command}\necho "{END} $?"\n')
        shell.stdin.flush()
        printed = ""
        while (line := shell.stdout.readline()) and not line.startswith(END):
            printed += line
        good = line == f"{END} 0\n" and fits(shown, printed)
        if good or not line or time.monotonic() > end:
            return good, printed + line
        time.sleep(0.2)


def follow(checks, page, home, examples, env, who):
    """Stops at the first command that goes wrong, as a reader would. The other pages begin in the playground."""
    todo = list(steps(page))
    if page.name != FIRST_PAGE:
        todo = [*list(steps(page.with_name(FIRST_PAGE)))[:2], *todo, ("exit", "")]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    shell = subprocess.Popen(["bash"], cwd=home, env={**env, "SHELL": "bash", "TMPDIR": str(home)}, **pipes, **who)
    limit = threading.Timer(PAGE_SECONDS, lambda: signal_all(tree(shell.pid), signal.SIGKILL))
    limit.start()
    try:
        checks.watch()
        for command, shown in todo:
            if not checks.in_time(f"{page.name}: {command}", *type_at(shell, command.replace(EXAMPLES, str(examples)), shown)):
                return
        checks.that(f"{page.name} leaves nothing behind", os.listdir(home) == ["examples"], os.listdir(home))
    finally:
        limit.cancel()
        signal_all(tree(shell.pid), signal.SIGKILL)


def main():
    checks = Checks()
    with tempfile.TemporaryDirectory(prefix="motet-pages-") as folder:
        area = Path(folder)
        area.chmod(0o755)
        examples, env = installation(sys.argv[1]) if sys.argv[1:] else as_installed(area)
        probe = ["sh", "-c", f"motetctl --version && ls {examples}/playground.py {TOP}/libs"]
        who = READER if os.geteuid() == 0 and subprocess.run(probe, env=env, capture_output=True, **READER).returncode == 0 else {}
        print(f"# as user {who.get('user', os.geteuid())}")
        for page in sorted(Path(TOP, "docs/programming").glob("*.md")):
            home = area / page.stem
            home.mkdir()
            home.chmod(0o777)
            if any(steps(page)):
                follow(checks, page, home, examples, env, who)
    checks.end()


if __name__ == "__main__":
    main()
