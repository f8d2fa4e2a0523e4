#!/usr/bin/env python3
"""Three Motet nodes over Soft-RoCE in a virtual machine: forming, load, loss, partition, kill, port, device, missing links.

check_rdma.py [--multicast auto|no] [--crypto aes256|none] [--steady SECONDS]   needs x86-64, root and what tests/kernels/vms needs

With MOTET_OTHER_BUILD, node 2 runs the release that is built there.
"""
import argparse
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "integration"))
from harness import Checks
from harness.rdma import Machine
from harness.traffic import ACCEPTED, DELIVERED, final_order_faults, missed, read_log

TIME_LIMIT = 900     # seconds in the machine: it is emulated


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--multicast", choices=("auto", "no"), default="auto")
    parser.add_argument("--crypto", choices=("aes256", "none"), default="aes256")
    parser.add_argument("--steady", type=int, default=10, help="seconds of load before anything happens")
    parser.add_argument("--keep", help="directory for the logs")
    options = parser.parse_args()
    checks = Checks()
    with Machine(options.keep) as machine:
        status, output = machine.run(("./guest.sh", options.crypto, options.multicast, str(options.steady)), TIME_LIMIT + options.steady)
        print(output, end="")
        failed = [line for line in output.splitlines() if line.startswith("not ok - ")]
        checks.that("every check in the machine holds", "ok - " in output and not failed, failed)
        checks.that("the machine ran to its end", status == 0, f"status {status}")
        passages = [("steady", (1, 2, 3)), ("lossy", (1, 2, 3))] + ([("rotated", (1, 2, 3))] if options.crypto != "none" else [])
        for name, members in (*passages, ("cut", (1, 3)), ("killed", (1, 3)), ("carrier", (1, 2))):
            compare(checks, name, {n: os.path.join(machine.out, f"{name}-{n}.log") for n in members})
        if checks.bad:
            for i in (1, 2, 3):
                path = os.path.join(machine.out, f"motet{i}.log")
                if os.path.exists(path):
                    print(f"--- node {i}\n" + "".join(open(path, errors="replace").readlines()[-40:]))
    checks.end()


def compare(checks, name, paths):
    logs = {n: read_log(p) for n, p in paths.items() if os.path.exists(p)}
    if not checks.that(f"{name}: the clients wrote their logs", len(logs) == len(paths) and all(logs.values()), list(logs)):
        return
    faults = final_order_faults({f"node {n}": r for n, r in logs.items()})
    checks.that(f"{name}: every member delivers in one order", not faults, faults)
    member = {n: next((r[1:3] for r in records if r[0] == ACCEPTED), (n, 0)) for n, records in logs.items()}
    for n, records in logs.items():
        accepted = [r for r in records if r[0] == ACCEPTED]
        delivered = {r[1:] for r in records if r[0] == DELIVERED}
        lost = [r for r in accepted if r[1:] not in delivered]
        checks.that(f"{name}: node {n} is delivered its own {len(accepted)} messages", accepted and not lost, lost[:5])
        for node in sorted(set(logs) - {n}):
            missing = missed(records, member[n], logs[node], member[node])
            checks.that(f"{name}: node {n} misses nothing of node {node}", not missing, missing[:5])


if __name__ == "__main__":
    main()
