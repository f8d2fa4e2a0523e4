"""Emulated machines, their power switch, and what their consoles show: acknowledged writes, mounts and recovered journals."""

import concurrent.futures
import os
import re
import shutil
import subprocess
import threading
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
SWITCH_SECONDS = 2
RECORD = r"(alpha|beta|gamma) +(fcntl|flock) \d{10}\.\d{5}"


class Wrong(Exception):
    """Ends a case."""


class Rack:
    interrupted = False

    def __init__(self, name, home, nodes):
        self.nodes, self.folder = nodes, home / name
        # The machines' time limits protect each other only if all clocks run at one pace.
        self.environment = dict(os.environ, VMS=name, VMS_DIR=str(home), CLOCK="host", TIMEOUT="1800")
        self.threads, self.ending = [], threading.Event()
        self.acknowledged, self.mounted = [], set()  # (time, node, kind of lock, record); nodes that have ext4 mounted
        self.switched, self.faults, self.spared = [], [], ()

    def vms(self, *words, text="", check=True):
        if self.interrupted and words[0] != "down":
            raise KeyboardInterrupt
        done = subprocess.run([HERE / "vms", *map(str, words)], env=self.environment, input=text, errors="replace", timeout=2400,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        if check and done.returncode != 0:
            raise Wrong(f"{' '.join(map(str, words))[:300]}: status {done.returncode}: {done.stdout[-1500:]}")
        return done

    def run(self, node, command, text=""):
        return self.vms("run", node, "sh", "-ec", command, text=text).stdout.strip()

    def succeeds(self, node, command):
        return self.vms("run", node, "sh", "-ec", command, check=False).returncode == 0

    def on_all(self, command, nodes=None):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            return list(pool.map(lambda node: self.run(node, command), nodes or self.nodes))

    def write(self, path, text, mode=644):
        for node in self.nodes:
            self.run(node, f"install -D -m {mode} /dev/null {path}; cat >{path}", text)

    def pid(self, node):
        return int((self.folder / node / "pid").read_text())

    def is_on(self, node):
        try:
            return b"qemu" in Path(f"/proc/{self.pid(node)}/cmdline").read_bytes()
        except OSError:
            return False

    def running(self):
        return [node for node in self.nodes if self.is_on(node)]

    def judge(self):
        """What must hold at every moment."""
        if self.interrupted:
            raise KeyboardInterrupt
        off = [node for node in self.spared if not self.is_on(node) or node in self.switched]
        if off or self.faults or not self.running():
            raise Wrong("; ".join(self.faults + [f"the healthy {node} is fenced" for node in off]) or "all nodes are off")

    def wait(self, what, condition, seconds=600, pause=0.5):
        end = time.monotonic() + seconds
        while self.judge() or not condition():
            if time.monotonic() > end:
                raise Wrong(f"waited {seconds} s for {what}")
            time.sleep(pause)

    def until(self, node, command, seconds=600):
        try:
            self.wait(f"`{command}` on {node}", lambda: self.succeeds(node, command), seconds, pause=5)
        except Wrong as wrong:
            # The consoles do not show why a command fails, and the machines are about to go.
            again = self.vms("run", node, "sh", "-ec", command, check=False)
            raise Wrong(f"{wrong}; the command now has status {again.returncode}: {again.stdout.strip()[-1500:]}") from None

    def stay(self, seconds):
        end = time.monotonic() + seconds
        self.wait("the time to pass", lambda: time.monotonic() > end, seconds + 10)

    def hear(self, node, line):
        if found := re.search(f"acknowledged ({RECORD})", line):
            self.acknowledged.append((time.monotonic(), node, found[3], found[1]))
        elif found := re.search(r"power switch: off (alpha|beta|gamma)", line):
            self.switched.append(found[1])
            self.threads.append(threading.Timer(SWITCH_SECONDS, self.guarded, (self.switch_off, node, found[1])))
            self.threads[-1].start()
        elif re.search(r"EXT4-fs \((vdb|drbd0)\): mounted", line):
            self.faults += [f"{node} mounts what {other} has mounted" for other in self.mounted - {node} if self.is_on(other)]
            self.mounted.add(node)
        elif re.search(r"EXT4-fs \((vdb|drbd0)\): unmounting", line):
            self.mounted.discard(node)
        elif re.search(r"gfs2: .*Replaying journal", line) and len(self.running()) == len(self.nodes):
            self.faults.append(f"{node} replays a journal while all nodes run")
        elif re.search(r"EXT4-fs error|gfs2: .*(fatal|withdraw)|Split-Brain detected", line):
            self.faults.append(f"{node}: {line.strip()}")

    def guarded(self, action, *arguments):
        """For threads. Without the one that reads the consoles, no fault would be seen."""
        try:
            action(*arguments)
        except Exception as error:
            self.faults.append(f"the test's thread {action.__name__} broke off: {error!r}")

    def switch_off(self, asker, victim):
        """Also if the asker is off by now."""
        self.vms("off", victim, check=False)
        self.succeeds(asker, f"touch /run/off.{victim}")

    def watch(self):
        def follow():
            read = dict.fromkeys(self.nodes, 0)
            while not self.ending.wait(0.1):
                for node in self.nodes:
                    with open(self.folder / node / "console", "rb") as console:
                        console.seek(read[node])
                        lines = console.read().split(b"\n")[:-1]
                    for line in lines:
                        read[node] += len(line) + 1
                        self.hear(node, line.decode(errors="replace"))

        self.switched, self.faults, self.spared = [], [], self.nodes
        self.ending.clear()
        self.threads = [threading.Thread(target=self.guarded, args=(follow,), daemon=True)]
        self.threads[0].start()

    def boot(self, system):
        self.down()
        self.vms("up", *self.nodes, "--from", system)
        self.watch()

    def save(self, folder):
        shutil.rmtree(folder, ignore_errors=True)
        before = "".join(f"{entry[3]}\n" for entry in self.acknowledged)
        self.vms("save", folder)
        (folder / "acknowledged").write_text(before)
        (folder / "mounted").write_text(" ".join(self.mounted))

    def load(self, folder):
        self.down()
        self.vms("load", folder)
        self.acknowledged = [(0, "", "", record) for record in (folder / "acknowledged").read_text().splitlines()]
        self.mounted = set((folder / "mounted").read_text().split())
        self.watch()

    def keep_consoles(self, folder):
        folder.mkdir(parents=True, exist_ok=True)
        for console in self.folder.glob("*/console"):
            shutil.copy(console, folder / console.parent.name)

    def down(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()
        self.vms("down", "--all", check=False)
