#!/usr/bin/env python3
"""The packages' scripts notice a file that names no cipher beside its key, however the unit names it and however it is spelt,
and whatever is known of the engine before. A stand-in answers for systemd."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, binary

SCRIPT = Path(__file__).resolve().parents[3] / "etc/packaging/unused-key.sh"
STAND_INS = """
systemctl() { case $3 in *=ExecStart) echo "{ path=motet ; argv[]=/usr/sbin/motet $WORDS ; ignore_errors=no ; pid=0 }" ;;
    *=Environment) printf '%s\\n' "$VARIABLES" ;; *) echo "$FOLDER/options (ignore_errors=yes)" ;; esac; }
after_clear_text=$FOLDER/clear after_encryption=$FOLDER/encrypted
"""
checks = Checks()


def succeeds(command: str, **variables: str) -> bool:
    env = {**os.environ, "FOLDER": str(folder), **variables}
    done = subprocess.run(["sh", "-ec", f". {SCRIPT}\n{STAND_INS}\n{command}"], env=env, timeout=100, check=False)
    return done.returncode == 0


def held(
    words: str = "-c FILE",
    variables: str = "",
    options: str = "",
    opening: str = "totem {",
    lines: str = "",
    name: str = "a.conf",
    addresses: tuple[str, ...] = ("127.0.0.1",),
) -> bool:
    nodes = "".join(f"node {{\nnodeid: {n}\nring0_addr: {address}\n}}\n" for n, address in enumerate(addresses, 1))
    nodes = f"nodelist {{\n{nodes}}}\n"
    file = folder / name
    file.write_text(f"{opening}\nversion: 2\ncluster_name: silent\nkeyfile: {folder}/key\n{lines}}}\n{nodes}", encoding="utf-8")
    words, variables, options = (text.replace("FILE", str(file)) for text in (words, variables, options))
    (folder / "options").write_text(options)
    return succeeds(f"has_unused_key {binary('motet-config')} && [ -n \"$key\" ]", WORDS=words, VARIABLES=variables)


def marked(version: str, before: str = "") -> bool:
    for name in ("clear", "encrypted"):
        (folder / name).unlink(missing_ok=True)
    return succeeds(f"look_at_corosync() {{ {before or ':'}; }}; look_at_last_engine '{version}'; [ -e $after_clear_text ]")


with tempfile.TemporaryDirectory() as path:
    folder = Path(path)
    checks.that("a silent file without its key is left alone", not held())
    (folder / "key").write_bytes(os.urandom(256))
    checks.that("with its key it is noticed", held())
    for lines in ("crypto_cipher: none\n", "secauth: on\n", "transport: udpu\n", "secauth\u00a0: on\n"):
        checks.that(f"{lines!r} settles it", not held(lines=lines))
    for lines in ("interface {\n}odd: 1\nsecauth: on\n}\n", "key: " + "QUJD" * 64 + "\nkeyfile:\n"):
        checks.that(f"{lines[:40]!r} does not", held(lines=lines))
    checks.that("an empty line after a full one undoes nothing", not held(lines="secauth: on\nsecauth:\n"))
    checks.that("a no-break space hides no section", held(opening="totem\u00a0{"))
    checks.that("a variable names the file", held("-c ${CONF}", "A=1 CONF=FILE"))
    checks.that("as a part of a word", held("--config=${NONE}${CONF}.conf", options=f"CONF='{folder}/a'"))
    checks.that("among other options", held("$MINE", "MINE=-f", 'MINE="-p \\\n -fc FILE"\n'))
    checks.that("with a space in its name", held("-c ${CONF}", '"CONF=FILE"', name="a b.conf"))
    checks.that("the last name counts", not held("-c FILE $MORE", '"MORE=-c /nonexistent"'))
    for words in ("-c FILE --node 2", "--node=9 --no=2 -c FILE"):
        checks.that(f"{words} chooses among nodes of this machine", held(words, addresses=("127.0.0.2", "127.0.0.3")))
    checks.that("a parser that cannot tell holds the node back", succeeds("has_unused_key /nonexistent"))
    if succeeds("command -v dpkg >/dev/null"):
        checks.that("an unknown engine may have sent clear text, as a purged 0.8 has", marked("") and marked("0.8.0"))
        checks.that("one that encrypts has not", not marked("0.9.0") and not marked("", "touch $after_encryption"))
checks.end()
