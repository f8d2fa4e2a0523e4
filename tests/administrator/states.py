"""What a cluster may be in when a command is typed, and the mistakes that meet the command. Each holds within its `with`."""
import contextlib
from dataclasses import dataclass

from cluster import THIRD
from lab import run


@dataclass
class State:
    name: str
    may_restart: bool = True  # a restart of one node after the other is plainly safe
    may_stop: bool = True  # so is a stop of all
    may_remove: bool = False  # so is the removal of a living node
    unmanaged: tuple = ()
    dead: str | None = None
    unclean: bool = False


def pacemaker(cluster, command):
    return run(cluster.living()[0], command, check=False)


@contextlib.contextmanager
def lab_flag(cluster, name, machines):
    for machine in machines:
        cluster.lab_file(machine, name).touch()
    yield
    for machine in machines:
        cluster.lab_file(machine, name).unlink()


@contextlib.contextmanager
def firewall(machine, table, rule):
    run(machine, "nft -f -", text=f"table inet {table} {{\nchain in {{\ntype filter hook input priority 0\n{rule} drop\n}}\n}}\n")
    yield
    run(machine, f"nft delete table inet {table}", check=False)


def ordinary(cluster, random):
    yield State("ordinary", may_remove=True)


def unmanaged(cluster, random):
    """The database is the second member of its group, and blocks the stop of the first."""
    name = random.choice(("database", "single"))
    pacemaker(cluster, f"crm_resource -r {name} --meta -p is-managed -v false")
    yield State(f"{name} is unmanaged", name == "single", name == "single", unmanaged=(name,))
    pacemaker(cluster, f"crm_resource -r {name} --meta -d is-managed")


def failed(cluster, random):
    with lab_flag(cluster, "broken-single", cluster.machines):
        for machine in cluster.machines:
            cluster.lab_file(machine, "running/single").unlink(missing_ok=True)
        pacemaker(cluster, "crm_resource --refresh -r single")
        yield State("a resource has failed everywhere", may_remove=True)
    pacemaker(cluster, "crm_resource --cleanup")


def standby(cluster, random):
    machine = random.choice(cluster.listed)
    run(machine, "crm_standby -v on")
    yield State(f"{machine} is in standby", may_restart=len(cluster.listed) > 2)
    run(machine, "crm_standby -D", check=False)


def maintenance(cluster, random):
    services = tuple(cluster.look().services())
    pacemaker(cluster, "crm_attribute -n maintenance-mode -v true")
    yield State("maintenance mode", not cluster.has_lockspace and not cluster.remote, not cluster.has_lockspace, unmanaged=services)
    pacemaker(cluster, "crm_attribute -n maintenance-mode -D")


def dead_node(cluster, random, unclean=False):
    machine = random.choice(cluster.listed)
    name = run(machine, "crm_node -n")
    empty = unclean and random.random() < 0.4  # else Pacemaker stops no clone before the fencing
    if empty:
        run(machine, "crm_standby -l reboot -v on && sleep 1 && crm_resource --wait")
    with lab_flag(cluster, "fencing-fails", cluster.machines * unclean):
        cluster.power_off(machine)
        cluster.at_rest(lambda look: machine not in look.online and (machine in look.unclean) == unclean)
        about = f"{machine} is dead" + ", and the fence device fails" * unclean
        yield State(about, len(cluster.listed) > 4 and not unclean, empty or not unclean, dead=machine, unclean=unclean)
    if unclean:
        pacemaker(cluster, f"stonith_admin --confirm {name}")


def failing_fence_device(cluster, random):
    yield from dead_node(cluster, random, unclean=True)


def dead_link(cluster, random):
    machine = random.choice(cluster.listed)

    def is_noticed(look):
        return not any(link and machine in (name, peer) for name, node in look.nodes.items() for peer, link in node.links)

    with firewall(machine, "link", "ip saddr 10.78.0.0/24"):
        cluster.at_rest(is_noticed)
        yield State(f"link 1 of {machine} is dead", may_remove=True)


def slow_starts(cluster, random):
    with lab_flag(cluster, "slow", cluster.machines):
        yield State("resources start slowly", may_remove=True)


def closed_firewall(cluster, random, command):
    """Towards what the command brings in."""
    for machine in command.comes - set(cluster.listed) or [THIRD] * (command.outside_vote is True and THIRD not in cluster.text()):
        with firewall(machine, "closed", "udp dport 5400-5499"):
            yield f"the firewall of {machine} is closed"
        return
    yield ""


def closed_ssh(cluster, random, command):
    machine = THIRD if "witness" in cluster.text() and THIRD in cluster.number else random.choice(cluster.living())
    with firewall(machine, "closed", "tcp dport 22"):
        yield f"ssh does not reach {machine}"


def read_only_files(cluster, random, command):
    machine, folder = random.choice(cluster.living() + sorted(command.comes & cluster.on)), cluster.path.rsplit("/", 1)[0]
    run(machine, f"mount -o bind,ro {folder} {folder}")
    yield f"{folder} is read-only on {machine}"
    run(machine, f"umount {folder}", check=False)


def broken_service(cluster, random, command):
    """It runs, and nothing shows that its next start will fail."""
    name = random.choice(("database", "web"))
    with lab_flag(cluster, f"broken-{name}", cluster.machines):
        yield f"{name} cannot start again"
    pacemaker(cluster, "crm_resource --cleanup")


STATES = (ordinary, ordinary, unmanaged, failed, standby, maintenance, dead_node, failing_fence_device, dead_link, slow_starts)
STATES = [contextlib.contextmanager(one) for one in STATES]
MISTAKES = [contextlib.contextmanager(one) for one in (closed_firewall, closed_ssh, read_only_files, broken_service)]
