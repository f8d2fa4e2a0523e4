#!/usr/bin/env python3
"""A report from a node with a secret in every foreign value, command and message holds none of them, and has the keys' names."""

import os
import re
import signal
import sys
import tarfile
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, Cluster, wait_for

EXTRA = """# x-old: plum-comment
x-db-password: plum-file
quorum:
  provider: corosync_votequorum
  x-site: plum-section
  device:
    model: net
    votes: 0
    heuristics:
      exec_db: /bin/true plum-command
logging:
  to_stderr: yes
  to_logfile: yes
  logfile: LOG
"""
KEYS = ("shop.password", "totem.password", "runtime.shop", "resources.process.shop.password")
SEND = """import ctypes as c, struct
cpg, h, text = c.CDLL("libcpg.so.4"), c.c_uint64(), c.create_string_buffer(b"plum-message")
assert cpg.cpg_initialize(c.byref(h), None) == 1 and cpg.cpg_join(h, struct.pack("I128s", 1, b"g")) == 1
assert cpg.cpg_mcast_joined(h, 2, struct.pack("PN", c.addressof(text), 12), 1) == 1 and cpg.cpg_dispatch(h, 1) == 1
"""
STORE = """import ctypes as c, signal
sam, instance = c.CDLL("libsam.so.4"), c.c_uint()
assert sam.sam_initialize(0, 2) == 1 and sam.sam_register(c.byref(instance)) == 1 and sam.sam_data_store(b"plum-data", 9) == 1
print("stored", flush=True)
signal.alarm(120), signal.pause()
"""

checks = Checks()
with Cluster(1, start=False, extra=EXTRA) as cluster:
    node, file, log = cluster.node(1), Path(cluster.config), Path(cluster.file("log"))
    file.write_text(file.read_text().replace("LOG", str(log)))
    log.write_text('motet: reload: x-gone: plum-stored (gone)\nmotet-confdb: asks for cmap_set "totem.old = plum-audit"\n')
    node.start().wait_members(1)
    node.run("corosync-cmapctl", "-s", "shop.pin", "u32", 73519468).check_returncode()
    cluster.must(1, sys.executable, "-c", SEND)
    application = node.client(sys.executable, "-c", STORE, "plum-argument", start_new_session=True)
    try:
        assert application.stdout is not None and application.stdout.readline() == "stored\n"
        file.write_text(file.read_text().replace("plum-", "plum-second-").replace("token: 1000", "token: 1100"))
        node.run("corosync-cfgtool", "-R").check_returncode()
        wait_for("the reload in the log", lambda: "x-db-password" in log.read_text(), 30)
        changes = [one["changes"] for one in node.events(kind="audit", action="change")]
        wanted = ["quorum.device.heuristics.exec_db has changed", "quorum.x-site has changed", "totem.token: 1000 -> 1100"]
        checks.that("one entry of the audit log names the changes", changes == [[*wanted, "x-db-password has changed"]], changes)
        checks.that("and its text does so too", "changed by a reload: quorum.device" in node.ctl("events").stdout)
        for key in KEYS:
            node.run("corosync-cmapctl", "-s", key, "str", f"plum-{key}").check_returncode()
        done = node.ctl("report", cluster.file("report.tar.gz"), timeout=120)
    finally:
        os.killpg(application.pid, signal.SIGKILL)
    with tarfile.open(cluster.file("report.tar.gz")) as archive:
        parts = {Path(one.name).name: part.read().decode(errors="replace") for one in archive if (part := archive.extractfile(one))}
    found = {name: secrets for name, text in parts.items() if (secrets := re.findall(r"plum[\w.-]*|73519468", text))}
    checks.that("the report holds none of the secrets", not found, (found, done))
    names = (*KEYS, "shop.pin", "x-db-password", "exec_db")
    checks.that("but the keys' names", all(f"{name}=(left out)" in parts["cmap"] for name in names), parts["cmap"])
    checks.that("also in the file and the log", all("x-db-password" in parts[name] for name in ("configuration", "logfile")))
    checks.that("and Motet's own values", "totem.token=1100" in parts["cmap"] and "token: 1100" in parts["configuration"])
checks.end()
