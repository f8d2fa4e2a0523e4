#!/usr/bin/env python3
# Runs first: it waits for Pacemaker.
"""motetctl cluster check and Health on sound and flawed clusters under a Pacemaker that fences. The failures of some rows are then
caused, and what happens is compared with what the row has said. cluster_check.py [--jobs N] [all | CASE...]"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import json
import shutil
import sys
import time
from collections.abc import Callable

sys.path[0] += "/.."
from harness import Checks, Cluster, has_knet, need_namespaces, skip, wait_for
from harness.cases import side_by_side
from harness.fenced import Fenced, database, device, pairs, place, service
from harness.losses import Loss, lose
from harness.outside_voter import SECTION, OutsideVoter, set_quorum
from harness.pacemaker import need_pacemaker

T = 2.2
RECOVERY_SECONDS = 25  # after so long, a service that is not back stays down
LINE, PAIR_LINE = "line between rooms", "line of the pair"
ALL = "n1 n2 n3 n4 n5"


@dataclasses.dataclass(frozen=True)
class Case:
    """`fails`: the rows whose failures are caused, with the verdict that each must have. The last one may end nodes."""

    fails: dict[str, str]
    status: int
    nodes: int = 3
    links: int = 1
    health: str = "OK"
    quorum: str = ""
    witness: bool = False
    sbd: bool = False
    rooms: tuple[str, ...] = ()
    devices: str = device("power", ALL)
    services: str = service("web")
    on: int = 0  # where web runs at first; by default on the last node
    more: str = ""  # constraints
    levels: str = ""
    properties: dict[str, str] = dataclasses.field(default_factory=dict)
    then: Callable[[Fenced], object] = str


def runs(*command: str, on: int = 1) -> Callable[[Fenced], object]:
    return lambda site: (site.nodes[on].must(*command), site.settle())


def each(*steps: Callable[[Fenced], object]) -> Callable[[Fenced], object]:
    return lambda site: [step(site) for step in steps]


def breaks(name: str) -> Callable[[Fenced], object]:
    return lambda site: site.break_device(name)


def cuts(one: int, other: int, link: int) -> Callable[[Fenced], object]:
    def cut(site: Fenced) -> None:
        lose(site.cluster, [Loss(one, other, link=link), Loss(other, one, link=link)])
        wait_for("the link to be down", lambda: not site.cluster.node(one).links()[other, link]["connected"], 30)
        time.sleep(T)

    return cut


def stops_node(number: int) -> Callable[[Fenced], object]:
    def stop(site: Fenced) -> None:
        site.nodes[number].must("pacemakerd", "--shutdown")
        site.nodes[number].daemon.wait(60)
        site.cluster.node(number).stop()
        site.cluster.wait_members(site.cluster.n - 1, on=[1])
        site.nodes[number].reset()
        site.settle()

    return stop


def misses_witness(site: Fenced) -> None:
    site.cluster.must(2, "ip", "route", "add", "blackhole", "10.77.0.200")
    time.sleep(2 * T)


def standby(*numbers: int) -> Callable[[Fenced], object]:
    return each(*(runs("crm_standby", f"--node=n{number}", "--update=on") for number in numbers))


def expired_bans(site: Fenced) -> None:
    for number in (2, 3):
        site.nodes[1].must("crm_resource", "--ban", "--resource=power", f"--node=n{number}", "--lifetime=PT4S")
    time.sleep(6)
    site.settle()


def gets_attribute(*numbers: int) -> Callable[[Fenced], object]:
    return each(*(runs("crm_attribute", f"--node=n{number}", "--name=ipmi", "--update=yes") for number in numbers))


def level(index: int, devices: str) -> str:
    return f'<fencing-level id="level-{index}" target-pattern="n.*" index="{index}" devices="{devices}"/>'


def only_on_n1(resource: str) -> str:
    return place(resource, 2, "-INFINITY") + place(resource, 3, "-INFINITY")


OWN_DEVICES = {
    "devices": "".join(device(f"power{n}", f"n{n}") for n in (1, 2, 3)),
    "more": "".join(place(f"power{n}", n, "-INFINITY") for n in (1, 2, 3)),
}
TWO_DEVICES = device("power", ALL) + device("spare", ALL)
CLONED_DEVICE = f'<clone id="all">{device("power", ALL)}</clone>'
UNIQUE = pairs("meta_attributes", "all", {"globally-unique": "true"})
UNIQUE_DEVICE = CLONED_DEVICE.replace("</clone>", f"{UNIQUE}</clone>")
GROUPED_DEVICE = f'<group id="all">{service("first")}{device("power", ALL)}</group>'
TICKET = '<rsc_ticket id="site" rsc="power" ticket="A" loss-policy="stop"/>'
GRANT = runs("crm_ticket", "--ticket=A", "--grant", "--force")
FOLLOW = runs("motetctl", "witness", "follow", "web")
STOP = ("crm_resource", "--meta", "--set-parameter=target-role", "--parameter-value=Stopped", "--resource")
UNMANAGE = ("crm_resource", "--meta", "--set-parameter=is-managed", "--parameter-value=false", "--resource")
BAN = ("crm_resource", "--ban", "--resource=web")
BY_ATTRIBUTE = (
    '<rsc_location id="away" rsc="power"><rule id="rule" score="-INFINITY"><expression id="lacks" attribute="ipmi" '
    'operation="not_defined"/><expression id="other" attribute="#uname" operation="ne" value="{0}"/></rule></rsc_location>'
)
ROOMS = {"nodes": 4, "rooms": ("n1,n2",)}
DATABASE = {"services": service("web") + database("db"), "more": place("db-clone", 3, role="Promoted")}
CASES = {
    "sound": Case({"n3": "survived"}, 0),
    "two-networks": Case({"network 0": "survived", "n2": "survived"}, 0, links=2),
    "five": Case({"network 1": "survived", "n5": "survived"}, 0, nodes=5, links=2),
    "database": Case({"n3": "survived"}, 0, **DATABASE),
    "own-devices": Case({"n3": "survived"}, 0, **OWN_DEVICES),
    "asked-device": Case({"n3": "survived"}, 0, devices=device("power")),
    "device-just-dead": Case({"n3": "attention"}, 1, then=breaks("power")),
    "device-given-up": Case(
        {"n3": "attention"}, 1, health="fence-device-failed", devices=device("power", ALL, "2s"), then=breaks("power")
    ),
    "one-own-device-dead": Case({"n3": "attention"}, 1, then=breaks("power3"), **OWN_DEVICES),
    "another-own-device-dead": Case({"n3": "survived"}, 1, then=breaks("power2"), **OWN_DEVICES),
    "device-lacks-node": Case({"n3": "attention"}, 1, devices=device("power", "n1 n2")),
    "device-only-on-its-target": Case({"n3": "attention"}, 1, more=place("power", 1, "-INFINITY") + place("power", 2, "-INFINITY")),
    "device-only-here": Case({"n1": "attention"}, 1, health="no-fence-device", on=1, more=only_on_n1("power")),
    "cloned-device-only-here": Case(
        {"n1": "attention"}, 1, health="no-fence-device", on=1, devices=CLONED_DEVICE, more=only_on_n1("all")
    ),
    "device-only-here-in-standby": Case({"n1": "attention"}, 1, health="no-fence-device", on=1, more=only_on_n1("power"), then=standby(3)),
    "device-unmanaged": Case({"n1": "accepted"}, 0, on=1, more=place("power", 1), then=runs(*UNMANAGE, "power")),
    "map-lacks-a-port": Case({"n3": "attention"}, 1, devices=device("power", "n1:n1;n2:n2;n3").replace("host_list", "host_map")),
    "level-of-an-attribute": Case(
        {"n3": "attention"},
        1,
        devices=device("power", ALL) + device("spare", "n1 n2"),
        levels='<fencing-level id="level" target-attribute="rack" target-value="row 1" index="1" devices="spare"/>',
        then=runs("crm_attribute", "--type=nodes", "--node=n3", "--name=rack", "--update=row 1"),
    ),
    "device-needs-a-ticket": Case({"n3": "attention"}, 1, health="no-fence-device", more=TICKET),
    "granted-device-elsewhere": Case({"n3": "survived"}, 1, health="no-fence-device", more=TICKET + place("power", 1), then=GRANT),
    "granted-device-on-its-target": Case({"n3": "attention"}, 1, more=TICKET + place("power", 3), then=GRANT),
    "device-group-disliked": Case(
        {"n3": "attention"},
        1,
        devices=f'<group id="all">{device("power", ALL)}</group>',
        more="".join(place("all", n, "-10") + place("power", n) for n in (1, 2)) + place("power", 3, "1000"),
    ),
    "device-disliked-in-a-liked-group": Case(
        {"n3": "attention"},
        1,
        devices=GROUPED_DEVICE,
        more="".join(place("all", n, "100") + place("power", n, "-50") for n in (1, 2)) + place("all", 3, "1000"),
    ),
    "device-with-two-scores-in-a-group": Case(
        {"n3": "survived"},
        0,
        devices=GROUPED_DEVICE,
        more="".join(place("power", n, "100") + place("power", n, "-50").replace('id="', 'id="less-') for n in (1, 2))
        + place("all", 3, "1000"),
    ),
    "device-banned-within-its-clone": Case({"n1": "survived"}, 0, on=2, devices=CLONED_DEVICE, more=only_on_n1("power")),
    "device-bans-expired": Case({"n1": "attention"}, 1, health="no-fence-device", on=1, more=place("power", 1), then=expired_bans),
    "device-allowed-too-late": Case({"n3": "attention"}, 1, more=place("power", 3) + BY_ATTRIBUTE.format("n3"), then=gets_attribute(1, 2)),
    "cloned-device-in-a-level": Case(
        {"n3": "attention"},
        1,
        devices=CLONED_DEVICE.replace("</clone>", pairs("meta_attributes", "all", {"clone-max": 1}) + "</clone>"),
        more=place("all", 3),
        levels=level(1, "power"),
    ),
    "running-clone-in-a-level": Case({"n3": "survived"}, 0, devices=CLONED_DEVICE, levels=level(1, "power")),
    "unique-device-in-a-level": Case({"n3": "attention"}, 1, health="no-fence-device", devices=UNIQUE_DEVICE, levels=level(1, "power")),
    "device-cannot-be-asked-here": Case({"n3": "unknown"}, 3, more=place("power", 3) + place("power", 1, "-INFINITY")),
    "orders-in-a-loop": Case(
        {"n3": "attention"},
        1,
        services=f'<group id="both">{service("web")}{service("last")}</group>',
        then=runs("cibadmin", "--create", "--scope=constraints", '--xml-text=<rsc_order id="loop" first="last" then="web"/>'),
    ),
    "device-runs-here": Case({"n1": "accepted"}, 0, on=1, more=place("power", 1)),
    "device-runs-elsewhere": Case({"n1": "survived"}, 0, on=1, more=place("power", 2)),
    "level-lacks-node": Case({"n3": "attention"}, 1, devices=device("power", ALL) + device("spare", "n1 n2"), levels=level(1, "spare")),
    "device-stopped": Case({"n3": "attention"}, 1, health="no-fence-device", then=runs(*STOP, "power")),
    "device-clone-stopped": Case({"n3": "attention"}, 1, health="no-fence-device", devices=CLONED_DEVICE, then=runs(*STOP, "all")),
    "device-group-stopped": Case({"n3": "attention"}, 1, health="no-fence-device", devices=GROUPED_DEVICE, then=runs(*STOP, "all")),
    "device-behind-stopped-member": Case({"n3": "survived"}, 0, devices=GROUPED_DEVICE, then=runs(*STOP, "first")),
    "device-behind-pinned-member": Case({"n1": "attention"}, 1, on=1, devices=GROUPED_DEVICE, more=only_on_n1("first")),
    "unique-device-asked": Case({"n3": "survived"}, 0, devices=f'<clone id="all">{device("power")}{UNIQUE}</clone>'),
    "device-bound-by-standby": Case(
        {"n1": "attention"},
        1,
        health="no-fence-device",
        on=1,
        more='<rsc_location id="away" rsc="power"><rule id="rule" score="-INFINITY">'
        '<expression id="rests" attribute="standby" operation="eq" value="on"/></rule></rsc_location>',
        then=standby(2, 3),
    ),
    "spare-device": Case({"n3": "survived"}, 0, devices=TWO_DEVICES, levels=level(1, "power") + level(2, "spare"), then=breaks("power")),
    "both-devices-needed": Case({"n3": "attention"}, 1, devices=TWO_DEVICES, levels=level(1, "power,spare"), then=breaks("spare")),
    "fencing-off": Case({"n3": "accepted"}, 0, properties={"stonith-enabled": "false"}),
    "bans": Case({"n3": "attention"}, 1, then=each(runs(*BAN, "--node=n1"), runs(*BAN, "--node=n2"))),
    "one-ban": Case({"n3": "survived"}, 0, then=runs(*BAN, "--node=n1")),
    "standby": Case({"n3": "attention"}, 1, then=standby(1, 2)),
    "one-standby": Case({"n3": "survived"}, 0, then=standby(1)),
    "maintenance": Case({"n3": "attention"}, 1, then=runs("crm_attribute", "--name=maintenance-mode", "--update=true")),
    "service-stopped": Case({"n3": "survived"}, 0, services=service("web") + service("old"), then=runs(*STOP, "old")),
    "service-failed": Case({"n3": "survived"}, 1, health="service-failed", services=service("web") + service("bad", state="/none/x")),
    "one-node-away": Case({"n3": "attention"}, 1, health="node-absent", then=stops_node(2)),
    "dead-second-link": Case({"network 0": "attention"}, 1, links=2, then=cuts(2, 3, 1)),
    "pair-without-tie-breaker": Case({"n2": "attention"}, 1, nodes=2, health="no-tie-breaker"),
    "two-node": Case({"n2": "survived"}, 0, nodes=2, quorum="two_node: 1\n"),
    "witness": Case({"witness": "survived", "n2": "survived"}, 0, nodes=2, witness=True),
    "witness-split": Case({PAIR_LINE: "accepted"}, 0, nodes=2, witness=True),
    "witness-follows": Case({PAIR_LINE: "survived"}, 0, nodes=2, witness=True, more=place("power", 2), then=FOLLOW),
    "witness-follows-a-dead-node": Case({"n2": "survived"}, 0, nodes=2, witness=True, then=FOLLOW),
    "witness-missed": Case({"n1": "attention"}, 1, nodes=2, witness=True, on=1, then=misses_witness),
    "rooms-without-tie-breaker": Case({"room n3, n4": "attention"}, 1, **ROOMS),
    "rooms-with-tie-breaker": Case({"room n3, n4": "unknown"}, 1, quorum="auto_tie_breaker: 1\n", **ROOMS),
    "rooms-with-witness": Case({LINE: "attention"}, 1, witness=True, **ROOMS),
    "rooms-witness-follows": Case({LINE: "unknown"}, 3, witness=True, then=FOLLOW, **ROOMS),
    "sbd": Case({"n3": "survived"}, 0, sbd=True, devices=""),
    "rooms-with-sbd": Case({"room n3, n4": "survived"}, 0, sbd=True, devices="", witness=True, then=FOLLOW, **ROOMS),
}
FEW = ("device-only-here", "two-networks", "device-given-up", "service-failed", "witness-follows")


def cause(site: Fenced, voter: OutsideVoter | None, row: dict, case: Case, on: bool = True) -> None:
    """Or ends it, where no node has gone."""
    cluster = site.cluster
    if row["kind"] == "network":
        for number in site.alive():
            cluster.sh("isolate" if on else "heal", number, row["name"].split()[1])
    elif row["kind"] == "arbiter":
        voter.stop() if on else voter.start()
    elif row["kind"] == "line":
        side = set(range(1, cluster.n // 2 + 1))
        ends = [pair for one in side for other in site.alive() - side for pair in ((one, other), (other, one))]
        lose(cluster, [Loss(*pair, link=link) for pair in ends for link in range(case.links)])
    else:
        for number in row["lost"]:
            site.nodes[number].reset()


def differences(site: Fenced, row: dict, before: dict[str, set[int]]) -> list[str]:
    """Between what the row has said and what is there."""
    left = site.alive() - set(row["lost"] or ())
    quorate = [number for number in left if site.cluster.node(number).report("quorum").get("quorate")]
    found = [] if row["quorum"] == "unknown" or bool(quorate) == (row["quorum"] != "lost") else [f"quorate: {quorate}"]
    if row["lost"] is not None and site.fenced() - set(row["lost"]):
        found.append(f"fenced: {site.fenced()}")
    now = site.services()
    for one in row["services"] or ():
        stayed = before[one["name"]] & left
        expected = {"down": set(), "moves": set(one["to"]) | (stayed if len(before[one["name"]]) > 1 else set())}.get(one["fate"], stayed)
        if now.get(one["name"], set()) != expected:
            found.append(f"{one['name']} on {now.get(one['name'])}, and not on {expected}")
    return found


def verify(checks: Checks, name: str, site: Fenced, voter: OutsideVoter | None, row: dict, case: Case) -> None:
    before, began = site.services(), time.monotonic()
    cause(site, voter, row, case)
    time.sleep(3 * T)
    recovers = all(one["fate"] != "down" for one in row["services"] or [{"fate": "down"}])
    while (wrong := differences(site, row, before)) or not recovers:
        if time.monotonic() > began + (90 if recovers else RECOVERY_SECONDS):
            break
        time.sleep(1)
    print(f"# row: {name}, {row['name']}: {row['verdict']}, {'wrong' if wrong else 'right'}; fenced {site.fenced()}; {site.services()}")
    checks.steady(f"{name}: the failure of {row['name']} ends as its row says", not wrong, (wrong, row))
    if row["lost"] == []:
        cause(site, voter, row, case, on=False)
        wait_for("Health to be content", lambda: site.cluster.node(1).ctl("health").returncode == 0, 60)


def play(checks: Checks, name: str, case: Case) -> None:
    placed = place("web", case.on or case.nodes) + case.more
    cib = f"<resources>{case.devices}{case.services}</resources><constraints>{placed}</constraints>"
    cib += f"<fencing-topology>{case.levels}</fencing-topology>" if case.levels else ""
    transport = "knet" if has_knet() else "udps"
    with contextlib.ExitStack() as stack:
        cluster = Cluster("m" * case.nodes, transport, start=False, token=1000, token_coefficient=0, links=case.links)
        stack.enter_context(cluster)
        set_quorum(cluster, case.quorum + SECTION * case.witness)
        for node in cluster.nodes:
            node.start()
        cluster.wait_members(case.nodes)
        first, voter = cluster.node(1), OutsideVoter(cluster) if case.witness else None
        site = stack.enter_context(Fenced(cluster, cib, case.properties, case.sbd))
        wait_for("web to run", lambda: "web" in site.services(), 60, site.nodes[1].status)
        checks.watch()
        case.then(site)

        def health() -> list[str]:
            names = first.report("health")["health"]["trouble_names"]
            return [one for one in names if one not in ("node-paused", "token-late")] or ["OK"]

        wait_for(f"{name}: Health to say {case.health}", lambda: health() == [case.health], 60, health)
        words = ["cluster", "check", *(f"--room={room}" for room in case.rooms)]
        shown = first.ctl(*words)
        print("".join(f"# {line}\n" for line in (shown.stdout + shown.stderr).splitlines()), end="")
        report = json.loads(first.ctl("--json", *words).stdout)
        checks.steady(f"{name}: the status is {case.status}", shown.returncode == report["code"] == case.status, shown)
        checks.that(f"{name}: it fits 80 columns", max(map(len, shown.stdout.splitlines())) <= 80)
        rows = {row["name"]: row for row in report["failures"]}
        for failure, verdict in case.fails.items():
            checks.steady(f"{name}: {failure} is {verdict}", rows[failure]["verdict"] == verdict, rows[failure])
            verify(checks, name, site, voter, rows[failure], case)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", default=FEW)
    parser.add_argument("--jobs", type=int, default=2)
    options = parser.parse_args()
    names = list(CASES) if options.cases == ["all"] else options.cases
    need_namespaces()
    need_pacemaker()
    if missing := [tool for tool in ("nft", *["sbd"] * any(CASES[name].sbd for name in names)) if shutil.which(tool) is None]:
        skip(f"{missing[0]} is not installed")
    if len(names) > 1:
        status, lines = side_by_side([[name] for name in names], options.jobs)
        rows = [line for line in lines if line.startswith("# row: ")]
        print(f"# {len(rows)} rows were checked against their failures, and {sum(', wrong;' in row for row in rows)} were wrong")
        return status
    checks = Checks()
    play(checks, names[0], CASES[names[0]])
    checks.end()
    return 0


if __name__ == "__main__":
    sys.exit(main())
