# SPDX-License-Identifier: GPL-3.0-or-later
"""Make lab nodes resemble cloud machines: no root login, apt mirrors in a file, and a shell that prints a greeting."""

from __future__ import annotations

import subprocess
from collections.abc import Iterable
from pathlib import Path

LOGIN, PORT = "admin", "2222"
FRESH = f"""
. /etc/os-release
set -eu
apt-get --quiet=2 update
apt-get --quiet=2 --yes install sudo >/dev/null
id {LOGIN} >/dev/null 2>&1 || useradd --create-home --shell /bin/bash {LOGIN}
if [ -n "$1" ]; then echo "{LOGIN}:$1" | chpasswd; fi
echo "{LOGIN} ALL=(ALL) $(test -n "$1" || echo NOPASSWD:)ALL" >/etc/sudoers.d/90-cloud-init-users
install -d -m 700 -o {LOGIN} -g {LOGIN} /home/{LOGIN}/.ssh
install -m 600 -o {LOGIN} -g {LOGIN} /root/.ssh/authorized_keys /home/{LOGIN}/.ssh/authorized_keys
echo 'echo "Welcome to $(hostname)"' | cat - /etc/skel/.bashrc >/home/{LOGIN}/.bashrc
printf 'PermitRootLogin no\\nPort 22\\nPort {PORT}\\n' >/etc/ssh/sshd_config.d/10-cloud.conf
mkdir -p /etc/apt/mirrors
echo http://deb.debian.org/debian >/etc/apt/mirrors/debian.list
echo http://deb.debian.org/debian-security >/etc/apt/mirrors/debian-security.list
printf 'Types: deb\\nURIs: mirror+file:///etc/apt/mirrors/%s.list\\nSuites: %s\\nComponents: main\\n\\n' \\
  debian "$VERSION_CODENAME $VERSION_CODENAME-updates" debian-security "$VERSION_CODENAME-security" \\
  >/etc/apt/sources.list.d/debian.sources
: >/etc/apt/sources.list
systemctl restart ssh
"""


def run(*words: str, given: str = "") -> str:
    """Run a command, require success, and return its output."""
    result = subprocess.run(words, input=given, capture_output=True, text=True, timeout=1800)
    assert result.returncode == 0, f"{words}: {result.stdout}{result.stderr}"
    return result.stdout


def make_fresh(node: str, password: str = "") -> None:
    """Make a lab node resemble a new cloud machine. Its sudo requires ``password``, unless that is empty."""
    run("incus", "exec", node, "--", "bash", "-s", "--", password, given=FRESH)


def configuration_of_ssh(folder: Path, key: Path, places: Iterable[tuple[str, str]]) -> Path:
    """Write the OpenSSH configuration of an operator who has logged in to these nodes before.

    Args:
        places: Pairs of a lab node's name and its SSH address.
    """
    known = folder / "known_hosts"
    lines = []
    for node, address in places:
        public = run("incus", "exec", node, "--", "cat", "/etc/ssh/ssh_host_ed25519_key.pub").split()[:2]
        lines.append(" ".join([f"[{address}]:{PORT}", *public]) + "\n")
    known.write_text("".join(lines))
    file = folder / "ssh_config"
    file.write_text(f"Host *\n  IdentityFile {key}\n  UserKnownHostsFile {known}\n")
    return file
