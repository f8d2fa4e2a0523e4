"""The networks, and what happens on them."""
import signal
import time
from collections.abc import Callable
from dataclasses import dataclass

from harness import Cluster
from harness.processes import signal_all, tree
from network import VICTIM, Wire, add_rules, remove_rules, shell

Event = Callable[[Cluster], None]
CUT = f'iifname "h{VICTIM}" drop; oifname "h{VICTIM}" drop'


@dataclass(frozen=True)
class Cell:
    wire: Wire = Wire()
    nodes: int = 3
    flood: float = 5  # seconds of a second phase, in which nodes send all they can
    flooders: int = 1  # so many, from node 1 on
    event: Event | None = None  # begins a second into the first phase
    fatal: bool = False  # VICTIM does not survive it: one change of the ring is right
    seconds: float = 5  # of the first phase
    settle: float = 2  # seconds before the first; Motet treats a knet link as young for 10
    size: int = 200  # of light messages


def incident(event: Event, wire: Wire = Wire(), seconds: float = 5, size: int = 200, fatal: bool = False) -> Cell:
    return Cell(wire, flood=0, event=event, fatal=fatal, seconds=seconds, settle=11, size=size)


def rules(text: str, seconds: float, machine: int | None = None, times: int = 1) -> Event:
    """In force for so long, then gone for so long."""
    def event(cluster: Cluster) -> None:
        for _turn in range(times):
            add_rules(cluster, "event", text, machine)
            time.sleep(seconds)
            remove_rules(cluster, "event", machine)
            time.sleep(seconds)
    return event


def command(script: str, machine: int | None = None) -> Event:
    def event(cluster: Cluster) -> None:
        shell(cluster, script, machine)
    return event


def throttled(cluster: Cluster) -> None:
    """As under a processor quota: 20 ms of each 100."""
    for _ in range(600):
        signal_all(tree(cluster.node(VICTIM).daemon()), signal.SIGSTOP)
        time.sleep(0.08)
        signal_all(tree(cluster.node(VICTIM).daemon()), signal.SIGCONT)
        time.sleep(0.02)


def killed(cluster: Cluster) -> None:
    signal_all(tree(cluster.node(VICTIM).daemon()), signal.SIGKILL)


CELLS = {
    "1g": Cell(),
    "1g-5n": Cell(nodes=5),
    "100m": Cell(Wire(100)),
    "100m-5n": Cell(Wire(100), 5),
    "100m-8n": Cell(Wire(100), 8),
    "100m-5n-4busy": Cell(Wire(100), 5, flood=25, flooders=4, seconds=1),
    "20m": Cell(Wire(20), flood=30, seconds=1),
    "10m": Cell(Wire(10), flood=15, seconds=1),
    "port-1g": Cell(Wire(10_000, victim_mbit=1000)),
    "port-100m": Cell(Wire(victim_mbit=100)),
    "port-100m-5n": Cell(Wire(victim_mbit=100), 5),
    "loss-0.1": Cell(Wire(100, loss_percent=0.1)),
    "loss-1": Cell(Wire(100, loss_percent=1)),
    "loss-1-5n": Cell(Wire(100, loss_percent=1), 5),
    "loss-5": Cell(Wire(100, loss_percent=5)),
    "rtt-2": Cell(Wire(100, rtt_ms=2, overtaking_percent=1)),
    "rtt-10": Cell(Wire(100, rtt_ms=10, overtaking_percent=1)),
    "rtt-10-5n": Cell(Wire(100, rtt_ms=10, overtaking_percent=1), 5),
    "rtt-10-8n": Cell(Wire(100, rtt_ms=10, overtaking_percent=1), 8, flood=0),
    "rtt-10-loss-0.1": Cell(Wire(100, rtt_ms=10, loss_percent=0.1)),
    "rtt-40": Cell(Wire(100, rtt_ms=40, overtaking_percent=1)),
    "rtt-300": Cell(Wire(100, rtt_ms=300), flood=0, seconds=8),
    "rtt-500": Cell(Wire(100, rtt_ms=500), flood=0, seconds=8),
    "backup": Cell(Wire(100, backup=True)),
    "backup-deep": Cell(Wire(100, backup=True, buffer_kib=1024), flood=0, seconds=8),
    "backup-bloat": Cell(Wire(20, backup=True, buffer_kib=1500), flood=0, seconds=15),
    "backup-2links": Cell(Wire(100, backup=True, buffer_kib=1024, links=2), flood=0, seconds=8),
    "slow-node": Cell(Wire(100), event=throttled),
    "mtu-silent": incident(rules(f'oifname "h{VICTIM}" meta length > 1400 drop', 600), size=4000, seconds=10),
    "mtu-told": incident(command(f"ip route add 10.0.{VICTIM}.1 dev h{VICTIM} mtu lock 1400"), size=4000, seconds=10),
    "flap-2links": incident(rules(CUT, 1, times=5), Wire(links=2), seconds=11),
    "cut-2links": incident(rules(CUT, 600), Wire(links=2)),
    "outage-0.2s": incident(rules(CUT, 0.2)),
    "outage-2s": incident(rules(CUT, 2), seconds=6),
    "kill-rtt-10": incident(killed, Wire(rtt_ms=10), seconds=3, fatal=True),
    "kill-rtt-40": incident(killed, Wire(rtt_ms=40), seconds=3, fatal=True),
    "cut-rtt-10": incident(rules(CUT, 600), Wire(rtt_ms=10), seconds=3, fatal=True),
}
