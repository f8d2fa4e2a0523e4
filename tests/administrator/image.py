"""The disk that all machines of a search start from: Debian 12 or 13 with Motet, Pacemaker, ssh, sudo and the programs of guest/."""
import os
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "machines"))
import check
from builds import STORE, build, build_root, make_root
from lab import install, root_of, run, tool

BOOKWORM = [word for word in check.FRESH_BOOKWORM if "paf" not in word and word != "postgresql"]
# Debian 13 has Pacemaker 3.
TRIXIE = [word for word in check.FRESH if word.lstrip("+-") not in ("pcs", "crmsh", "csync2", "lintian")]
PACKAGES = {suite: [*words, "nftables", "python3", "+pacemaker-remote"] for suite, words in (("bookworm", BOOKWORM), ("trixie", TRIXIE))}
PASSWORD = "only for this test"
SET_UP = f"""set -e
dpkg -i motet-witness_*.deb
# Its package conflicts with Pacemaker's, and a remote node is to become a member.
dpkg -x /srv/debian/pacemaker-remote_*.deb remote && cp remote/usr/sbin/pacemaker-remoted /usr/sbin/
systemctl disable --now pacemaker corosync corosync-qdevice corosync-qnetd motet-witness
rm -rf /var/lib/pacemaker/cib/* /var/lib/motet/* /var/lib/motet-witness/* /var/log/journal/* /var/log/pacemaker/*.log
echo 'COROSYNC_QNETD_OPTIONS="-s off"' >>/etc/default/corosync-qnetd
install -D guest/Service /usr/lib/ocf/resource.d/test/Service
install guest/fence_lab guest/lab-client guest/lab-look guest/lab-typist /usr/sbin/
install -m 644 guest/lab-quorum.service /etc/systemd/system/ && systemctl enable lab-quorum
mkdir -p /var/lib/lab/running /var/lib/lab/fence
ssh-keygen -q -t ed25519 -N '' -f .ssh/id_ed25519 && cp .ssh/id_ed25519.pub .ssh/authorized_keys
echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >.ssh/known_hosts
# The usual exchange of keys would take most of the processors' time.
echo 'KexAlgorithms curve25519-sha256' >/etc/ssh/ssh_config.d/lab.conf
useradd -m -s /bin/bash admin && cp -r .ssh /home/admin/ && chown -R admin: /home/admin
echo 'admin:{PASSWORD}' | chpasswd
sync
"""


def build_packages(suite: str, tarball: Path, version: str) -> Path:
    """Where make check-machines has them, too."""
    build(build_root(suite), tarball, version, STORE / f"packages-{suite}")
    return STORE / f"packages-{suite}"


def make_image(lab: str, suite: str, packages: Path, files: Path | None) -> Path:
    """`files`: what make install DESTDIR= gives, to go over the packages."""
    os.environ["MACHINES"] = lab
    tool("down", "--all")
    tool("up", "image", "--from", make_root(suite, STORE / f"administrator-{suite}", PACKAGES[suite]))
    install("image", packages, "pacemaker", "pacemaker-cli-utils", "corosync-qdevice", "corosync-qnetd")
    tool("copy", HERE / "guest", *packages.glob("witness/*.deb"), "image:/root")
    run("image", SET_UP)
    tool("off", "image")
    if files:
        subprocess.run(["cp", "-a", "--remove-destination", files / "usr", root_of("image")], check=True, timeout=60)
    return root_of("image")
