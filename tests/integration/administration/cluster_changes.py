#!/usr/bin/env python3
# Runs first: it has many steps.
"""A cluster through its life, with one command of motetctl for each task."""

from __future__ import annotations

import os
import re
import sys
import tarfile
from subprocess import CompletedProcess

sys.path[0] += "/.."
from harness import Checks, wait_for
from harness.site import Site

checks = Checks()


def does(site: Site, n: int, *words: str) -> str:
    done = site.ctl(n, *words)
    checks.that(f"on {n}: motetctl {' '.join(words)}", done.returncode == 0, done.stdout + done.stderr)
    return done.stdout


def refuses(site: Site, n: int, reason: str, *words: str) -> CompletedProcess[str]:
    def files() -> list[bytes]:
        return [path.read_bytes() for m in range(1, site.count + 1) for path in (site.file(m), site.key(m)) if path.exists()]

    before, done = files(), site.ctl(n, *words)
    good = done.returncode == 1 and reason in done.stderr and files() == before
    checks.that(f"on {n}: motetctl {' '.join(words)} changes nothing: {reason}", good, done.stdout + done.stderr)
    return done


def health(site: Site, n: int, code: int, words: str = "") -> None:
    """The line, the exit status, the JSON and the metric agree."""

    def seen() -> list[object]:
        metric = re.findall(r"^motet_health (\d)$", site.ctl(n, "metrics").stdout, re.M)
        return [site.ctl(n, "health").returncode, site.report(n, "status")["health"]["code"], *map(int, metric), words in site.troubles(n)]

    name = f"health of {n} is {code} {words}"
    checks.that(name, wait_for(name, lambda: seen() == [code, code, code, True], 30))


def grows(site: Site) -> None:
    three = ("a=10.9.0.1", "b=10.9.0.2", "c=10.9.0.3")
    refuses(site, 1, "cannot be reached", "create", "--start", "--dry-run", *three, "z=10.9.0.9")
    does(site, 1, "create", "--start", *three)
    checks.that("a second create calls nothing new", "(new)" not in does(site, 1, "create", "--start", *three))
    health(site, 3, 0)
    site.edit(2, "nodelist:\n", "# the racks\nnodelist:\n")
    does(site, 2, "apply")
    dry = site.report(2, "node", "add", "--dry-run", "d=10.9.0.4")
    checks.that("a dry run tells change and quorum", "3 of 4" in dry["quorum"][0] and not site.file(4).exists(), dry)
    does(site, 2, "node", "add", "d=10.9.0.4")
    checks.that("four are alike, with the comment", site.alike(1, 2, 3, 4) and "# the racks" in site.file(4).read_text())
    refuses(site, 1, "no node of this cluster", "node", "remove", "typo")


def misses_changes(site: Site) -> None:
    site.off(4)
    site.edit(1, "  version: 2\n", "  version: 2\n  token: 2000\n")
    refuses(site, 1, "not in force", "key", "rotate")
    checks.that("apply names the node that it has missed", "Not reached: d" in does(site, 1, "apply"))
    site.on(4)
    for n in (1, 4):
        health(site, n, 1, "totem.token is")
    refuses(site, 4, "newer file", "apply")
    does(site, 1, "apply")

    site.off(4)
    old = site.key(1).read_bytes()
    does(site, 3, "key", "rotate")
    checks.that("the old key is gone", old not in [path.read_bytes() for path in site.key(2).parent.iterdir()])
    site.on(4)
    health(site, 4, 2, "key")
    health(site, 1, 1, "another key")
    does(site, 1, "apply")
    site.wait_ring(4, 4)
    checks.that("four are alike with a new key", site.alike(1, 2, 3, 4) and site.key(4).read_bytes() != old)

    site.off(4)
    does(site, 1, "node", "add", "e=10.9.0.5")
    site.on(4)
    for n in (1, 4):
        health(site, n, 1 if n == 1 else 2, "nodelist may differ")
    does(site, 1, "node", "remove", "e", "d")
    site.wipe(5)
    site.off(3)
    refuses(site, 1, "would cost quorum", "node", "add", "e=10.9.0.5")
    does(site, 1, "node", "replace", "c", "e=10.9.0.5")
    checks.that("a new name has a new id", site.ring(1) == [1, 2, 6] and site.alike(1, 2, 5), site.ring(1))


def takes_back(site: Site) -> None:
    """What a node has of its own stays, and what cannot work is refused or taken back."""
    own = "metrics:\n  listen: 127.0.0.1:19664\n"
    site.file(2).write_text(site.file(2).read_text() + own)
    site.edit(1, "  token: 2000\n", "  token: 2100\n")
    checks.that("a node's own settings are named", "b keeps its own metrics.listen" in does(site, 1, "apply"))
    does(site, 1, "key", "rotate")
    checks.that("and stay", own in site.file(2).read_text() and "token: 2100" in site.file(2).read_text(), site.file(2).read_text())
    does(site, 1, "apply", "--overwrite")
    site.edit(1, "10.9.0.2", "10.9.0.22")
    refuses(site, 1, "does not have the address", "apply")
    health(site, 1, 1, "motetctl apply")
    site.edit(1, "10.9.0.22", "10.9.0.2")
    site.edit(1, 'cluster_name: "motet"', 'cluster_name: "other"')
    refuses(site, 1, "would not work with the other nodes", "apply")
    site.edit(1, 'cluster_name: "other"', 'cluster_name: "motet"')


def way_back(site: Site) -> None:
    """From udps to both transports, which lasts, and on to knet. No command needs --stop-members."""

    def all_speak(what: str) -> None:
        told = [site.report(n, "status")["membership"]["transport"] for n in (1, 2, 3)]
        checks.that(f"all speak {what}", site.alike(1, 2, 3) and told == [what] * 3, told)

    site.edit(1, "transport: udps", "transport: knet\n  transport_next: udps")
    site.edit(1, "5415", "5405")
    does(site, 1, "apply", "--restart")
    all_speak("knet and udps")
    site.edit(1, "totem:\n", "totem:\n  token_warning: 60\n")
    does(site, 1, "apply", "--restart")
    all_speak("knet and udps")
    site.edit(1, "  transport_next: udps\n", "")
    does(site, 1, "apply", "--restart")
    all_speak("knet")


def restarts(site: Site) -> None:
    """From knet to udps in one command, back in two, and the whole cluster down and up."""
    site.wipe()
    does(site, 1, "create", "--start", "--transport", "knet", "a=10.9.0.1", "b=10.9.0.2", "c=10.9.0.3")
    site.edit(2, "transport: knet", "transport: udps")
    does(site, 2, "apply", "--restart")
    transports = [site.report(n, "status")["membership"]["transport"] for n in (1, 2, 3)]
    checks.that("all speak udps", site.alike(1, 2, 3) and all(one.startswith("udps") for one in transports), transports)
    way_back(site)
    for word, state in (("stop", "stopped"), ("start", "good"), ("restart", "good")):
        does(site, 3, "cluster", word)
        rows = site.report(1, "cluster", "status")["nodes"]
        checks.that(f"all are {state}", [row["health"] for row in rows] == [state] * 3, rows)
    for n in (1, 2, 3):
        site.edit(n, 'cluster_name: "motet"', 'cluster_name: "other"')
    refusal = site.run(1, "corosync-cfgtool", "-R")
    checks.that("a reload to another name advises apply --restart", "run motetctl apply --restart" in refusal.stderr, refusal)
    does(site, 1, "apply", "--restart", "--stop-members")
    names = [site.report(n, "status")["membership"]["cluster"] for n in (1, 2, 3)]
    checks.that("which works", names == ["other"] * 3 and site.ring(1) == [1, 2, 3], names)


def two_syntaxes(site: Site) -> None:
    """Corosync's syntax implies allow_unencrypted, which must not stay in any file after the move to udps."""
    for cipher, digest in (("aes256", "sha256"), ("none", "none")):
        site.wipe()
        for n in (1, 2):
            nodes = "".join(f"node {{\nnodeid: {i}\nring0_addr: 10.9.0.{i}\n}}\n" for i in (1, 2))
            crypto = f"crypto_cipher: {cipher}\ncrypto_hash: {digest}\nkey: {'s' * 256}\n"
            site.file(n).write_text(f"totem {{\nversion: 2\ncluster_name: old\ntransport: knet\n{crypto}}}\nnodelist {{\n{nodes}}}\n")
        site.file(1).write_text(does(site, 1, "config", "convert", str(site.file(1))))
        for n in (1, 2):
            site.on(n)
        site.wait_ring(1, 2)
        site.edit(1, "transport: knet", "transport: udps")
        said = does(site, 1, "apply", "--restart")
        files = site.file(1).read_text() + site.file(2).read_text()
        good = files.count("transport: udps") == 2 and "allow_unencrypted" not in files and "keeps its own" not in said
        checks.that(f"from cipher {cipher} to udps, no file allows clear text", good and site.ring(2) == [1, 2], said + files)


def unused_key(site: Site) -> None:
    """Clear text by a silent file. A key that appears there would be used from the next start on."""
    site.wipe()
    nodes = "".join(f"node {{\nnodeid: {i}\nring0_addr: 10.9.0.{i}\n}}\n" for i in (1, 2))
    key = site.key_of_each()
    for n in (1, 2):
        site.file(n).write_text(f"totem {{\nversion: 2\ncluster_name: old\nkeyfile: {key}\n}}\nnodelist {{\n{nodes}}}\n")
        site.on(n)
    site.wait_ring(1, 2)
    site.key(2).write_bytes(os.urandom(256))
    refuses(site, 1, "crypto_cipher: none", "cluster", "restart")
    site.edit(1, "version: 2", "version: 2\ntoken: 2000")
    refuses(site, 1, "crypto_cipher: none", "apply", "--force")
    site.edit(1, "token: 2000", "crypto_cipher: none")
    does(site, 1, "apply", "--overwrite")
    does(site, 1, "cluster", "restart")


def shrinks(site: Site) -> None:
    (site.dir / "5" / "off").touch()
    steps = refuses(site, 1, "cannot be reached", "key", "rotate").stdout
    checks.that("without ssh the steps are printed", "10.9.0.5" in steps and "systemctl reload motet" in steps, steps)
    checks.that("with the key among the changes", "the key: a new one" in steps, steps)
    site.on(5, start=False)
    does(site, 5, "node", "remove", "e")
    checks.that("a pair has two_node", site.alike(1, 2) and "two_node: 1" in site.file(1).read_text() and not site.file(5).exists())
    checks.that("a second removal says so", "e was removed before" in does(site, 1, "node", "remove", "--dry-run", "e"))
    checks.steady("quorum was never lost", site.losses(1) + site.losses(2) == [], site.losses(1) + site.losses(2))

    site.off(2)
    site.edit(1, "  two_node: 1\n", "")
    refuses(site, 1, "would cost quorum", "apply")
    site.edit(1, '    name: "a"\n', '    name: "a"\n    quorum_votes: 2\n')
    said = site.run(1, "corosync-cfgtool", "-R")
    checks.that("a reload tells what and whom not", "two_node: 1 (gone)" in said.stderr and "node 2 b is not" in said.stderr, said)
    site.on(2)
    site.wait_ring(2, 2)
    health(site, 2, 1, "quorum.two_node is 1 here")
    health(site, 1, 1, "quorum.two_node is 0 here")
    site.edit(1, "    quorum_votes: 2\n", "")
    does(site, 1, "apply", "--force")
    health(site, 2, 1, "without a tie breaker")


def tells(site: Site) -> None:
    site.run(2, "systemctl", "stop")
    checks.that("a node that is down is critical", site.ctl(2, "health").returncode == 2)
    why = site.ctl(2, "why", "--verbose").stdout
    checks.that("why works while Motet is down", "node 4 was away for" in why and "does not run here" in why, why)
    with site.file(1).open("a") as file:
        file.write("# key: an old secret\n")
    does(site, 1, "report", str(site.dir / "report.tgz"))
    with tarfile.open(site.dir / "report.tgz") as archive:
        parts = {member.name: part.read() for member in archive if (part := archive.extractfile(member))}
    wanted = {"node1-a/flight-recorder": b"ring", "node1-a/status": b"Health", "node2-b/events": b"stop", "node2-b/configuration": b"totem"}
    checks.that("the report has both nodes", all(text in parts[f"motet-report/{name}"] for name, text in wanted.items()), list(parts))
    key = site.key(1).read_bytes()
    checks.that("and no key", not any(secret in b"".join(parts.values()) for secret in (key, key.hex().encode(), b"old secret")))


def migrated(site: Site) -> None:
    """Corosync's syntax, no version, and a key that is not where a new cluster has it."""
    site.wipe()
    for n in (1, 2):
        nodes = "".join(f"\tnode {{\n\t\tnodeid: {i}\n\t\tring0_addr: 10.9.0.{i}\n\t}}\n" for i in (1, 2))
        totem = f"totem {{\n\tversion: 2\n\tcluster_name: old\n\ttransport: udps\n\tkey: {'s' * 128}\n}}\n"
        site.file(n).write_text(f"# ours\n{totem}nodelist {{\n{nodes}}}\nquorum {{\n\tprovider: corosync_votequorum\n\ttwo_node: 1\n}}\n")
        site.on(n)
    site.wait_ring(1, 2)
    before = site.report(2, "status")["supervisor"]["key_fingerprint"]
    does(site, 1, "key", "rotate")
    checks.that("the key in force is another", site.report(2, "status")["supervisor"]["key_fingerprint"] not in (before, ""))
    does(site, 2, "node", "add", "c=10.9.0.3")
    text = site.file(3).read_text()
    checks.that("three have no two_node", text.startswith("# ours\ntotem {") and "two_node" not in text and site.ring(3) == [1, 2, 3], text)


def tolerated(site: Site) -> None:
    """As other tools leave a cluster: two_node beside three nodes, and a long key."""
    site.wipe()
    nodes = "".join(f"node {{\nnodeid: {n}\nring0_addr: 10.9.0.{n}\n}}\n" for n in (1, 2, 3))
    totem = f"totem {{\nversion: 2\ntransport: udps\nkeyfile: {site.key_of_each()}\n}}\n"
    for n in (1, 2, 3):
        site.key(n).write_text("k" * 5000)
        site.key(n).chmod(0o400)
        site.file(n).write_text(f"{totem}nodelist {{\n{nodes}}}\nquorum {{\nprovider: corosync_votequorum\ntwo_node: 1\n}}\n")
        site.on(n)
    site.wait_ring(1, 3)
    does(site, 1, "cluster", "stop", "--stop-members")
    does(site, 1, "cluster", "start")
    health(site, 2, 1, "two_node is ignored")
    site.edit(1, "version: 2", "version: 2\ntoken: 4000")
    refuses(site, 1, "is for exactly two nodes", "apply")
    site.edit(1, "two_node: 1\n", "")
    checks.that("a long key is not taken for a new one", "the key" not in does(site, 1, "apply"))
    health(site, 2, 0)


with Site(5) as machines:
    for part in (grows, misses_changes, takes_back, shrinks, tells, migrated, restarts, two_syntaxes, unused_key, tolerated):
        part(machines)
checks.end()
