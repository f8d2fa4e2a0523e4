#!/usr/bin/env python3
"""A three-node cluster on this machine replicates a key-value store across the crash of a node and a partition.

  demo.py [--build-dir DIR] [--updates N] [--keep]

Starts three Motet nodes on 127.0.0.1-3 and a kvstore on each; all three write at once. In mid-stream node 2 is killed with
SIGKILL, daemon and application, then started again: it rejoins and catches up. Then node 3 is cut off: it refuses writes
while the others go on, until the network is mended. Exit status 0 only if the three stores end with the same hash and every update
was applied exactly once. Needs no privileges.
"""
import argparse
import os
import queue
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.append(os.path.dirname(HERE))  # where a clone has playground.py; an installation has it beside this file
sys.dont_write_bytecode = True
from playground import NODES, Playground, kill_tree

LIMIT_S = 120
RATE = 800           # updates per second of each writer


def kvstore_program(build, folder):
    """A build tree has it. An installation has its source, which is compiled here."""
    built = os.path.join(build, "etc/examples/kvstore/kvstore")
    if os.access(built, os.X_OK):
        return os.path.abspath(built)
    program = os.path.join(folder, "kvstore")
    command = 'cc "$1" -o "$2" $(pkg-config --cflags --libs motet-rsm) -Wl,-rpath,"$(pkg-config --variable=libdir motet-rsm)"'
    if subprocess.run(["sh", "-c", command, "sh", os.path.join(HERE, "kvstore.c"), program]).returncode != 0:
        raise RuntimeError("kvstore.c cannot be compiled; that needs a C compiler, pkg-config and the package libmotet-dev")
    return program


class Demo:
    def __init__(self, args, folder):
        self.kvstore = kvstore_program(args.build_dir, folder)
        self.nodes = Playground(folder, args.build_dir)
        self.args, self.start, self.lines = args, time.monotonic(), queue.Queue()
        self.daemons, self.switch, self.stores = self.nodes.daemons, self.nodes.switch, {}
        self.applied, self.written, self.done, self.views, self.voters = {}, {}, {}, {}, {}
        self.ended = []

    def say(self, text):
        counts = "".join(f"{'down' if node in self.ended else self.applied.get(node, 0):>8}" for node in NODES)
        print(f"{time.monotonic() - self.start:4.1f} s{counts}   {text}", flush=True)

    def start_node(self, node):
        self.nodes.start(node)
        env = dict(os.environ, MOTET_RUNTIME_DIR=self.nodes.runtime_dir(node))
        store = subprocess.Popen([self.kvstore, "--node", str(node), "--updates", str(self.args.updates), "--rate", str(RATE)],
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=env, start_new_session=True)
        self.stores[node] = store
        threading.Thread(target=self.read, args=(node, store), daemon=True).start()

    def read(self, node, process):
        for line in process.stdout:
            self.lines.put((node, line.strip()))
        self.lines.put((node, None))

    def kill_node(self, node):
        return kill_tree(self.daemons[node]) + kill_tree(self.stores[node])

    def handle(self, node, line):
        if line is None:
            return
        if m := re.match(r"applied (\d+) written (\d+)", line):
            self.applied[node], self.written[node] = int(m[1]), int(m[2])
        elif m := re.match(r"done (\w+) applied (\d+)", line):
            self.done[node], self.applied[node] = (m[1], int(m[2])), int(m[2])
        elif line.startswith("view"):
            self.views[node] = line.split()[1].rstrip(",")
            self.voters[node] = int(line.split()[-2])
        else:
            self.say(f"node {node}: {line}")

    def wait_until(self, what, condition):
        """Handles lines until the condition holds."""
        while not condition():
            if time.monotonic() - self.start > LIMIT_S:
                raise TimeoutError(f"{what}: not within {LIMIT_S} s of the start")
            for node, process in [*self.daemons.items(), *self.stores.items()]:
                if process.poll() is not None and node not in self.ended:
                    raise RuntimeError(f"{os.path.basename(process.args[0])} of node {node} has exited with status {process.returncode}")
            try:
                self.handle(*self.lines.get(timeout=0.1))
            except queue.Empty:
                pass

    def goes_on_without(self, node):
        """Until the others have applied more than was under way."""
        under_way = sum(self.written.values()) + 2 * RATE
        others = [n for n in NODES if n != node]
        self.wait_until(f"writes without node {node}", lambda: all(self.applied[n] > under_way or self.all_written(others) for n in others))

    def all_written(self, nodes):
        return all(self.written[n] == self.args.updates and self.views[n] == "primary" for n in nodes)

    def run(self):
        total = len(NODES) * self.args.updates
        print(f"Three nodes on 127.0.0.1-3 each write {self.args.updates} updates to one replicated store.\n"
              "The columns show how many updates each node has applied.\n\n"
              "  time  node 1  node 2  node 3", flush=True)
        for node in NODES:
            self.start_node(node)
        self.wait_until("first view of three", lambda: all(self.views.get(n) == "primary" for n in NODES))
        self.say("The nodes have met, and begin to write.")
        self.wait_until("the first updates", lambda: max(self.applied.values(), default=0) > total // 8)
        written = self.written.get(2, 0)
        self.ended.append(2)
        killed = self.kill_node(2)
        self.say(f"CRASH: all {killed} processes of node 2 are killed.")
        self.goes_on_without(2)
        self.say("Nodes 1 and 3 are a majority, and go on.")
        self.applied.pop(2, None)
        self.views.pop(2)
        self.start_node(2)
        self.ended.remove(2)
        self.say("Node 2 starts again, with an empty store.")
        self.wait_until("node 2 with the state and its vote", lambda: self.voters.get(2) == 3 and self.views.get(2) == "primary" and self.written.get(2, 0) >= min(written + 500, self.args.updates))
        self.say("Node 2 has caught up, and writes again.")
        self.switch.cut = {3}
        self.say("PARTITION: node 3 is cut off.")
        self.wait_until("node 3 in a minority", lambda: self.views[3] == "minority")
        self.say("Node 3 is a minority, and refuses writes.")
        self.goes_on_without(3)
        self.say("Nodes 1 and 2 have gone on without it.")
        self.switch.cut = set()
        self.say("The network is repaired.")
        self.wait_until("all updates on all nodes", lambda: len(self.done) == len(NODES))
        self.say("All nodes have all updates.")
        hashes = {h for h, _ in self.done.values()}
        counts = {n for _, n in self.done.values()}
        clean = self.stop()
        if len(hashes) != 1 or counts != {total} or not clean:
            raise RuntimeError("the stores differ" if len(hashes) != 1 else "updates are missing or a daemon did not stop cleanly")
        print(f"\nThe three stores are equal. Each has the hash {hashes.pop()}.")

    def stop(self):
        """Ends everything; True if all ended in order."""
        clean = True
        for process in self.stores.values():
            process.send_signal(signal.SIGTERM)
        for process in self.stores.values():
            try:
                clean &= process.wait(timeout=8) in (0, -signal.SIGKILL)
            except subprocess.TimeoutExpired:
                clean = False
                kill_tree(process)
        return self.nodes.stop() and clean


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build-dir", default=".", help="if it has no build, the installed Motet is used")
    parser.add_argument("--updates", type=int, default=6000, help="of each writer")
    parser.add_argument("--keep", action="store_true", help="keep logs and state")
    args, folder = parser.parse_args(), tempfile.mkdtemp(prefix="motet-demo-")
    demo, status = None, 1
    try:
        demo = Demo(args, folder)
        demo.run()
        status = 0
    except (TimeoutError, RuntimeError) as e:
        print(f"demo: {e}", file=sys.stderr)
        for node in demo.daemons if demo else ():
            print(demo.nodes.last_lines(node), file=sys.stderr)
    finally:
        if demo:
            demo.stop()
        if args.keep:
            print(f"The logs are in {folder}.")
        else:
            shutil.rmtree(folder, ignore_errors=True)
    sys.exit(status)


if __name__ == "__main__":
    main()
