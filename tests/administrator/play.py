"""One seed: a cluster, its states, commands and mistakes, and a restart of each node. It ends at the first wrong verdict."""
import contextlib
import dataclasses
import difflib
import json
import re
import time
from random import Random

import commands
import judge
import states
from cluster import Cluster, machine_of
from judge import Command, Course
from lab import run

STATES_PER_SEED, COMMANDS_PER_STATE, KEYS_PER_SEED = 3, 3, 6
ADVICE_MAX = 3  # commands in a row
RECOVERY_LIMIT = 20  # seconds in which a link or a vote may come back after a command
# With these keys changed, a restart may cost quorum because the file says so, also with Corosync. Without the last one, the device
# gives its vote to a preferred node that has just started and is still alone.
COSTLY_AT_RESTART = ("provider", "votes", "keep_active_partition_tie_breaker")


class Wrong(Exception):
    pass


class Play:
    def __init__(self, seed):
        self.seed, self.random, self.began = seed, Random(seed), time.monotonic()
        self.cluster = Cluster(self.random)
        self.state = states.State("ordinary")
        self.results, self.keys = [], []  # of the drawn commands
        self.services_at_end = frozenset()  # of the last command, without any wait

    def say(self, text):
        print(f"{time.monotonic() - self.began:4.0f} {text}", flush=True)

    def require(self, faults, what):
        if faults:
            raise Wrong(f"{what} ({self.state.name}): {'; '.join(faults)}")

    def require_well(self, what, all_links=True):
        look = self.cluster.at_rest(lambda look: self.cluster.is_well(look, all_links), 120)
        if not self.cluster.is_well(look, all_links):
            self.say({name: dataclasses.replace(node, file="", key=b"") for name, node in look.nodes.items()})
            seen = f"members {sorted(look.members())}, online {sorted(look.online)}, at rest {look.at_rest}, {dict(look.services())}"
            self.require([f"the cluster is not well: {seen}"], what)

    def check_health(self, look):
        for machine in sorted(look.members() & look.online)[:1]:
            troubles = json.loads(run(machine, "motetctl --json health", check=False))["health"]["troubles"]
            named = [trouble for trouble in troubles if "Pacemaker" in trouble]
            self.require(named if self.cluster.is_well(look) else [], "Health warns without a cause")
            if look.unclean and not named:
                self.say(f"WRONG: Health does not name the unclean node ({self.state.name})")

    def motetctl(self, origin, words, interrupt_after=0, by_hand=True):
        """Its status and its result. Where it prints steps for a site without ssh, they are the command."""
        sudo = self.random.random() < 0.5
        interrupt = f"timeout --foreground -s INT {interrupt_after} " * bool(interrupt_after)
        self.say(f"{origin}# {interrupt}motetctl {words}" + " (by sudo)" * (sudo and self.cluster.login in ("sudo", "password")))
        status, output = self.cluster.type(origin, f"{interrupt}motetctl --json {words}", sudo)
        said = json.loads(output) if output.startswith("{") else {"output": output}
        self.say(f"  {status} { {name: value for name, value in said.items() if value and name not in ('schema', 'command')} }")
        if interrupt_after and "result" not in said:
            return 1, {"result": "unfinished", "interrupted": True, "error": "SIGINT", "advice": [f"motetctl {words}"]}
        if said.get("steps") and self.cluster.login == "no ssh" and by_hand:
            for line in said["steps"]:
                self.require(self.cluster.by_hand(origin, line), words)
            return self.motetctl(origin, words) if "this command again" in said["steps"][-1] else (0, {"result": "done"})
        return status, said

    def follow(self, origin, said):
        """The first advice, after what the error asks a person to do."""
        if carried := re.search(r"carry (/\S+)", said["error"]):
            self.cluster.give_witness(run(origin, f"cat {carried[1]}"))
        if confirm := re.search(r"until ([\w-]+) is fenced; see motetctl explain node-unclean", said["error"]):
            states.pacemaker(self.cluster, f"stonith_admin --confirm {confirm[1]}")
        self.cluster.at_rest(limit=RECOVERY_LIMIT)
        line, _, machine = said["advice"][0].partition("     # on ")
        return self.motetctl(machine_of(machine) or origin, line.removeprefix("motetctl "))

    def judged(self, command, mistake=None, interrupt_after=0, origin=None):
        """Types it, and follows its advice to the end. Returns its first result, and whether it was done in the end."""
        cluster = self.cluster
        before = cluster.at_rest()
        self.check_health(before)
        origin = origin or self.random.choice(sorted(before.members() - command.leaves) or cluster.living())
        if command.text:
            cluster.disk(origin, commands.GIVEN).write_text(command.text)
            self.say([line for line in difflib.ndiff(cluster.text().splitlines(), command.text.splitlines()) if line[0] in "+-"])
        cluster.course = Course()

        def look_back(status, said, what):
            def faults(look):
                return judge.wrong_in(command, status, said, before, cluster.course, look, self.state.unmanaged)

            after = cluster.at_rest(lambda look: not faults(look), RECOVERY_LIMIT)
            self.require(faults(after), f"{command.words}{what} says {said.get('result')}")

        with mistake(cluster, self.random, command) if mistake else contextlib.nullcontext("") as about:
            if about:
                self.say(f"mistake: {about}")
            command.hindered = bool(about or interrupt_after) or self.state.name != "ordinary"
            if about or interrupt_after:
                command.safe = command.needed = False
            # Steps by hand end with no verdict, so there is nothing to judge after those for a doubtful file.
            status, said = self.motetctl(origin, command.words, interrupt_after, command.safe or not command.text)
            self.services_at_end = cluster.services()
            look_back(status, said, f", while {about}," * bool(about))
        first = said["result"]
        if first == "unfinished" and not command.broken:
            for _ in range(ADVICE_MAX):
                if said.get("result") == "unfinished" or "another change is under way" in str(said.get("error")):
                    status, said = self.follow(origin, {**said, "advice": said["advice"] or [command.words]})
            # Only a command that was interrupted before it had decided may turn out to be refused.
            command.safe = not interrupt_after or said.get("result") == "unfinished"
            look_back(status, said, ", by its advice,")
        if said["result"] == "done":
            cluster.listed = sorted(set(cluster.listed) - command.leaves | command.comes)
        return first, said["result"] == "done"

    def drawn(self, command):
        luck = self.random.random() if self.cluster.login != "no ssh" else 1
        mistake = self.random.choice(states.MISTAKES) if luck < 0.25 else None
        interrupt_after = round(self.random.uniform(0.5, 12 if command.restarts else 4), 1) if 0.25 <= luck < 0.37 else 0
        with self.deleted_file(command) if 0.37 <= luck < 0.5 else contextlib.nullcontext():
            first, done = self.judged(command, mistake, interrupt_after)
        self.results.append(first)
        return done

    @contextlib.contextmanager
    def deleted_file(self, command):
        """A running node has lost its file. Afterwards apply is typed there, and then on another node, which has to bring it back."""
        cluster = self.cluster
        machine = self.random.choice(cluster.living())
        path = cluster.disk(machine, cluster.path)
        if len(cluster.living()) < 2:
            yield
            return
        self.say(f"mistake: the file of {machine} is deleted")
        text = path.read_bytes()
        path.unlink()
        cluster.last_look = None
        health = run(machine, "motetctl --json health", check=False)
        self.require([f"it does not miss the file: {health}"] * (f"{cluster.path} is missing" not in health), "Health")
        command.safe = command.needed = False
        yield
        members = cluster.look().members()
        if path.exists() or machine not in cluster.listed:
            return
        if machine not in members or len(members) < 2:
            path.write_bytes(text)
            return
        for origin in (machine, min(members - {machine})):
            restoring = Command("apply", safe=origin != machine, expects=(re.compile("cluster_name"),))
            self.results.append(self.judged(restoring, origin=origin)[0])

    def start(self, ran):
        """After a stop of all nodes, during which a service may have broken. `ran`: the services before that stop."""
        cluster = self.cluster
        # Without ssh the command cannot tell a stopped node from a dead one, which Pacemaker would fence.
        judges = cluster.login != "no ssh"
        command = Command("cluster start", safe=judges, comes=frozenset(cluster.listed))
        breaks = judges and self.random.random() < 0.5
        with contextlib.contextmanager(states.broken_service)(cluster, self.random, command) if breaks else contextlib.nullcontext():
            if judges and (broken := cluster.unable_to_start()):
                self.say(f"mistake: {sorted(broken)} cannot start")
                command.broken, command.safe = broken, False
            first, done = self.judged(command)
            self.results.append(first)
            # An agent may allow its promotion at any later time.
            late = [f"{service} does not run yet" for service in ran - self.services_at_end if not service.endswith("-primary")]
            self.require(late if done and judges else [], "cluster start says done")
        for unit in ("motet", "pacemaker") if first == "refused" and not judges else ():
            for machine in cluster.listed:
                run(machine, f"systemctl start {unit}" + " corosync-qdevice" * ("ffsplit" in cluster.text()))

    def bring_back(self, machine, stopped):
        """A dead machine is switched on, and gets what the manual prescribes for what it has missed."""
        cluster, source = self.cluster, self.cluster.living()[0]
        if machine in cluster.listed and cluster.login == "no ssh":
            for path in (cluster.path, cluster.key_path):
                cluster.disk(machine, path).write_bytes(cluster.disk(source, path).read_bytes())
        if stopped:  # with a device's vote, its Pacemaker would rightly fence the nodes that do not run
            cluster.disk(machine, "/etc/systemd/system/multi-user.target.wants/pacemaker.service").unlink()
        cluster.power_on(machine)
        if stopped:
            run(machine, "systemctl enable -q pacemaker")
        if machine not in cluster.listed:
            run(machine, "motetctl node reset")
        elif cluster.login != "no ssh":
            status, said = self.motetctl(source, "apply")
            # Nodes may differ in this key, so a missed change of it looks like a setting of the node's own.
            if any(line.endswith("keeps its own ipc.connections_max") for line in said.get("changes", ())):
                status, said = self.motetctl(source, "apply --overwrite")
            self.require([str(said.get("error"))] * (status != 0), "apply for a node that is back")

    def in_state(self, state):
        cluster, stopped = self.cluster, False
        with state(cluster, self.random) as self.state:
            self.say(f"state: {self.state.name}")
            cluster.last_look = None
            for turn in range(COMMANDS_PER_STATE):
                command, listed = commands.draw(cluster, self.state, self.random, turn == 0), cluster.listed
                ran = cluster.services()
                stopped = self.drawn(command) and command.stops_all
                if stopped and not self.state.dead:
                    self.start(ran)
                elif stopped or (cluster.listed != listed and not self.state.may_remove):
                    break  # what the state calls safe held for the nodes that it began with
        if self.state.dead:
            self.bring_back(self.state.dead, stopped)
            if stopped:
                self.start(ran)
        self.require_well("after the repair")

    def try_keys(self, pattern):
        """Seeds that follow each other go through the whole schema. Applying the old file is a repair."""
        cluster, self.state = self.cluster, states.State("ordinary")
        schema = commands.schema_of(cluster.listed[0])
        paths = Random(0).sample(sorted(schema), len(schema))
        own = [paths[(self.seed * KEYS_PER_SEED + turn) % len(paths)] for turn in range(KEYS_PER_SEED)]
        for path in [path for path in paths if re.search(pattern, path)] if pattern else own:
            old = cluster.text()
            command = commands.any_key(cluster, path, schema[path], self.random)
            self.keys.append(path)
            first, done = self.judged(command)
            self.results.append(first)
            restarting = f"apply {commands.GIVEN} --overwrite --restart"
            if path.endswith("provider") and not done:
                restarting += " --stop-members"
                done = self.judged(Command(restarting, text=command.text, restarts=True))[1]
            if done and path.endswith(COSTLY_AT_RESTART):
                self.judged(Command(restarting, safe=True, text=old, restarts=True))
            self.require_well(f"after a change of {path}")

    def restart(self, machine, what):
        self.say(f"{machine}# systemctl restart motet")
        self.cluster.course = Course()
        run(machine, "timeout 200 systemctl restart motet", check=False)
        self.require_well(what, all_links=machine == self.cluster.listed[-1])  # a link's new port needs the restart of both ends
        asked = Command("", restarts=True)
        self.require(judge.accidents(asked, self.cluster.course) + judge.interruptions(asked, self.cluster.course), what)

    def run(self, image, keys):
        """With `keys`, a pattern, it only applies those."""
        self.say(f"seed {self.seed}: {self.cluster}")
        self.cluster.set_up(image, self.random)
        self.require_well("at the start")
        for state in self.random.sample(states.STATES, 0 if keys else STATES_PER_SEED):
            self.in_state(state)
        self.try_keys(keys)
        for machine in self.cluster.listed:
            self.restart(machine, f"the last restart of {machine}")
