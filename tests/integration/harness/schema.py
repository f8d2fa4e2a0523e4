"""The keys of the configuration as motetctl knows them, and files in Corosync's syntax from keys as cmap names them."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Mapping
from typing import Any

from .build import LIBRARIES, binary
from .node import Node

# The item of a repeated section that tests use, and the key that names it in a file.
ITEMS = {"totem.interface": ("0", "linknumber"), "logging.logger_subsys": ("CPG", "subsys"), "nodelist.node": ("0", None)}


def keys() -> dict[str, dict[str, Any]]:
    """By their names in cmap."""
    command = [binary("motetctl"), "--json", "config", "explain"]
    told = subprocess.run(command, env=dict(os.environ, LD_LIBRARY_PATH=LIBRARIES), capture_output=True, text=True, timeout=30, check=True)
    found = {}
    sections = json.loads("[" + told.stdout.replace("}\n{", "},{") + "]")  # an object for each
    for key in (key for section in sections for key in section["keys"]):
        item = ITEMS.get(key["section"], ("",))[0]
        found[".".join(filter(None, (key["section"], item, key["name"].replace("<n>", "1").replace("<name>", "x"))))] = key
    return found


def another_value(key: Mapping[str, Any]) -> str:
    """A valid one that is not the default, for a number or a word."""
    if bounds := re.match(r"a number from (-?\d+) to (\d+)", key["value"]):
        return str(min(int(key["default"] or max(int(bounds[1]), 100)) + 1, int(bounds[2])))
    return next(word for word in re.split(r", | or ", key["value"]) if word != key["default"])


def file_text(settings: Mapping[str, object]) -> str:
    tree: dict[str, Any] = {}
    for name, value in settings.items():
        *sections, last = name.split(".")
        place = tree
        for section in sections:
            place = place.setdefault(section, {})
        place[last] = value

    def lines(path: str, content: Mapping[str, Any]) -> list[str]:
        out = []
        for name, value in content.items():
            inner = f"{path}.{name}".lstrip(".")
            if inner in ITEMS:
                for item, body in value.items():
                    key = ITEMS[inner][1]
                    named = {key: item} if key else {}
                    out += [f"{name} {{", *lines(inner, {**named, **body}), "}"]
            else:
                out += [f"{name} {{", *lines(inner, value), "}"] if isinstance(value, dict) else [f"{name}: {value}"]
        return out

    return "\n".join(lines("", tree)) + "\n"


def cmap(node: Node, *arguments: str) -> dict[str, tuple[str, str]]:
    """{key: (type, value)} as corosync-cmapctl prints them."""
    program = "corosync-cmapctl" if node.cluster.kinds[node.number - 1] == "c" else binary("corosync-cmapctl")
    text = node.cluster.must(node.number, program, *arguments)
    return {name: (kind, value) for name, kind, value in re.findall(r"^(\S+) \((\w+)\) = (.*)$", text, re.M)}
