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
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

NODES = (1, 2, 3)
LIMIT_S = 120
RATE = 800           # updates per second of each writer


def free_port():
    """A UDP port that is free on all addresses of the nodes and of the switch."""
    for port in range(25405, 26405, 10):
        try:
            for node in NODES:
                for network in (0, 1):
                    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
                        s.bind((f"127.0.{network}.{node}", port))
            return port
        except OSError:
            continue
    sys.exit("demo: no free UDP port between 25405 and 26405 on 127.0.0.1-3")


def tree(pid):
    """pid and all its descendants, children last."""
    pids = [pid]
    try:
        for task in os.listdir(f"/proc/{pid}/task"):
            with open(f"/proc/{pid}/task/{task}/children") as f:
                for child in f.read().split():
                    pids += tree(int(child))
    except OSError:
        pass
    return pids


def find(build, *names):
    for name in names:
        path = os.path.join(build, name)
        if os.access(path, os.X_OK):
            return os.path.abspath(path)
    sys.exit(f"demo: {names[0]} is not built; run `make` first")


class Switch:
    """Passes the nodes' datagrams on, so that one can be cut off without privileges. To the others node N is 127.0.1.N."""

    def __init__(self, port):
        self.port, self.cut = port, set()
        self.sockets = {node: socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for node in NODES}
        for node, s in self.sockets.items():
            s.bind((f"127.0.1.{node}", port))
            s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        threading.Thread(target=self.run, daemon=True).start()

    def run(self):
        targets = {s: node for node, s in self.sockets.items()}
        while True:
            for s in select.select(targets, [], [])[0]:
                data, (address, _) = s.recvfrom(65536)
                source = int(address.split(".")[3])
                if source in NODES and not self.cut & {source, targets[s]}:
                    self.sockets[source].sendto(data, (f"127.0.0.{targets[s]}", self.port))


class Demo:
    def __init__(self, args):
        self.args, self.start, self.lines = args, time.monotonic(), queue.Queue()
        self.dir = tempfile.mkdtemp(prefix="motet-demo-")
        self.port = free_port()
        self.motet = find(args.build_dir, "motet")
        self.kvstore = find(args.build_dir, "etc/examples/kvstore/kvstore", "kvstore")
        self.daemons, self.stores = {}, {}
        self.applied, self.written, self.done, self.views, self.voters = {}, {}, {}, {}, {}
        self.ended = []
        self.switch = Switch(self.port)
        self.write_config()

    def say(self, text):
        counts = "".join(f"{'down' if node in self.ended else self.applied.get(node, 0):>8}" for node in NODES)
        print(f"{time.monotonic() - self.start:4.1f} s{counts}   {text}", flush=True)

    def write_config(self):
        with open(os.open(os.path.join(self.dir, "authkey"), os.O_WRONLY | os.O_CREAT, 0o400), "wb") as f:
            f.write(os.urandom(256))
        for own in NODES:
            with open(os.path.join(self.dir, f"node{own}.yaml"), "w") as f:
                f.write("totem:\n  version: 2\n  cluster_name: demo\n  transport: udps\n  token: 1000\n  token_coefficient: 0\n"
                        f"  interface:\n    - linknumber: 0\n      mcastport: {self.port}\nnodelist:\n")
                for node in NODES:
                    f.write(f"  - nodeid: {node}\n    name: node{node}\n    ring0_addr: 127.0.{int(node != own)}.{node}\n")

    def start_node(self, node):
        run, state = os.path.join(self.dir, f"run{node}"), os.path.join(self.dir, f"state{node}")
        os.makedirs(state, exist_ok=True)
        with open(os.path.join(self.dir, f"node{node}.log"), "a") as log:
            self.daemons[node] = subprocess.Popen(
                [self.motet, "--foreground", "--config", os.path.join(self.dir, f"node{node}.yaml"), "--runtime-dir", run, "--state-dir", state,
                 "--node", str(node)], stdout=log, stderr=log, stdin=subprocess.DEVNULL, start_new_session=True)
        env = dict(os.environ, MOTET_RUNTIME_DIR=run)
        store = subprocess.Popen([self.kvstore, "--node", str(node), "--updates", str(self.args.updates), "--rate", str(RATE)],
                                 stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env=env, start_new_session=True)
        self.stores[node] = store
        threading.Thread(target=self.read, args=(node, store), daemon=True).start()

    def read(self, node, process):
        for line in process.stdout:
            self.lines.put((node, line.strip()))
        self.lines.put((node, None))

    def kill_node(self, node):
        victims = tree(self.daemons[node].pid) + tree(self.stores[node].pid)
        for pid in victims:
            try:
                os.kill(pid, signal.SIGKILL)
            except ProcessLookupError:
                pass
        self.daemons[node].wait()
        self.stores[node].wait()
        return len(victims)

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
        for process in list(self.stores.values()) + list(self.daemons.values()):
            if process.poll() is None:
                process.send_signal(signal.SIGTERM)
        for process in list(self.stores.values()) + list(self.daemons.values()):
            try:
                clean &= process.wait(timeout=8) in (0, -signal.SIGKILL)
            except subprocess.TimeoutExpired:
                clean = False
                for pid in tree(process.pid):
                    try:
                        os.kill(pid, signal.SIGKILL)
                    except ProcessLookupError:
                        pass
                process.wait()
        return clean


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--build-dir", default=".")
    parser.add_argument("--updates", type=int, default=6000, help="of each writer")
    parser.add_argument("--keep", action="store_true", help="keep logs and state")
    demo = Demo(parser.parse_args())
    status = 1
    try:
        demo.run()
        status = 0
    except (TimeoutError, RuntimeError) as e:
        print(f"demo: {e}", file=sys.stderr)
        for node in NODES:
            path = os.path.join(demo.dir, f"node{node}.log")
            if os.path.exists(path):
                print(f"--- last lines of {path}", file=sys.stderr)
                print("".join(open(path, errors="replace").readlines()[-12:]), file=sys.stderr)
    finally:
        demo.stop()
        if demo.args.keep:
            print(f"The logs are in {demo.dir}.")
        else:
            shutil.rmtree(demo.dir, ignore_errors=True)
    sys.exit(status)


if __name__ == "__main__":
    main()
