#!/usr/bin/env python3
"""Seeds and dictionaries for the fuzz targets, made from the project's own samples and a fixed random number: seeds.py SRC OUT."""

from __future__ import annotations

import random
import re
import struct
import sys
from pathlib import Path

WORDS = ("nodelist", "node", "interface", "logger_subsys", "- ", "x-", "uidgid", "services", "{}", "[]", "|", ">")
NUMBERS = ("yes", "no", "18446744073709551615", "4294967295", "2147483648", "knet", "udpu", "rdma", "aes256")
SEQUENCES = ("cpg", "quorum", "sam", "confdb", "store", "ring", "server", "rdma", "control", "pages", "http", "restore")
SEQUENCES += ("heartbeat", "rsm_messages", "rsm_files", "witness")
HEAD = "allow_unencrypted: yes\ntotem:\n  version: 2\n  cluster_name: demo\n  transport: udpu\n"
NODES = "nodelist:\n  - nodeid: 1\n    name: alpha\n    ring0_addr: 192.0.2.1\n  - nodeid: 2\n    name: beta\n    ring0_addr: 192.0.2.2\n"
# What no example has: sections and names that come twice, under old names, or with dots.
REPEATED = (
    "totem {;version: 2;interface {;member {;memberaddr: a;memberaddr: b;};};};totem.interface {;linknumber: 00;mcastport: 7;};"
    "nodelist {;node {;nodeid: 1;ring0_addr: 192.0.2.1;};};uidgid {;uid: 1;uid: 2;};quorum.device.heuristics {;exec_a: b;};"
    "logging {;logging_daemon {;name: corosync;subsys: CPG;debug: on;};logger_subsys {;subsys: CPG;};};x-a: 1;"
).replace(";", "\n")
DOTTED = 'x-a: "b"\nquorum.device.heuristics:\n  "exec_a": "b"\nuidgid:\n  - uid: 1\n'
FLOW = """---
totem: {version: 2, cluster_name: 'a', interface: [linknumber: 1]}  # why
logging: ~
nodelist:
- {nodeid: 1, name: alpha, ring0_addr: 192.0.2.1, ring1_addr: "fd00::1"}
- ring1_addr: fd00::2
  # why
  ? nodeid
  : 2
  ring0_addr: >-
    192.0.2.2
quorum:
  x-note: |+
    text

  two_node: 1
  provider: corosync_votequorum
"""
JSON = """{"totem": {"version": 2, "cluster_name": "a"},
 "nodelist": [
  {"nodeid": 1, "name": "alpha", "ring0_addr": "192.0.2.1"},  # why
  {"nodeid": 2, "ring0_addr": "192.0.2.2"}
 ],
 "quorum": {
  "provider": "corosync_votequorum",
  "two_node": 1
 }
}"""
EDITS = 16  # the first byte of an input of file_edit_fuzz
QUORUM = "# two\nquorum:  # votes\n  provider: corosync_votequorum\n  two_node: 1  # a pair\n"
PAIR = (
    "totem {;  version: 2;  transport: udpu;  config_version: 3;};# two;quorum {;  provider: corosync_votequorum;  two_node: 1;};"
    "nodelist {;  node {;    nodeid: 1;    ring0_addr: 192.0.2.1;  };  node {;    # b;    nodeid: 2;    ring0_addr: 192.0.2.2;  };};"
).replace(";", "\n")
TWICE = "quorum {;  two_node: 1;  two_node: 1;};totem {;  config_version: 4;};nodelist {;};".replace(";", "\n")
LINES = {
    "totem.version": "2",
    "totem.transport": "udpu",
    "allow_unencrypted": "yes",
    "nodelist.node.0.nodeid": "1",
    "nodelist.node.0.ring0_addr": "192.0.2.1",
    "nodelist.local_node_pos": "0",
    "quorum.provider": "corosync_votequorum",
}


def quoted(words: set[str]) -> str:
    return "".join('"%s"\n' % word.replace("\\", "\\\\").replace('"', '\\"') for word in sorted(words) if word)


def snapshot(entries: dict[str, str]) -> bytes:
    body = b"".join(struct.pack("<HI", len(k), len(v)) + k.encode() + v.encode() for k, v in sorted(entries.items()))
    return b"MTCFG001" + struct.pack("<II", len(entries), len(body)) + body


class Seeds:
    """Writes OUT/seeds/TARGET/NAME and OUT/TARGET.dict."""

    def __init__(self, src: Path, out: Path) -> None:
        self.src, self.out = src, out
        self.random = random.Random(7)

    def put(self, target: str, name: str, data: bytes) -> None:
        folder = self.out / "seeds" / f"{target}_fuzz"
        folder.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)

    def configurations(self) -> None:
        examples = self.src / "etc/examples"
        for file in (self.src / "etc/motet.yaml", *sorted(examples.glob("*.yaml")), *sorted(examples.glob("*.conf"))):
            kind = b"c" if file.suffix == ".conf" else b"y"
            lines = [line for line in file.read_bytes().split(b"\n") if line.strip() and not line.strip().startswith(b"#")]
            lean = b"\n".join(lines) + b"\n"
            self.put("reader", file.name, kind + lean)
            self.put("reader", file.name + ".reload", kind + lean + b"\x01" + lean.replace(b"cluster_name", b"token: 4000\n  cluster_name"))
            for edit in range(EDITS):
                self.put("file_edit", f"{file.name}.{edit}", bytes((edit,)) + lean)
        for edit in range(EDITS):
            for name, text in (("yaml", HEAD + NODES + QUORUM), ("conf", PAIR), ("twice", PAIR + TWICE), ("flow", FLOW), ("json", JSON)):
                self.put("file_edit", f"pair.{name}.{edit}", bytes((edit,)) + text.encode())
        self.put("reader", "repeated", b"c" + REPEATED.encode())
        self.put("reader", "dotted", b"y" + (HEAD + NODES + DOTTED).encode())
        faults = (self.src / "tests/unit/reader/broken.txt").read_text().splitlines()
        pairs = [line.split(" | ") for line in faults if " | " in line and not line.startswith("#")]
        for i, fault in enumerate(self.random.sample(pairs, min(60, len(pairs)))):
            text = fault[1].replace("\\n", "\n")
            self.put("reader", f"broken{i}", b"y" + (HEAD + text + NODES if fault[0] == "totem" else text + HEAD + NODES).encode())
        self.put("snapshot", "bytes", snapshot(LINES))
        self.put("snapshot", "lines", b"+\n" + "".join(f"{k}={v}\n" for k, v in LINES.items()).encode())

    def dictionaries(self) -> None:
        schema = (self.src / "libs/config/keys.h").read_text()
        keys = re.findall(r'^\s*\{(?:k\w+|"[^"]*"), "([^"]*)", \w+, "([^"]*)"', schema, re.M)
        words = {key[0] for key in keys} | {word for key in keys for word in key[1].split()} | set(WORDS)
        (self.out / "reader_fuzz.dict").write_text(quoted(words))
        (self.out / "file_edit_fuzz.dict").write_text(quoted({*WORDS, "totem", "quorum", "two_node", "config_version", " #", "---", "..."}))
        sections = ("totem", "quorum", "logging", "totem.interface.0", "services.0")
        names = {f"{section}.{key[0]}=" for key in keys for section in sections}
        (self.out / "snapshot_fuzz.dict").write_text(quoted(names | set(NUMBERS)))

    def sequences(self) -> None:
        for target in SEQUENCES:
            for i in range(24):
                self.put(target, f"random{i}", self.random.randbytes(self.random.choice((40, 120, 400, 900))))
        for whose in range(4):
            self.put("restore", f"own{whose}", bytes((128 + whose, 1, 0, 0)))

    def texts(self) -> None:
        notes = (self.src / "tests/unit/membership/transport/notes_test.cpp").read_text()
        for i, line in enumerate(re.findall(r'"((?:Unable|Packet|Source|Digest)[^"]*)"', notes)):
            self.put("texts", f"note{i}", b"\0" + line.encode())
        self.put("texts", "meminfo", b"\3MemTotal:       24000000 kB\nMemFree: 1 kB\nMemAvailable:   22000000 kB\n")
        self.put("texts", "loadavg", b"\x030.50 0.40 0.30 1/200 4711\n")
        self.put("texts", "listen", b"\4127.0.0.1:9664")
        self.put("texts", "listen6", b"\4[::1]:9664")
        self.put("texts", "name", b"\5nodelist.node.0.name")
        self.put("texts", "value", b"\x064294967295")
        self.put("texts", "key", b"\7" + self.random.randbytes(128))

    def messages(self) -> None:
        """The golden vectors are what the decoders of messages begin with."""
        for target, folder in (("wire", "totem"), ("services", "services")):
            for file in sorted((self.src / "tests/vectors" / folder).rglob("*.hex")):
                self.put(target, file.stem, from_hex(file.read_text()))
        for file in sorted((self.src / "tests/vectors/pacemaker").glob("*.xml")):
            self.put("pacemaker", file.stem, file.read_bytes())
        for report in sorted((self.src / "tests/vectors/reports").iterdir()):
            parts = {str(file.relative_to(report)).encode(): file.read_bytes() for file in sorted(report.glob("*/*"))}
            self.put("why", report.name, b"".join(b"%d %s\0%s" % (len(text), name, text) for name, text in parts.items()))
            self.put("why", report.name + ".events", next(iter(parts.values())))


def from_hex(text: str) -> bytes:
    return bytes.fromhex("".join(line.split("#")[0] for line in text.splitlines()))


def make(src: Path, out: Path) -> None:
    out.mkdir(parents=True, exist_ok=True)
    seeds = Seeds(src, out)
    seeds.configurations()
    seeds.dictionaries()
    seeds.sequences()
    seeds.texts()
    seeds.messages()


if __name__ == "__main__":
    make(Path(sys.argv[1]), Path(sys.argv[2]))
