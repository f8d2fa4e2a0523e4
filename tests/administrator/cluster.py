"""A drawn cluster on machines: how it is set up, typed at, powered, and looked at."""
import re
import shlex
import subprocess
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from xml.etree import ElementTree

import files
from image import PASSWORD
from judge import ONLY_ONCE, Course, Look, Node
from lab import numbers, root_of, run, tool

SHAPES = {"witness": 2, "device": 2, "two_node": 2, "three": 3, "five": 5}
THIRD = "third"  # has the witness and the device's server
COMMAND_LIMIT, REST_LIMIT = 420, 60  # seconds
LOGINS = {
    "root": "",
    "sudo": "rm .ssh/authorized_keys; echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin",
    "password": "rm .ssh/authorized_keys; echo 'admin ALL=(ALL) ALL' >/etc/sudoers.d/admin",
    "no ssh": "systemctl disable -q --now ssh",
}


def machine_of(name):
    """A renamed node keeps its host name at the beginning."""
    return name.split("-")[0]


def contents(path):
    try:
        return path.read_bytes()
    except OSError:
        return b""


class Cluster:
    def __init__(self, random):
        self.shape = random.choice([*SHAPES, "witness", "three"])
        self.yaml = random.random() < 0.5
        self.transport = random.choice(("knet", "udps"))
        self.login = random.choice([*LOGINS, "root", "sudo"])
        self.has_lockspace, self.has_remote = random.random() < 0.35, random.random() < 0.35
        self.machines = [f"n{number}" for number in range(1, SHAPES[self.shape] + 2)]
        self.listed = self.machines[:-1]
        self.remote = self.machines[-1] if self.has_remote else None
        self.first_role, self.has_comments = random.choice((None, "read", "read")), random.random() < 0.6
        self.unfenced = self.machines[-1] if not self.remote and random.random() < 0.25 else None  # no fence device knows it
        self.path = "/etc/motet/motet.yaml" if self.yaml else "/etc/corosync/corosync.conf"
        self.key_path = self.path.rsplit("/", 1)[0] + "/authkey"
        self.last_look = None
        self.on, self.course, self.ended = set(), Course(), threading.Event()

    def __str__(self):
        more = ["a lockspace"] * self.has_lockspace + ["a remote node"] * self.has_remote + ["a user"] * bool(self.first_role)
        more += ["comments in the CIB"] * self.has_comments + [f"no fence device for {self.unfenced}"] * bool(self.unfenced)
        return ", ".join([self.shape, self.path.rsplit("/", 1)[1], self.transport, self.login, *more])

    def each(self, machines, command):
        with ThreadPoolExecutor() as pool:
            return list(pool.map(lambda machine: run(machine, command, check=False), machines))

    def set_up(self, image, random):
        """Up to the first start, with root's ssh."""
        everything = self.machines + [THIRD] * (len(self.listed) == 2)
        tool("up", *everything, "--from", image)
        self.on, self.number = set(self.machines), numbers(tuple(everything))
        text, key = files.first_file(self), random.randbytes(256)
        for machine in self.machines:
            run(machine, f"ip address add 10.78.0.{self.number[machine]}/24 dev eth0")
            # System users get their numbers in the order of installation.
            uid, gid = random.randrange(801, 804), random.randrange(801, 804)
            run(machine, f"groupadd -g {gid} watcher && useradd -r -u {uid} -g watcher watcher")
        for machine in self.listed:
            self.disk(machine, "/etc/motet/motet.yaml").unlink(missing_ok=True)
            self.disk(machine, self.path).write_text(text)
            self.disk(machine, self.key_path).write_bytes(key)
            self.disk(machine, self.key_path).chmod(0o400)
            run(machine, "install -o hacluster -g haclient -m 600 /dev/stdin /var/lib/pacemaker/cib/cib.xml", text=files.first_cib(self))
        self.each(self.listed, "systemctl enable -q corosync pacemaker" + " corosync-qdevice" * (self.shape == "device"))
        if self.shape == "device":
            run(THIRD, "systemctl start corosync-qnetd")
        if self.remote:
            run(self.remote, "systemd-run -q -u remote pacemaker-remoted")
        threading.Thread(target=self.watch, daemon=True).start()
        run("n1", "motetctl cluster start" + f" && motetctl witness add {THIRD}" * (self.shape == "witness"))
        self.each(everything, LOGINS[self.login])

    def disk(self, machine, path):
        return root_of(machine) / path.lstrip("/")

    def lab_file(self, machine, name):
        return self.disk(machine, "/var/lib/lab") / name

    def living(self):
        return [machine for machine in self.listed if machine in self.on]

    def text(self):
        return next(filter(None, (contents(self.disk(machine, self.path)) for machine in self.living()))).decode()

    def unable_to_start(self):
        """The services that are broken, and do not run."""
        flags = {path.name.removeprefix("broken-") for path in self.lab_file(self.living()[0], "").glob("broken-*")}
        return frozenset(flags) - self.services()

    def services(self):
        return frozenset(service for machine in self.on for service in self.services_on(machine))

    def power_off(self, machine):
        self.on = self.on - {machine}
        tool("off", machine)
        for left in [*self.lab_file(machine, "running").iterdir(), *self.lab_file(machine, "fence").iterdir()]:
            left.unlink()
        self.lab_file(machine, "quorum").write_text("no")

    def power_on(self, machine):
        tool("up", machine)
        self.on = self.on | {machine}

    def type(self, machine, line, sudo=False):
        """As the site's administrator. The status is None if it does not end."""
        words = ["bash", "-c", line]
        if self.login in ("sudo", "password"):
            words = ["runuser", "-u", "admin", "--", "env", "-C", "/home/admin", *["sudo"] * sudo, *words]
        try:
            typist = self.login == "password"
            done = tool("run", machine, *["lab-typist"] * typist, *words, check=False, text=PASSWORD * typist, timeout=COMMAND_LIMIT)
        except subprocess.TimeoutExpired:
            return None, ""
        return done.returncode, done.stdout or done.stderr

    def by_hand(self, origin, line):
        """One of the steps for a site without ssh. Returns what went wrong."""
        command, _, remark = line.partition("     # on ")
        if command.startswith("scp"):
            source, target = shlex.split(command)[-2:]
            address, path = target.removeprefix("root@").split(":")
            if (machine := self.machine_at(address)) in self.on:
                subprocess.run(["cp", "-p", self.disk(origin, source), self.disk(machine, path)], check=True, timeout=10)
        elif (machine := machine_of(re.split("[,;]", remark)[0]) or origin) in self.on:
            if "repeat it while crm_node --list" in remark:
                command = f"for _ in $(seq 300); do {command}; sleep 0.2; crm_node --list | grep -qw {command.split()[-1]} || break; done"
            done = tool("run", machine, "bash", "-c", command, check=False, text="")
            if "motet-witness --add" in remark:
                self.give_witness(done.stdout)
            elif "until" in remark:
                self.at_rest()
            elif done.returncode != 0:
                return [f"the step '{line}' fails: {done.stderr.strip()}"]
        return []

    def give_witness(self, line):
        run(THIRD, "motet-witness --add - && systemctl restart motet-witness", text=line)

    def machine_at(self, address):
        return next((name for name, number in self.number.items() if number == int(address.split(".")[-1])), address)

    def services_on(self, machine):
        return frozenset(path.name for path in self.lab_file(machine, "running").iterdir())

    def watch(self):
        """Throughout, and from outside. It is the power switch, too."""
        ran, had_quorum = Counter(), False
        while not self.ended.wait(0.1):
            runs = Counter(service for machine in self.on for service in self.services_on(machine))
            self.course.paused |= set(ran) - set(runs)
            # The machines are read one after the other, so a single sight of two may be a move.
            self.course.ran_twice |= {service for service in ONLY_ONCE if min(ran[service], runs[service]) > 1}
            quorum = any(contents(self.lab_file(machine, "quorum")) == b"yes" for machine in self.on)
            self.course.lost_quorum |= had_quorum and not quorum
            ran, had_quorum = runs, quorum
            for machine in self.on:
                if (abandoned := self.lab_file(machine, "abandoned")).exists():
                    self.course.abandoned.add(machine)
                    abandoned.unlink()
                for request in self.lab_file(machine, "fence").iterdir():
                    if (target := machine_of(request.name)) in self.on:
                        self.course.fenced.add(target)
                        self.power_off(target)
                    request.unlink(missing_ok=True)

    def node_in(self, machine, said):
        pids, quorum, links, watched = (said + "@@" * 3).split("@@")[:4]
        engine, pacemaker = map(int, pids.split() or (0, 0))
        rows = re.findall(r"^ +(\d+) +(\d+ )?.*?(10\.\d+\.0\.\d+)", quorum, re.M)  # only votequorum has votes
        ring = {node: self.machine_at(address) for node, _, address in rows}
        up = [(node, int(part[0])) for part in links.split("LINK ID ")[1:] for node in re.findall(r"nodeid: +(\d+):\s+connected", part)]
        wanted = self.disk(machine, "/etc/systemd/system/multi-user.target.wants")
        return Node(
            engine=engine,
            pacemaker=pacemaker,
            at_boot=frozenset(unit for unit in ("corosync", "pacemaker") if (wanted / f"{unit}.service").is_symlink()),
            file=contents(self.disk(machine, self.path)).decode(),
            key=contents(self.disk(machine, self.key_path)),
            marked=self.disk(machine, "/var/lib/motet/change.unfinished").exists(),
            quorate=bool(re.search(r"Quorate: +Yes", quorum)),
            ring=frozenset(ring.values()),
            links=frozenset((ring[node], link) for node, link in up if node in ring),
            outside_vote=sum(map(int, re.findall(r"Total votes: +(\d+)", quorum))) > sum(int(votes or 0) for _, votes, _ in rows),
            services=self.services_on(machine),
            admits_watcher="totem.cluster_name (str)" in watched,
        )

    def look(self):
        machines = sorted(self.on)
        nodes = {machine: self.node_in(machine, said) for machine, said in zip(machines, self.each(machines, "lab-look"))}
        asked = sorted((name for name in machines if nodes[name].pacemaker), key=lambda name: not nodes[name].quorate)
        if not asked:
            return Look(nodes)
        status, _, state = run(asked[0], "lab-look pacemaker", check=False).partition("@@")
        known = ElementTree.fromstring(status).findall("nodes/node") if "</pacemaker-result>" in status else []

        def those(flag):
            return frozenset(machine_of(node.get("name")) for node in known if node.get(flag) == "true")

        return Look(nodes, those("online") - those("pending"), those("unclean"), "S_IDLE" in state)

    def at_rest(self, wanted=lambda look: True, limit=REST_LIMIT):
        """The first look that is as wanted, with an idle Pacemaker, and like the one before; or the last within the limit."""
        end, last = time.monotonic() + limit, self.last_look
        while True:
            look = self.last_look = self.look()
            joined = all(name in look.online for name in look.members() if look.nodes[name].pacemaker)
            good = look.at_rest and joined and wanted(look)
            if (good and look == last) or time.monotonic() > end:
                return look
            last = look
            time.sleep(0.7 if good else 1.5)

    def is_well(self, look, all_links=True):
        count = len(self.listed)
        clones = ["web", "store"] + ["locking"] * self.has_lockspace
        expected = {service: 1 for service in ONLY_ONCE if service != "distant" or self.remote} | dict.fromkeys(clones, count)
        links = (count - 1) * (2 if "ring1_addr" in self.text() else 1)
        voter = count == 2 and bool(re.search(rf"host: \W?{THIRD}", self.text()))
        return (
            look.at_rest
            and not look.unclean
            and look.members() == set(self.listed) <= look.online
            and look.services() == Counter(expected)
            and all(look.nodes[name].admits_watcher == ("uid: watcher" in self.text()) for name in self.listed)
            and all(len(look.nodes[name].links) >= links * all_links and look.nodes[name].outside_vote >= voter for name in self.listed)
        )
