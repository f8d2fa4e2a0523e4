"""Clients that keep a cluster on machines busy, and what they may have seen. The machines have ordercheck and service_load in /root."""

import contextlib
import functools
import sys
from collections.abc import Iterator

from fencing import write
from lab import HERE, Checks, engine_pid, root_of, run, succeeds

sys.path.append(str(HERE.parent / "integration"))
from harness.traffic import ACCEPTED, DELIVERED, LEFT, Records, final_order_faults, holes, read_log

# A member ends with its engine, and systemd starts the next one. Each has a log of its own.
MEMBER = "exec /root/ordercheck --log /root/logs/$(date +%s%N) --seconds 3000 --rate 100 --big-every 97 --linger 3000\n"
UNIT = "systemd-run -q --collect --unit member -p Restart=on-failure -p RestartSec=3 sh /root/member"


def last_numbers(log: Records, kind: int) -> dict[tuple[int, ...], int]:
    """Of each sender."""
    return {record[1:3]: record[3] for record in log if record[0] == kind}


class Load:
    def __init__(self, checks: Checks, nodes: tuple[str, ...]) -> None:
        self.checks, self.nodes = checks, nodes

    def logs(self) -> dict[str, Records]:
        """Of each node the oldest first."""
        return {f"{node}/{file.name}": read_log(str(file)) for node in self.nodes for file in sorted(root_of(node).glob("root/logs/*"))}

    def flows(self, name: str) -> None:
        """The present member of each node gets messages of all nodes from now on."""
        begins = {member: len(log) for member, log in self.logs().items()}

        def heard() -> dict[str, set[int]]:
            new = {member.split("/")[0]: log[begins.get(member, 0) :] for member, log in self.logs().items()}
            return {node: {record[1] for record in new.get(node, []) if record[0] == DELIVERED} for node in self.nodes}

        everybody = len(self.nodes)
        self.checks.soon(f"{name}: messages flow", lambda: all(len(senders) == everybody for senders in heard().values()), 60, heard)

    @contextlib.contextmanager
    def members(self, name: str) -> Iterator[None]:
        for node in self.nodes:
            write(node, "/root/member", MEMBER)
            run(node, f"rm -rf logs && mkdir logs && {UNIT}")
        self.flows(name)
        yield
        for node in self.nodes:
            run(node, "systemctl stop member")
        logs = self.logs()
        senders = {sender for log in logs.values() for sender in last_numbers(log, DELIVERED)}
        faults = final_order_faults(logs)
        for member, log in logs.items():
            faults += [f"{member} misses {gap} of {sender}" for sender in senders for gap in holes(log, *sender)]
        self.checks.that(f"{name}: no message is lost, doubled or out of order", not faults, faults[:10])

    @contextlib.contextmanager
    def through_restarts(self, name: str) -> Iterator[None]:
        with self.members(name):
            yield
            self.flows(name)

    @contextlib.contextmanager
    def undisturbed(self, name: str) -> Iterator[None]:
        """No member ends or sees another one leave, and each gets the last message of all."""

        def behind() -> list[str]:
            logs = self.logs()
            sent = {sender: number for log in logs.values() for sender, number in last_numbers(log, ACCEPTED).items()}
            return [member for member, log in logs.items() if last_numbers(log, DELIVERED) != sent]

        with self.members(name):
            yield
            self.flows(name)
            for node in self.nodes:
                run(node, "systemctl kill -s USR1 member")
            self.checks.soon(f"{name}: every member has got the last message of each", lambda: not behind(), 30, behind)
            left = {member: [record for record in log if record[0] == LEFT] for member, log in self.logs().items()}
            self.checks.that(f"{name}: no member has ended or left", len(left) == len(self.nodes) and not any(left.values()), left)

    @contextlib.contextmanager
    def on_every_service(self, name: str, node: str) -> Iterator[None]:
        """A client of cmap, quorum, votequorum, cfg and cpg, which ends at the first answer that is wrong."""
        client = f"./service_load {engine_pid(node)} {self.nodes.index(node) + 1}"
        write(node, "/root/user", f"cd /root; {client} >said 2>&1 & echo $! >pid; wait $!; echo status $? >>said\n")
        run(node, "rm -f said pid; systemd-run -q sh /root/user")
        self.checks.soon(f"{name}: a client of every service is connected on {node}", lambda: succeeds(node, "grep connected said"), 30)
        yield
        run(node, "kill $(cat pid)", check=False)
        told = functools.partial(run, node, "cat said")
        self.checks.soon(f"{name}: that client has noticed nothing", lambda: told().endswith("status 0"), 30, told)
