"""docs/guide/tutorial.md, word for word on three empty machines.

In a `console` block of that page, `NAME# COMMAND` is run on that machine and has to succeed. Where the page shows output, that is
all which the command may print: `...` in a line stands for any text, and as a line of its own for any lines. The width of blanks
does not count. A comment `<!-- test: WORD -->` before a block says what a reader does without being told a command:
  packages  the block builds the packages. Machines reach no mirror, so the test brings them along instead
  wait      the commands only look, and are repeated until they print what is shown
  off       the command switches its machine off
  on        the machine that is off is switched on, and then the block is treated as with `wait`
"""
import os
import re
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from lab import HERE, Checks, numbers, run, tool

PAGE = HERE.parent.parent / "docs/guide/tutorial.md"
ADDRESSES = {"alpha": 1, "beta": 2, "gamma": 3}
# Debian 12 without any cluster software, and from which apt can install it.
EMPTY = """
    -corosync -pacemaker -pacemaker-cli-utils -pacemaker-resource-agents -resource-agents -libcrmcluster29
    -libcfg7 -libcmap4 -libcorosync-common4 -libcpg4 -libquorum5 -libvotequorum8
    iputils-ping openssh-server libmicrohttpd12 libqb-dev librdmacm1 libxml2 libarchive13
    +corosync +pacemaker(-cli-utils|-resource-agents)? +resource-agents +libcrmcluster29
    +lib(cfg|cmap|corosync-common|cpg|quorum|votequorum)[0-9]+
""".split()
WAIT_SECONDS = 120


class Step(NamedTuple):
    """A command of the page."""

    manner: str
    node: str
    command: str
    shown: str


def steps(page: str) -> Iterator[Step]:
    """In the order of the page."""
    for manner, block in re.findall(r"^(?:<!-- test: (\w+) -->\n)?```console\n(.*?)^```", page, re.M | re.S):
        if manner not in ("", "packages", "wait", "off", "on"):
            raise ValueError(f"{PAGE}: the test does not know '{manner}'")
        for text in re.split(r"^(?=\w+# )", block, flags=re.M)[1:]:
            node, _, rest = text.partition("# ")
            command, shown = re.split(r"(?<!\\)\n", rest, maxsplit=1)
            yield Step(manner, node, command, shown)


def fits(shown: str, printed: str) -> bool:
    """Whether the page shows what was printed."""

    def lines(text: str) -> list[str]:
        return [" ".join(line.split()) + "\n" for line in text.splitlines() if line.strip()]

    pattern = "".join(r"(?:.*\n)*" if line == "...\n" else ".*".join(map(re.escape, line.split("..."))) for line in lines(shown))
    return not shown or re.fullmatch(pattern, "".join(lines(printed))) is not None


def prepare(root: Path) -> None:
    """What the page asks for: the three machines, and root of the first logs in to the others by name."""
    tool("up", *ADDRESSES, "--from", root)
    if numbers(tuple(ADDRESSES)) != ADDRESSES:
        raise RuntimeError("other machines have the addresses of the tutorial")
    key = run("alpha", "ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519 && cat ~/.ssh/id_ed25519.pub")
    for node in ("beta", "gamma"):
        run(node, "mkdir -p ~/.ssh && cat >~/.ssh/authorized_keys", text=key)
        run("alpha", f"ssh -o StrictHostKeyChecking=accept-new {node} true")


def switch_off(step: Step) -> bool:
    """Whether the machine went off. Its network outlives it here, and would go on answering for the resource's address."""
    run(step.node, step.command, check=False)
    end = time.monotonic() + 30
    while not (off := f"{step.node} 10.77.0.{ADDRESSES[step.node]} off" in tool("list").stdout) and time.monotonic() < end:
        time.sleep(0.2)
    lab = os.environ["MACHINES"]
    subprocess.run(["ip", "-n", lab, "link", "set", "dev", step.node, "down"], check=True)
    subprocess.run(["ip", "-n", f"{lab}-{step.node}", "-4", "address", "flush", "dev", "eth0", "secondary"], check=True)
    return off


def follow(checks: Checks, step: Step) -> bool:
    """One command, and whether it went as the page says."""
    name = f"tutorial: {step.node}# {step.command.splitlines()[0]}"
    if step.manner == "off":
        return checks.that(name, switch_off(step), "the machine still runs")
    if step.manner == "on":
        tool("up", *ADDRESSES)
    printed = ""

    def as_shown() -> bool:
        nonlocal printed
        done = tool("run", step.node, "bash", "-c", f"exec 2>&1; {step.command}", check=False, text="")
        printed = f"status {done.returncode}:\n{done.stdout}"
        return done.returncode == 0 and fits(step.shown, done.stdout)

    return checks.soon(name, as_shown, WAIT_SECONDS if step.manner in ("wait", "on") else 0, lambda: printed)


def check(checks: Checks, root: Path, packages: Path) -> None:
    """Stops at the first command that goes wrong, as a reader would."""
    todo = [step for step in steps(PAGE.read_text()) if step.manner != "packages"]
    checks.that("tutorial: the page has commands with output, and a failure", {"wait", "off"} <= {step.manner for step in todo}, todo)
    prepare(root)
    tool("copy", *packages.glob("*.deb"), "alpha:/root/packages")
    for step in todo:
        if not follow(checks, step):
            break
