"""PostgreSQL under PAF, with a client that writes, while motetctl upgrades, restarts, enlarges and shrinks its cluster."""
import itertools
from pathlib import Path

import day_two
from cluster_tools import does
from fencing import write
from lab import Checks, apt, evidence, install, online, run, succeeds, tool

THREE, NEW, CLIENT = day_two.NODES[:3], "delta", "epsilon"
FIRST = THREE[0]
ADDRESS = "10.77.0.100"
DATA = "/var/lib/postgresql/data"
BIN = "/usr/lib/postgresql/15/bin"
PSQL = f"PGCONNECT_TIMEOUT=2 timeout 5 {BIN}/psql -qAt -U postgres"
# Each line of its log is a write that was acknowledged, with the timeline of the primary.
WRITER = f"""for i in $(seq 20000); do
    line=$({PSQL} -h {ADDRESS} -c "insert into t values ($i) returning left(pg_walfile_name(pg_current_wal_lsn()), 8)") &&
        echo $i $EPOCHREALTIME $line >>/root/acknowledged
    sleep 0.2
done
"""
TIMES = "".join(f'<op id="db-{name}" name="{name}" interval="0" timeout="120s"/>' for name in "start stop promote demote notify".split())
RESOURCES = f"""<configuration><resources>
<clone id="db-clone"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="notify" value="true"/>
</meta_attributes><primitive id="db" class="ocf" provider="heartbeat" type="pgsqlms"><instance_attributes id="i">
<nvpair id="i1" name="bindir" value="{BIN}"/><nvpair id="i2" name="pgdata" value="{DATA}"/>
<nvpair id="i3" name="pghost" value="/run/postgresql"/></instance_attributes><operations>{TIMES}
<op id="o1" name="monitor" interval="5s" timeout="60s" role="Promoted"/>
<op id="o2" name="monitor" interval="6s" timeout="60s" role="Unpromoted"/></operations></primitive></clone>
<primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2"><instance_attributes id="a">
<nvpair id="a1" name="ip" value="{ADDRESS}"/></instance_attributes></primitive></resources><constraints>
<rsc_colocation id="c1" rsc="address" with-rsc="db-clone" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_order id="c2" first="db-clone" first-action="promote" then="address" then-action="start" symmetrical="false"/>
<rsc_order id="c3" first="db-clone" first-action="demote" then="address" then-action="stop" symmetrical="false"/>
</constraints></configuration>"""


def as_postgres(node: str, script: str) -> None:
    run(node, "cd /; runuser -u postgres -- bash -e", text=f"PATH={BIN}:$PATH\n{script}")


def ask(question: str) -> str:
    """Of the primary."""
    return run(CLIENT, f'{PSQL} -h {ADDRESS} -c "{question}"', check=False)


def primary() -> str:
    return ask("show cluster_name")


def configure(node: str, own_address: str) -> None:
    """No node replicates from itself."""
    refused = "".join(f"host replication all {address}/32 reject\n" for address in (own_address, ADDRESS))
    rules = f"local all all trust\n{refused}host all all all trust\nhost replication all all trust"
    settings = f"listen_addresses='*'\nwal_keep_size=256\ncluster_name={node}\nprimary_conninfo='host={ADDRESS} application_name={node}'"
    as_postgres(node, f'echo "{rules}" >{DATA}/pg_hba.conf; echo "{settings}" >>{DATA}/postgresql.conf')


def make_replica(node: str, source: str, own_address: str) -> None:
    as_postgres(node, f"pg_basebackup -c fast -h {source} -D {DATA}; touch {DATA}/standby.signal")
    configure(node, own_address)
    as_postgres(node, f"pg_ctl -D {DATA} -l /dev/null start; pg_ctl -D {DATA} stop")


def set_up(checks: Checks, address: dict[str, str]) -> None:
    """A primary and two replicas."""
    for node in (*THREE, NEW):
        apt(node, "install resource-agents-paf")
    as_postgres(FIRST, f"initdb -N {DATA}")
    configure(FIRST, address[FIRST])
    as_postgres(FIRST, f"pg_ctl -D {DATA} -l /dev/null start; psql -c 'create table t (n int)'")
    for node in THREE[1:]:
        make_replica(node, FIRST, address[node])
    as_postgres(FIRST, f"pg_ctl -D {DATA} stop")
    does(checks, FIRST, "motetctl create --start --name demo " + " ".join(f"{node}={address[node]}" for node in THREE))
    checks.soon("Pacemaker has all", lambda: all(online(FIRST, node) for node in THREE), 120, evidence(FIRST))
    run(FIRST, "crm_attribute -n stonith-enabled -v false; cibadmin --modify --scope configuration --xml-pipe", text=RESOURCES)
    replicates(checks, 2)


def replicates(checks: Checks, count: int) -> None:
    streaming = "select count(*) from pg_stat_replication where state = 'streaming'"
    checks.soon(f"the primary has {count} replicas", lambda: ask(streaming) == str(count), 180, evidence(FIRST))
    scored = f"[ $(cibadmin -Q -o nodes | grep -c 'name=.master-db. value=.[0-9]') -gt {count} ]"
    checks.soon("and has given them scores", lambda: succeeds(primary() or FIRST, scored), 60, evidence(FIRST))


def writes() -> list[tuple[int, float, int]]:
    """Number, time and timeline."""
    lines = (line.split() for line in run(CLIENT, "cat acknowledged").splitlines())
    return [(int(number), float(time), int(timeline, 16)) for number, time, timeline in lines]


def change(checks: Checks, node: str, command: str, replicas: int) -> None:
    """No write is lost, and writes fail only across one switchover, in which another node takes over."""
    first = len(writes()) - 1
    does(checks, node, command)
    checks.that("there is a primary when it says so", ask("select pg_is_in_recovery()") == "f", evidence(node)())
    replicates(checks, replicas)
    acknowledged = writes()
    lost = {number for number, _, _ in acknowledged} - set(map(int, ask("select n from t").split()))
    checks.that(f"none of {len(acknowledged)} acknowledged writes is lost", not lost and len(acknowledged) > first + 1, lost)
    gaps = [(round(b[1] - a[1], 1), b[2] - a[2]) for a, b in itertools.pairwise(acknowledged[first:]) if b[0] != a[0] + 1]
    checks.that(f"each pause is one switchover: {[time for time, _ in gaps]} s", all(count == 1 for _, count in gaps), gaps)


def replicas_cannot_start(checks: Checks, nodes: tuple[str, ...]) -> None:
    """A bad edit on the replicas."""
    holder, since = primary(), ask("select pg_postmaster_start_time()")
    others = [node for node in nodes if node != holder]
    for node in others:
        as_postgres(node, f"echo 'shared_preload_libraries=missing' >>{DATA}/postgresql.conf")
    for command in (*["cluster restart"] * len(nodes), f"node remove {holder}"):
        done = tool("run", others[0], "motetctl", *command.split(), check=False, text="", timeout=600)
        untouched = ask("select pg_postmaster_start_time()") == since
        checks.that(f"{command} ends before the primary is touched", done.returncode == 1 and "db" in done.stderr and untouched, done)


def check(checks: Checks, root: Path, packages: Path, before: Path) -> None:
    """`before`: the packages of the release before."""
    address = {node: f"10.77.0.{last}" for node, last in day_two.prepare(root, before).items()}
    run(CLIENT, "systemctl stop --no-block motet")
    set_up(checks, address)
    write(CLIENT, "/root/writer", WRITER)
    run(CLIENT, "systemd-run -q bash /root/writer")
    for node in (*THREE, NEW):
        install(node, packages)
    change(checks, THREE[1], "motetctl cluster restart", 2)
    checks.that("the upgrade is complete", "needed" not in run(FIRST, "motetctl cluster status"))
    make_replica(NEW, ADDRESS, address[NEW])
    change(checks, FIRST, f"motetctl node add {NEW}={address[NEW]}", 3)
    leaving = primary()
    change(checks, NEW, f"motetctl node remove {leaving}", 2)
    change(checks, NEW, "motetctl cluster restart", 2)
    replicas_cannot_start(checks, tuple(node for node in (*THREE, NEW) if node != leaving))
