"""A real Prometheus with the shipped rules, which scrapes the nodes of a cluster in namespaces at several intervals."""

from __future__ import annotations

import contextlib
import json
import math
import os
import socket
import socketserver
import subprocess
import threading
import time
import urllib.parse
import urllib.request

from .build import TOP
from .cluster import Cluster
from .namespaces import NamespaceNode
from .verdict import wait_for

SOCKET = "/run/motet/metrics.sock"  # for metrics.listen
INTERVALS = (5, 15, 60)


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return f"127.0.0.1:{free.getsockname()[1]}"


class Proxy(socketserver.ThreadingTCPServer):
    """A node serves only its own machine."""

    daemon_threads = True
    node: NamespaceNode


class Scrape(socketserver.StreamRequestHandler):
    server: Proxy

    def handle(self) -> None:
        while self.rfile.readline().strip():
            pass
        with contextlib.suppress(OSError), socket.socket(socket.AF_UNIX) as node:
            node.settimeout(10)
            node.connect(f"/proc/{self.server.node.init()}/root{SOCKET}")
            node.sendall(b"GET /metrics HTTP/1.0\r\n\r\n")
            self.wfile.write(node.makefile("rb").read())


class Prometheus:
    """A job is named by its interval, and an instance by its node's number."""

    def __init__(self, cluster: Cluster, alertmanager: str = "") -> None:
        targets = []
        for node in cluster.nodes:
            proxy = Proxy(("127.0.0.1", 0), Scrape)
            proxy.node = node
            threading.Thread(target=proxy.serve_forever, daemon=True).start()
            targets.append({"targets": [f"127.0.0.1:{proxy.server_address[1]}"], "labels": {"instance": str(node.number)}})
        settings = {
            "global": {"evaluation_interval": "2s"},
            "rule_files": [os.path.join(TOP, "etc/monitoring/alerts.yml")],
            "scrape_configs": [{"job_name": str(every), "scrape_interval": f"{every}s", "static_configs": targets} for every in INTERVALS],
        }
        if alertmanager:
            settings["alerting"] = {"alertmanagers": [{"static_configs": [{"targets": [alertmanager]}]}]}
        self.address = free_address()
        words = ["--config.file", cluster.write("prometheus.yml", json.dumps(settings)), "--storage.tsdb.path", cluster.file("tsdb")]
        words += ["--web.listen-address", self.address, "--log.level", "error"]
        cluster.clients.append(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "prometheus", *words]))

        def scrapes_all() -> bool:
            with contextlib.suppress(OSError):
                return len(self.query('motet_health{job="5"}')) == cluster.n
            return False

        wait_for("Prometheus", scrapes_all, 60)

    def query(self, expression: str) -> list[dict]:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.address}/api/v1/query?query={urllib.parse.quote(expression)}", timeout=30) as answer:
            return json.load(answer)["data"]["result"]

    def alerts_since(self, since: float) -> list[dict[str, str]]:
        """The labels of all that were pending or firing at some time since that time.monotonic()."""
        return [one["metric"] for one in self.query(f"ALERTS[{math.ceil(time.monotonic() - since)}s]")]

    def messages(self, node: int) -> set[str]:
        """The names that alert now, by the most frequent scrape."""
        return {one["metric"]["name"] for one in self.query(f'ALERTS{{alertname="MotetHealth",job="5",instance="{node}"}}')}
