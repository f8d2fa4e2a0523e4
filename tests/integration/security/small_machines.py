#!/usr/bin/env python3
"""The witness, the check of a file and the engine start where little can be enforced, and say so."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, binary, need_namespaces, wait_for

# Ubuntu lets an ordinary user make a user namespace, and denies all capabilities there. A filter of mount() and of the drop from the
# bounding set stands in for that.
AS_ON_UBUNTU = """
import ctypes, os, struct, sys
seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(seccomp.seccomp_init(0x7FFF0000))
for call, only in ((b"mount", b""), (b"prctl", struct.pack("IiQQ", 0, 4, 24, 0))):
    seccomp.seccomp_rule_add_array(rules, 0x50001, seccomp.seccomp_syscall_resolve_name(call), int(bool(only)), only or None)
os.setgroups([]), os.setgid(65534), os.setuid(65534)
assert seccomp.seccomp_load(rules) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""
FILE = "totem {\nversion: 2\ncluster_name: a\n}\nnodelist {\nnode {\nnodeid: 1\nring0_addr: 127.0.0.1\n}\n}\n"
PLACES = {
    "as root without capabilities": (["setpriv", "--bounding-set=-all", "--inh-caps=-all"], "own namespaces"),
    "with one user": (["unshare", "--user", "--map-root-user"], "own user"),
    "under Ubuntu's restriction": ([sys.executable, "-c", AS_ON_UBUNTU], "own namespaces"),
}
need_namespaces()
checks = Checks()


def launch(cluster, name, command, until):
    log = Path(cluster.file(name + ".log"))
    with log.open("w") as file:
        process = subprocess.Popen(command, stdout=file, stderr=file, env={**os.environ, **cluster.node(1).env()})
    cluster.clients.append(process)
    wait_for(f"{name} to start", lambda: until in log.read_text() or process.poll() is not None, 60, log.read_text)
    return process, log


def says_once(log, missing):
    lines = [line for line in log.splitlines() if "not enforced" in line]
    return len(lines) == 1 and missing in lines[0]


with Cluster(1, start=False) as cluster:
    os.chmod(cluster.dir, 0o755)
    witness, reader = (shutil.copy(binary(name), cluster.dir) for name in ("motet-witness", "motet-config"))
    plain = cluster.write("plain.conf", FILE)
    os.chmod(plain, 0o644)
    for place, (front, missing) in PLACES.items():
        folder = cluster.file(place)
        os.mkdir(folder)
        os.chmod(folder, 0o777)
        serve = [*front, witness, "--directory", folder]
        subprocess.run([*serve, "--add", "-"], input="a " + "1" * 64, text=True, check=True, timeout=30, stdout=subprocess.DEVNULL)
        serve += ["--address", "127.0.0.1", "--port", str(cluster.network.port)]
        process, log = launch(cluster, "witness", serve, "clusters served")
        checks.that(f"the witness serves {place}", process.poll() is None and says_once(log.read_text(), missing), log.read_text())
        process.terminate()
        process.wait(30)
        check = subprocess.run([*front, reader, "--check", "--node", "1", "--config", plain], capture_output=True, text=True, timeout=60)
        checks.that("and a file is checked", check.returncode == 0 and (missing == "own user" or says_once(check.stderr, missing)), check)

for ids, missing in ((1, "own user"), (1000, "the free id"), (0, "no CAP_SYS_PTRACE")):
    with Cluster(1, start=False) as cluster:
        node = cluster.node(1)
        gate = cluster.file("mapped")
        script = f'echo waits; until [ -e {gate} ]; do sleep 0.1; done; exec sh -c \'ip link set lo up; exec "$@"\' sh "$@"'
        front = ["unshare", "--user", "--net", "--mount", "sh", "-c", script, "sh"]
        if not ids:
            front = ["setpriv", "--bounding-set=-sys_ptrace", "--inh-caps=-all"]
        process, log = launch(cluster, "engine", [*front, *node.command("--foreground")], "waits" if ids else "not enforced")
        for name, text in (("uid_map", f"0 0 {ids}"), ("gid_map", f"0 0 {ids}")) if ids else ():
            Path(f"/proc/{process.pid}/{name}").write_text(text)
        Path(gate).touch()
        wait_for("the node", lambda: node.ctl("health").returncode == 0 or process.poll() is not None, 60, log.read_text)
        place = f"with {ids} ids" if ids else "without CAP_SYS_PTRACE"
        checks.that(f"the engine runs {place}", process.poll() is None and says_once(log.read_text(), missing), log.read_text())
        process.terminate()
        checks.that("and stops", process.wait(60) == 0, log.read_text())
checks.end()
