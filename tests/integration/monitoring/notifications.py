#!/usr/bin/env python3
"""Real Prometheus and Alertmanager with the shipped rules watch three nodes: `notifications.py dead|cut-off|short|lossy`.

A node that is dead or cut off notifies once, whatever the interval of the scrapes. So does one that is back before that. The dashboard's
queries name the node, and show the loss of a link."""

import http.server
import json
import shutil
import subprocess
import sys
import threading
import time
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, has_knet, skip, wait_for
from harness.build import TOP
from harness.losses import Loss, lose
from harness.prometheus import INTERVALS, SOCKET, Prometheus, free_address

MONITORING = Path(TOP, "etc/monitoring")
LONGEST_SECONDS = 330  # the slowest alert after the slowest scrape, and the wait of its group
checks, notifications = Checks(), []


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        names = sorted((one["labels"].get("name", one["labels"]["alertname"]), one["labels"]["instance"]) for one in body["alerts"])
        notifications.append((int(body["groupLabels"]["job"]), names))
        self.send_response(200)
        self.end_headers()

    def log_message(self, *_):
        pass


def start_alertmanager(cluster):
    """Any later alert of a group is told after five seconds, where the default waits five minutes."""
    receiver = http.server.HTTPServer(("127.0.0.1", 0), Receiver)
    threading.Thread(target=receiver.serve_forever, daemon=True).start()
    hook = f"  - name: on-call\n    webhook_configs: [{{url: 'http://127.0.0.1:{receiver.server_port}', send_resolved: false}}]\n"
    text = (MONITORING / "alertmanager.yml").read_text().replace("  - name: on-call\n", hook)
    file, address = cluster.write("alertmanager.yml", text.replace("route:\n", "route:\n  group_interval: 5s\n")), free_address()
    words = ["--config.file", file, "--storage.path", cluster.file("alerts"), "--web.listen-address", address]
    words += ["--cluster.listen-address=", "--log.level", "error"]
    cluster.clients.append(subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "prometheus-alertmanager", *words]))
    return address


def panel(prometheus, title, *labels):
    """{labels: value} of what the panel shows now."""
    panels = json.loads((MONITORING / "dashboard.json").read_text())["panels"]
    query = next(one for one in panels if one["title"] == title)["targets"][0]["expr"].replace("$instance", ".*")
    found = [one for one in prometheus.query(query) if one["metric"].get("job", "5") == "5"]
    return {" ".join(one["metric"][label] for label in labels): float(one["value"][1]) for one in found}


def notifies_once(*alerts):
    time.sleep(LONGEST_SECONDS)
    for every in INTERVALS:
        told = [names for job, names in notifications if job == every]
        checks.that(f"scraped every {every} s, it notifies once", told == [list(alerts)], told)


def dead(cluster, prometheus):
    cluster.node(3).kill()
    notifies_once(("MotetDown", "3"))
    shown = [panel(prometheus, "Nodes", "instance"), panel(prometheus, "Not reached by the others", "node")]
    checks.that("the dashboard names it", shown == [{"1": 1, "2": 1, "3": 0}, {"3": 2}], shown)
    health = panel(prometheus, "Health over time", "instance")
    checks.that("and has it in the history of Health", health == {"1": 1, "2": 1, "3": 3}, health)


def cut_off(cluster, prometheus):
    cluster.node(3).cable(False)
    notifies_once(("MotetNotQuorate", "3"))
    shown = panel(prometheus, "Not reached by the others", "node")
    checks.that("the dashboard names only that node", shown == {"3": 2}, shown)


def short(cluster, _):
    cluster.node(3).kill()
    time.sleep(20)
    cluster.node(3).start()
    notifies_once(("node-lost", "1"), ("node-lost", "2"))


def lossy(cluster, prometheus):
    lose(cluster, [Loss(1, 3, 20)])
    time.sleep(130)
    loss = panel(prometheus, "Loss on links", "instance", "node")
    right = all(0.05 < share < 0.4 if link in ("1 3", "3 1") else share < 0.05 for link, share in loss.items())
    checks.that(f"the dashboard shows the loss of that link alone: {loss}", len(loss) == 6 and right)


def main():
    if not all(map(shutil.which, ("prometheus", "prometheus-alertmanager", "nft"))):
        skip("prometheus, prometheus-alertmanager or nft is not installed")
    case = {"dead": dead, "cut-off": cut_off, "short": short, "lossy": lossy}[sys.argv[1]]
    transport = sys.argv[2] if sys.argv[2:] else "knet" if has_knet() else "udps"
    with Cluster(3, transport, namespaces=True, start=False) as cluster:
        for node in cluster.nodes:
            with open(node.config, "a") as file:
                file.write(f"metrics {{\n listen: {SOCKET}\n}}\n")
            node.start()
        cluster.wait_members(3)
        prometheus = Prometheus(cluster, start_alertmanager(cluster))
        wait_for("all scrapes", lambda: time.sleep(1) or len(prometheus.query("motet_health == 0")) == 3 * len(INTERVALS), 150)
        case(cluster, prometheus)
    checks.end()


main()
