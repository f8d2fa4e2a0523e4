#!/usr/bin/env python3
"""Others can write the directories for state and logs, which are links themselves. No link in them leads Motet to another file."""

import os
import sys
import tarfile
from pathlib import Path

sys.path[0] += "/.."
from harness import Checks, wait_for
from harness.site import Site

SECRET = "only for root\n"
checks = Checks()


def open_directory(path: Path) -> Path:
    """Makes it a link to a directory that everybody can write."""
    real = path.with_name(path.name + "-real")
    if path.exists():
        path.rename(real)
    real.mkdir(exist_ok=True)
    real.chmod(0o777)
    path.symlink_to(real)
    return path


def logs_to(site: Site, path: Path) -> None:
    text = site.file(1).read_text().split("logging:")[0]
    site.file(1).write_text(f"{text}logging:\n  to_stderr: yes\n  to_logfile: yes\n  logfile: {path}\n")
    site.on(1)
    site.wait_ring(1, 1)


def log_in_report(site: Site) -> bytes:
    archive = site.dir / "report.tar.gz"
    archive.unlink(missing_ok=True)
    site.ctl(1, "report", archive).check_returncode()
    with tarfile.open(archive) as parts:
        files = [parts.extractfile(part) for part in parts if part.name.endswith("/logfile")]
        return b"".join(file.read() for file in files if file)


def state(site: Site, private: Path) -> None:
    folder = open_directory(site.dir / "1/state")
    site.ctl(1, "create", "--start", "a=10.9.0.1").check_returncode()
    (folder / "change.unfinished").symlink_to(private)
    done = site.ctl(1, "key", "rotate")
    checks.that("a change goes on beside a link in the place of its mark", done.returncode == 0, done)
    checks.that("and leaves the link's target alone", private.read_text() == SECRET)
    site.run(1, "systemctl", "stop")
    (folder / "events.log").unlink()
    (folder / "events.log").symlink_to(private)
    done = site.ctl(1, "events")
    checks.that("events are not read through a link", done.returncode != 0 and "events.log: a link" in done.stderr, done)
    (folder / "events.log").unlink()


def logs(site: Site, private: Path) -> None:
    folder, own = open_directory(site.dir / "logs"), site.dir / "own"
    own.mkdir(0o755)
    (own / "motet.log").symlink_to(folder / "motet.log")
    logs_to(site, own / "motet.log")
    checks.that("a link that nobody else could place is followed", wait_for("the log", lambda: b"is ready" in log_in_report(site), 30))
    (folder / "motet.log").unlink()
    (folder / "motet.log").symlink_to(private)
    for path in (folder / "motet.log", own / "motet.log"):
        logs_to(site, path)
        warning = f"{path} is not opened"
        checks.that(warning, wait_for("the warning", lambda: warning in site.log(1), 30))
        checks.that("its target is neither written nor reported", private.read_text() == SECRET and not log_in_report(site))


os.umask(0o022)
with Site(1) as machine:
    (machine.dir / "private").write_text(SECRET)
    for part in (state, logs):
        part(machine, machine.dir / "private")
checks.end()
