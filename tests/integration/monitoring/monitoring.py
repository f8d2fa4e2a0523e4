#!/usr/bin/env python3
"""The Prometheus alert rules and the Grafana dashboard of etc/monitoring against what two nodes really publish."""

import json
import os
import re
import shutil
import subprocess
import sys

sys.path[0] += "/.."
from harness import Checks, Cluster, need_knet, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
MONITORING = os.path.join(HERE, "..", "..", "..", "etc", "monitoring")
NAME = re.compile(r"\bmotet_[a-z0-9_]+")
# There once it has happened, with a device, and with a witness.
RARE = {"motet_schedmiss_timestamp_seconds", "motet_quorum_device_alive", "motet_quorum_witness_alive"}
RARE |= {"motet_health_message", "motet_health_unseen"}  # health_search.py sees these


def promtool(*args: str, text: str | None = None) -> subprocess.CompletedProcess[str]:
    command = ["promtool", *args]
    return subprocess.run(command, input=text, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=60, check=False)


def families(text: str) -> dict[str, str]:
    return dict(line.split(" ")[2:4] for line in text.splitlines() if line.startswith("# TYPE "))


def samples(text: str) -> set[str]:
    return {match[0] for line in text.splitlines() if not line.startswith("#") and (match := NAME.match(line))}


def as_prometheus_text(text: str) -> str:
    """The older format, which promtool reads: a counter's family has the name of its samples, and there are no units."""
    counters = {name for name, kind in families(text).items() if kind == "counter"}
    lines = []
    for line in text.splitlines():
        words = line.split(" ")
        if line.startswith("# UNIT ") or line == "# EOF":
            continue
        if line.startswith("# ") and words[2] in counters:
            words[2] += "_total"
        lines.append(" ".join(words))
    return "\n".join(lines) + "\n"


def dashboard_queries() -> list[str]:
    with open(os.path.join(MONITORING, "dashboard.json"), encoding="utf-8") as file:
        board = json.load(file)
    return [target["expr"] for panel in board["panels"] for target in panel["targets"]]


def check_names(checks: Checks, text: str) -> None:
    known = samples(text)
    with open(os.path.join(MONITORING, "alerts.yml"), encoding="utf-8") as file:
        expressions = re.findall(r"^ +expr: (.*)$", file.read(), re.M)
    panels = dashboard_queries()
    checks.that("there are alert rules and panels", len(expressions) > 5 and len(panels) > 10, (expressions, panels))
    for expression in expressions + panels:
        missing = set(NAME.findall(expression)) - known - RARE
        checks.that(f"nodes publish what is asked for: {expression[:70]}", not missing, missing)


def check_colours(checks: Checks) -> None:
    """Grafana ignores the mappings of a timeline that has thresholds."""
    with open(os.path.join(MONITORING, "dashboard.json"), encoding="utf-8") as file:
        shown = next(one for one in json.load(file)["panels"] if one["title"] == "Health over time")["fieldConfig"]["defaults"]
    colours = {state["color"] for state in shown["mappings"][0]["options"].values()}
    checks.that("each state of Health has its own colour", len(colours) == 4 and "thresholds" not in shown, shown)


def check_units(checks: Checks, text: str) -> None:
    units = {line.split(" ")[2]: line.split(" ")[3] for line in text.splitlines() if line.startswith("# UNIT ")}
    odd = [name for name in families(text) if name.endswith(("_seconds", "_bytes")) and not name.endswith("_" + units.get(name, "?"))]
    checks.that("families in seconds and bytes say so", len(units) > 10 and not odd, odd or units)


def check_with_promtool(checks: Checks, text: str) -> None:
    if shutil.which("promtool") is None:
        print("skip - promtool: not installed (Debian's package prometheus)")
        return
    answer = promtool("check", "rules", os.path.join(MONITORING, "alerts.yml"))
    checks.that("promtool takes the rules", answer.returncode == 0, answer.stdout)
    answer = promtool("test", "rules", os.path.join(HERE, "monitoring_rules.yml"))
    checks.that("the alerts fire when they should", answer.returncode == 0, answer.stdout)
    # It also has opinions on names; those of Corosync's statistics stay as they are.
    answer = promtool("check", "metrics", text=as_prometheus_text(text))
    checks.that("promtool reads the metrics", "error" not in answer.stdout.lower() and answer.returncode in (0, 3), answer.stdout[:2000])


def main() -> None:
    need_knet()
    checks = Checks()
    with Cluster(2, transport="knet", start=False) as area:
        with open(area.config, encoding="utf-8") as file:
            config = file.read()
        area.write("motet.yaml", config + "quorum:\n  provider: corosync_votequorum\n")
        for node in area.nodes:
            node.start()
        node = area.nodes[0]
        for line in ("motet_quorum_members 2", "motet_quorum_quorate 1"):
            shown = wait_for(line, lambda line=line: f"\n{line}\n" in node.ctl("metrics").stdout, 20)
            checks.that(f"a ring of two: {line}", shown, node.log()[-2000:])
        text = node.ctl("metrics").stdout
    check_names(checks, text)
    check_colours(checks)
    check_units(checks, text)
    check_with_promtool(checks, text)
    checks.end()


if __name__ == "__main__":
    main()
