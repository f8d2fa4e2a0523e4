"""Waiting for a node's processes, and having one of them replaced."""

import os
import signal

from .confinement import children
from .node import Node
from .verdict import wait_for


def all_ready(node: Node) -> bool:
    found = node.report("status").get("supervisor", {}).get("children")
    return bool(found) and all(child["state"] == "ready" for child in found)


def replace(node: Node, name: str) -> None:
    """Kills the child, and waits until its successor and all others are ready."""
    before = children(node)[name]
    os.kill(before, signal.SIGKILL)
    wait_for(f"a new {name}", lambda: children(node).get(name, before) != before and all_ready(node), 20)
