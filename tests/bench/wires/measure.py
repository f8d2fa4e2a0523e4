"""One run: one cell with one engine, in namespaces that end with it."""
import os
import random
import struct
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

import network
from cells import Cell
from harness import BUILD, Cluster, Node, binary

Figures = dict[str, float]
SECOND = 1_000_000_000
LIGHT_RATE = 30  # messages a second of all nodes together, at random times
FLOOD_SIZE = 16384
WARM_UP = 1  # seconds of a flood that do not count
TCP_SECONDS = 2.5
PATIENCE = 10  # seconds for which late messages are waited


def wait_for(condition: Callable[[], bool], seconds: float, pause: float = 0.2) -> bool:
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(pause)
    return True


class Client:
    """See client.c."""

    def __init__(self, node: Node, tools: Path, group: str, record: Path) -> None:
        self.record = record
        with record.open("w") as out:
            self.process = node.client(f"{tools}/client", group, stdin=subprocess.PIPE, stdout=out, stderr=None, text=False, bufsize=0)

    def send(self, size: int, at: int, until: int = 0) -> None:
        assert self.process.stdin
        self.process.stdin.write(struct.pack("qqq", at, until, size))

    def seen(self, what: str) -> list[tuple[int, int]]:
        """Time and value of each such event."""
        lines = (line.split() for line in self.record.read_text().split("\n")[:-1])
        return [(int(at), int(value)) for kind, at, value in lines if kind == what]


def join(cluster: Cluster, tools: Path, work: Path, group: str) -> dict[int, Client]:
    """One member on each node, when they all see each other."""
    clients = {node.number: Client(node, tools, group, work / f"{group}{node.number}") for node in cluster.nodes}
    if not wait_for(lambda: all([x for _, x in c.seen("members")][-1:] == [len(clients)] for c in clients.values()), 40):
        raise SystemExit("no ring of all nodes; node 1 says: " + cluster.log(1).splitlines()[-1])
    return clients


def pattern(nodes: list[int], start: int, seconds: float) -> dict[int, int]:
    """The sender of each light message, by its stamp. The same for every engine."""
    dice = random.Random(1)
    offsets = sorted(dice.sample(range(int(seconds * SECOND)), int(seconds * LIGHT_RATE)))
    return {start + offset: dice.choice(nodes) for offset in offsets}


def send_lightly(clients: dict[int, Client], size: int, start: int, seconds: float) -> dict[int, int]:
    senders = pattern(list(clients), start, seconds)
    for stamp, n in senders.items():
        clients[n].send(size, stamp)
    return senders


def latencies(clients: dict[int, Client], stamps: list[int]) -> tuple[dict[int, float], int]:
    """Milliseconds until the last member had each message, and how many some member lacks: those count until now."""
    def arrivals() -> list[dict[int, int]]:
        return [{stamp: at for at, stamp in client.seen("got")} for client in clients.values()]

    def missing() -> int:
        return len({stamp for got in arrivals() for stamp in stamps if stamp not in got})

    wait_for(lambda: missing() == 0, PATIENCE)
    everywhere, now = arrivals(), time.monotonic_ns()
    return {stamp: (max(got.get(stamp, now) for got in everywhere) - stamp) / 1e6 for stamp in stamps}, missing()


def quantile(values: list[float], share: float) -> float:
    return sorted(values)[int(share * (len(values) - 1))]


def spread(values: list[float]) -> Figures:
    return {"p50_ms": quantile(values, 0.5), "p99_ms": quantile(values, 0.99), "max_ms": max(values)}


def watch_machine() -> list[float]:
    """A growing list of how late, in milliseconds, a sleeper is woken on each processor."""
    late = [0.0]

    def watch(processor: int) -> None:
        os.sched_setaffinity(0, {processor})
        while True:
            due = time.monotonic() + 0.02
            time.sleep(0.02)
            late.append((time.monotonic() - due) * 1000)

    for processor in os.sched_getaffinity(0):
        threading.Thread(target=watch, args=[processor], daemon=True).start()
    return late


def start_trouble(cell: Cell, cluster: Cluster) -> None:
    network.spoil(cluster, cell.wire)
    if cell.event:
        timer = threading.Timer(1, cell.event, [cluster])
        timer.daemon = True
        timer.start()


def light_phase(cell: Cell, light: dict[int, Client]) -> Figures:
    senders = send_lightly(light, cell.size, time.monotonic_ns() + SECOND // 20, cell.seconds)
    time.sleep(cell.seconds)
    took, missing = latencies(light, list(senders))
    return spread(list(took.values())) | {"missing": missing}


def flood_phase(cell: Cell, cluster: Cluster, light: dict[int, Client], heavy: dict[int, Client]) -> Figures:
    sent_before, dropped_before = network.port_totals(cluster)
    start = time.monotonic_ns() + WARM_UP * SECOND
    end = start + int(cell.flood * SECOND)
    for n in range(1, cell.flooders + 1):
        heavy[n].send(FLOOD_SIZE, time.monotonic_ns(), end)
    senders = send_lightly(light, cell.size, start, cell.flood)
    time.sleep(WARM_UP + cell.flood)
    sent, dropped = network.port_totals(cluster)
    sent, dropped = sent - sent_before, dropped - dropped_before
    took, missing = latencies(light, list(senders))
    messages = min(sum(start <= at < end for at, _ in client.seen("got")) for client in heavy.values())
    return {
        "goodput_%": 100 * messages * FLOOD_SIZE / cell.flood / cell.wire.limit(cell.nodes) / cell.flooders,
        "beside_ms": quantile([ms for stamp, ms in took.items() if senders[stamp] <= cell.flooders], 0.5),
        "elsewhere_ms": quantile([ms for stamp, ms in took.items() if senders[stamp] > cell.flooders], 0.5),
        "overflow_%": 100 * dropped / max(sent + dropped, 1),
        "missing_in_flood": missing,
    }


def tcp(cell: Cell, cluster: Cluster) -> Figures:
    """What the same network gives to a stream from node 1 to each of the others."""
    network.spoil(cluster, cell.wire)
    streams = [network.Stream(cluster, 1, n) for n in range(2, cell.nodes + 1)]
    counted = [streams[network.VICTIM - 2]] if cell.wire.victim_mbit or cell.wire.backup else streams
    time.sleep(WARM_UP)
    before = sum(stream.received for stream in counted)
    time.sleep(TCP_SECONDS)
    each = (sum(stream.received for stream in counted) - before) / len(counted)
    return {"goodput_%": 100 * each / TCP_SECONDS / cell.wire.limit(cell.nodes)}


def machines(cell: Cell, engine: str, prefix: str | None, beside: str | None, totem: list[str]) -> Cluster:
    """No engine runs on them yet."""
    last = "c" if beside == "corosync" else "o" if beside else "m"
    kinds = {"corosync": "c" * cell.nodes, "tcp": "m" * cell.nodes}.get(engine, "m" * (cell.nodes - 1) + last)
    real_time = "no" if "c" in kinds else ""  # several real-time nodes on one machine starve clients and network
    cluster = Cluster(kinds, "knet" if engine in ("corosync", "knet") else "udps", start=False, net="routed", session="shared",
                      links=cell.wire.links, rr=real_time, totem=";".join(["keyfile: /etc/corosync/authkey", *totem]),
                      lifetime=int(120 + cell.seconds + cell.flood))
    cluster.network.env.update(MOTET_BUILD=os.path.abspath(prefix or BUILD), MOTET_OTHER_BUILD=os.path.abspath(beside or BUILD),
                               MOTET_RUNTIME_DIR=cluster.node(1).run_dir)
    cluster.network.up()
    return cluster


def run(cell: Cell, engine: str, cluster: Cluster, tools: Path, work: Path) -> Figures:
    network.build(cluster, cell.wire, tools)
    if engine == "tcp":
        return tcp(cell, cluster)
    for node in cluster.nodes:
        node.start()
        (work / f"log{node.number}").symlink_to(node.log_path)
    (work / "corosync.conf").symlink_to(cluster.config)
    light = join(cluster, tools, work, "light")
    heavy = join(cluster, tools, work, "heavy") if cell.flood else {}
    if cell.fatal:
        del light[network.VICTIM]
    time.sleep(cell.settle)
    began, late = time.monotonic_ns(), watch_machine()
    start_trouble(cell, cluster)
    figures = light_phase(cell, light)
    if cell.flood:
        figures |= flood_phase(cell, cluster, light, heavy)
    rings = [[size for at, size in client.seen("ring") if at > began] for client in light.values()]
    figures["false_rings"] = max(0, max(map(len, rings)) - cell.fatal)
    figures["expelled"] = int(any(size < len(light) for sizes in rings for size in sizes))
    figures["machine_late_ms"] = max(late)
    for node in cluster.nodes:
        said = cluster.run(node.number, "timeout", 2, binary("corosync-cmapctl"), "-m", "stats")
        (work / f"stats{node.number}").write_text(said.stdout + said.stderr)
    return figures
