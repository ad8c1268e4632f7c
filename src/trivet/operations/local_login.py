# SPDX-License-Identifier: GPL-3.0-or-later
"""Let root log in to its own machine, for a server that runs ``trivet`` itself."""

from __future__ import annotations

import os
from pathlib import Path

from trivet.containers.shell import run
from trivet.machines.remote.local import is_this_machine
from trivet.model import Environment
from trivet.node.specs.host import SSH_PORT

HOST_KEYS = Path("/etc/ssh")
SSH_DIRECTORY = Path("/root/.ssh")


def allow_local_login(environment: Environment) -> bool:
    """Authorize root's default key from the node's own address, and trust the node's host keys.

    Returns:
        False, without any change, unless root runs this on the node and the inventory has no login of its own.
    """
    node = environment.nodes[0]
    has_own_login = node.variables.get("ansible_ssh_private_key_file") or not node.login.startswith("root@")
    if os.geteuid() != 0 or has_own_login or not is_this_machine(node):
        return False
    SSH_DIRECTORY.mkdir(mode=0o700, exist_ok=True)
    key = SSH_DIRECTORY / "id_ed25519"
    if not key.exists():
        run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(key)])
    # The SSH host may be another address of this machine, or one that a NAT gateway maps to it.
    sources = ",".join(dict.fromkeys([node.address, node.ssh_host]))
    public = key.with_suffix(".pub")
    if not public.exists():
        _add_line(public, run(["ssh-keygen", "-y", "-P", "", "-f", str(key)]).strip())
    _add_line(SSH_DIRECTORY / "authorized_keys", f'from="{sources}" {_public_key(public)} trivet')
    port = int(node.variables.get("ansible_port") or SSH_PORT.default)
    host = node.ssh_host if port == SSH_PORT.default else f"[{node.ssh_host}]:{port}"
    for path in sorted(HOST_KEYS.glob("ssh_host_*_key.pub")):
        _add_line(SSH_DIRECTORY / "known_hosts", f"{host} {_public_key(path)}")
    return True


def _public_key(path: Path) -> str:
    return " ".join(path.read_text(encoding="utf-8").split()[:2])


def _add_line(path: Path, line: str) -> None:
    path.touch(0o600)
    text = path.read_text(encoding="utf-8", errors="replace")
    if line not in text.splitlines():
        with path.open("a", encoding="utf-8") as stream:
            stream.write(f"{line}\n" if text.endswith("\n") or not text else f"\n{line}\n")
