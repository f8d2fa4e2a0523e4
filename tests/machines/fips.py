"""Two machines of Debian 13 on which only OpenSSL's FIPS provider computes: a ring and a new key over each transport, and a witness."""
from pathlib import Path

from lab import Checks, evidence, install, numbers, ring_of, run, succeeds, tool

NODES = FIRST, SECOND = "f", "g"
OPENSSL_CONF = """openssl_conf = start
config_diagnostics = 1
.include /etc/ssl/strict.cnf
[start]
providers = providers
alg_section = algorithms
[providers]
fips = fips_sect
base = base
[base]
activate = 1
[algorithms]
default_properties = fips=yes
"""
TOTEM = {"udps": "", "knet": "  crypto_model: openssl\n"}


def configuration(transport: str, number: dict[str, int]) -> str:
    nodes = "".join(f"  - nodeid: {n}\n    name: {name}\n    ring0_addr: 10.77.0.{n}\n" for name, n in number.items())
    quorum = f"quorum:\n  provider: corosync_votequorum\n  witness:\n    id: fips\n    host: 10.77.0.{number[FIRST]}\n"
    return f"totem:\n  version: 2\n  cluster_name: fips\n  transport: {transport}\n{TOTEM[transport]}{quorum}nodelist:\n{nodes}"


def new_key() -> None:
    run(FIRST, "rm -f /etc/motet/authkey && corosync-keygen -k /etc/motet/authkey")
    tool("copy", f"{FIRST}:/etc/motet/authkey", f"{SECOND}:/etc/motet")


def ring(checks: Checks, transport: str) -> None:
    new_key()
    for node in NODES:
        run(node, "cat >/etc/motet/motet.yaml && systemctl restart motet", text=configuration(transport, numbers(NODES)))
    checks.soon(f"{transport}: a ring forms under the FIPS provider", ring_of(FIRST, 2), 60, evidence(FIRST))
    loaded = "grep -q /fips.so /proc/$(pidof {})/maps"
    checks.that(f"{transport}: membership has loaded it", succeeds(FIRST, loaded.format("motet-membership")))
    run(FIRST, "motetctl witness key | motet-witness --add - && systemctl restart motet-witness")
    votes = "motetctl status | grep -q 'votes for this part'"
    checks.soon(f"{transport}: the witness votes", lambda: succeeds(SECOND, votes), 60, evidence(SECOND))
    checks.that(f"{transport}: the witness has loaded it", succeeds(FIRST, loaded.format("motet-witness")))
    look = "corosync-quorumtool -s | grep -E '^(Ring ID|Nodes)'"
    before = run(SECOND, look)
    new_key()
    said = run(FIRST, "corosync-cfgtool -R 2>&1; echo status $?", check=False)
    checks.that(f"{transport}: a new key is taken in the same ring", said.endswith("status 0") and run(SECOND, look) == before, said)
    run(SECOND, "systemctl restart motet")
    checks.soon(f"{transport}: a node that starts with that key joins", ring_of(SECOND, 2), 60, evidence(SECOND))
    run(FIRST, "motet-witness --remove fips-fips")
    for node in NODES:
        run(node, "systemctl stop motet")


def check(checks: Checks, root: Path, packages: Path) -> None:
    tool("up", *NODES, "--from", root)
    for node in NODES:
        tool("copy", packages / "witness", f"{node}:/root")
        install(node, packages, "./witness/*.deb", "openssl-provider-fips")
        run(node, "systemctl stop motet; openssl fipsinstall -pedantic -module /usr/lib/*/ossl-modules/fips.so -out /etc/ssl/strict.cnf")
        run(node, "cat >/etc/ssl/openssl.cnf", text=OPENSSL_CONF)
        checks.that(f"{node}: OpenSSL refuses MD5 and has SHA-256", succeeds(node, "! openssl md5 /dev/null && openssl sha256 /dev/null"))
    for transport in TOTEM:
        ring(checks, transport)
    tool("down", *NODES)
