#!/usr/bin/env python3
"""Health compares the disk with what runs: the file, the key, an unfinished change, settings that wait for a restart."""

from __future__ import annotations

import os
import re
import signal
import socket
import sys
import urllib.request
from pathlib import Path

sys.path[0] += "/.."
from harness import BUILD, Checks, Cluster, Node, wait_for

QUORUM = "quorum:\n  provider: corosync_votequorum\n"


def says(node: Node, words: str) -> bool:
    answer = node.ctl("health")
    return answer.returncode == 1 and words in answer.stdout and "more:" not in answer.stdout


def good(node: Node) -> bool:
    return node.ctl("health").returncode == 0


def start(area: Cluster) -> None:
    """Returns when systemctl would."""
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
        manager.bind(area.file("notify"))
        manager.settimeout(30)
        os.environ["NOTIFY_SOCKET"] = area.file("notify")
        area.nodes[0].start()
        del os.environ["NOTIFY_SOCKET"]
        any(b"READY=1" in manager.recv(65536) for _ in range(100))


def files(checks: Checks) -> None:
    with Cluster(1, start=False, extra=QUORUM) as area:
        node, file, key = area.nodes[0], Path(area.config), Path(area.network.key)
        start(area)
        first = node.ctl("health")
        checks.that("a node that is ready is healthy at once", first.returncode == 0, first)
        text = file.read_text()
        file.write_text(text + "# a remark\n")
        checks.that("an edit is a warning", says(node, f"{file} is not what is in force"))
        file.unlink()
        checks.that("so is a file that has gone", says(node, f"{file} is missing"))
        file.write_text(text)
        checks.that("times do not count", good(node))
        key.unlink()
        key.touch(0o600)
        key.write_bytes(os.urandom(256))
        checks.that("another key is a warning", says(node, f"{key} is not the key in force"))
        file.write_text(text + "# a remark\n")
        mark = Path(node.state_dir, "change.unfinished")
        mark.write_text("Finish it.\nnot this\n")
        checks.that("an unfinished change speaks alone", node.ctl("health").stdout == "WARNING: Finish it. [change-unfinished]\n")
        checks.that("its name is explained", "What to do:" in node.ctl("explain", "[change-unfinished]").stdout)
        mark.write_bytes(b"x" * 399 + "\u00e4".encode())
        checks.that("also if its line is cut within a letter", says(node, "x" * 399))
        mark.unlink()
        node.run("corosync-cfgtool", "-R")
        checks.that("a reload ends the warnings", good(node), node.ctl("health"))
        keys = node.run("corosync-cmapctl")
        checks.that("cmap does not show the digest", "totem.cluster_name" in keys.stdout and "digest" not in keys.stdout, keys)
        os.kill(node.daemon(), signal.SIGUSR2)
        node.wait_log("has taken over", 20)
        file.write_text(text.replace("cluster_name: loopback", "cluster_name: other"))
        checks.that("a successor goes on comparing", says(node, f"{file} is not what is in force"), node.ctl("health"))
        node.run("corosync-cfgtool", "-R")
        checks.that("what waits for a restart is a warning", says(node, "totem.cluster_name; run motetctl cluster restart"))


def metric(checks: Checks) -> None:
    with socket.create_server(("127.0.0.1", 0)) as spare:
        where = f"127.0.0.1:{spare.getsockname()[1]}"

    def health() -> list[str]:
        try:
            with urllib.request.urlopen(f"http://{where}/metrics", timeout=5) as page:
                return re.findall(r"^motet_health (\d)$", page.read().decode(), re.M)
        except OSError:
            return []

    with Cluster(1, extra=f"metrics:\n  listen: {where}\n") as area:
        wait_for("good health", lambda: health() == ["0"], 10)
        os.remove(area.config)
        checks.that("the metric follows without motetctl", wait_for("the warning", lambda: health() == ["1"], 20))


def main() -> None:
    checks = Checks()
    files(checks)
    if os.path.exists(os.path.join(BUILD, "motet-metrics")):
        metric(checks)
    else:
        print("skip - the metric: built without libmicrohttpd")
    checks.end()


if __name__ == "__main__":
    main()
