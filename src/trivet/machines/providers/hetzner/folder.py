# SPDX-License-Identifier: GPL-3.0-or-later
"""The hetzner provider's files in an inventory directory: API token, SSH keys and server addresses."""

from __future__ import annotations

import contextlib
import json
import re
import subprocess
from functools import cache
from pathlib import Path

import yaml

from trivet.errors import InputError
from trivet.machines.ansible.secrets import read_vault, write_vault
from trivet.machines.ansible.settings import vault_password_file
from trivet.node.common.atomic import replace_file
from trivet.user_input import trim_pasted

PROVIDER_DIRECTORY = Path(".hetzner")
"""Hidden, so that Ansible ignores it: the token must not become a variable or reach a node, lab or grid machine."""
TOKEN = PROVIDER_DIRECTORY / "token.yml"
KEY = PROVIDER_DIRECTORY / "id_ed25519"
KNOWN_HOSTS = PROVIDER_DIRECTORY / "known_hosts"
SETTINGS = Path("group_vars/all/environment.yml")
NODE_HEADER = "---\n# Written by provider hetzner: the machine's SSH address and private interface.\n"


class InventoryFiles:
    def __init__(self, inventory: Path) -> None:
        if inventory.is_file():
            raise InputError(
                f"{inventory} is a single file, but provider hetzner needs an inventory directory",
                f"repeat the command with {inventory.parent} as ENV",
            )
        self.path = inventory

    @property
    def token_advice(self) -> str:
        edit = f"ansible-vault edit --vault-password-file {vault_password_file()} {self.path / TOKEN}"
        return f"{edit}, and enter a read-write token for the same project"

    def has_token(self) -> bool:
        return (self.path / TOKEN).exists()

    def token(self) -> str:
        """Decrypt and return the project's API token."""
        if not self.has_token():
            raise InputError(
                f"the Hetzner API token is missing: {self.path / TOKEN} does not exist",
                f"copy it from the machine that has it, or enter one with trivet init {self.path} --provider hetzner",
            )
        return _decrypt_token(self.path / TOKEN, (self.path / TOKEN).stat().st_mtime_ns)

    def save_token(self, token: str) -> None:
        """Store the token, encrypted with the vault password."""
        write_vault(self.path / TOKEN, {"token": token})

    def ensure_key(self) -> None:
        key = self.path / KEY
        if not key.exists():
            key.parent.mkdir(exist_ok=True)
            argv = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", f"trivet {self.path.name}", "-f", str(key)]
            subprocess.run(argv, check=True, stdin=subprocess.DEVNULL, timeout=60)

    def has_host_key(self, address: str) -> bool:
        return any(line.startswith(f"{address} ") for line in self._known_hosts())

    def set_host_keys(self, address: str, keys: str = "") -> None:
        """Replace the known_hosts lines of an address with ``keys``. If ``keys`` is empty, only remove them."""
        others = [line for line in self._known_hosts() if not line.startswith(f"{address} ")]
        (self.path / PROVIDER_DIRECTORY).mkdir(exist_ok=True)
        replace_file(self.path / KNOWN_HOSTS, "".join(f"{line}\n" for line in (*others, *keys.splitlines())))

    def _known_hosts(self) -> list[str]:
        file = self.path / KNOWN_HOSTS
        return file.read_text(encoding="utf-8").splitlines() if file.exists() else []

    def has_node(self, name: str) -> bool:
        """Return whether a server was ever set up completely for this node."""
        return self._host_vars_file(name).exists()

    def save_node(self, name: str, public: str, private: str, interface: str) -> None:
        host_vars = {"ansible_host": public, "trivet_address": private, "trivet_interface": interface}
        file = self._host_vars_file(name)
        file.parent.mkdir(parents=True, exist_ok=True)
        replace_file(file, NODE_HEADER + yaml.safe_dump(host_vars))

    def remove_node(self, name: str) -> None:
        """Remove a node's host_vars, because Hetzner will reassign its public address to another customer."""
        file = self._host_vars_file(name)
        file.unlink(missing_ok=True)
        # Keep the directories if they contain the operator's files.
        with contextlib.suppress(OSError):
            file.parent.rmdir()
            file.parent.parent.rmdir()

    def remove_all_nodes(self) -> None:
        """Remove the host_vars and SSH host keys of all nodes."""
        for file in list(self.path.glob(str(self._host_vars_file("*").relative_to(self.path)))):
            self.remove_node(file.parent.name)
        (self.path / KNOWN_HOSTS).unlink(missing_ok=True)

    def _host_vars_file(self, name: str) -> Path:
        return self.path / "host_vars" / name / "hetzner.yml"

    def update_variable(self, variable: str, old_value: object, value: object) -> bool:
        """Change a variable from ``old_value`` to ``value`` in the file that ``trivet init`` wrote.

        Returns:
            False if no line has the old value, because the operator moved or reformatted it.
        """
        file = self.path / SETTINGS
        text = file.read_text(encoding="utf-8") if file.exists() else ""
        line = re.search(rf"^{re.escape(variable)}: *([^#\n]*[^#\s])", text, re.MULTILINE)
        try:
            if line is None or str(yaml.safe_load(line[1])) != str(old_value):
                return False
        except yaml.YAMLError:
            return False
        replace_file(file, text[: line.start(1)] + json.dumps(value) + text[line.end(1) :], file.stat().st_mode & 0o777)
        return True


def validate_token(token: object, where: str) -> str:
    """Validate and trim an API token. The error never shows the value, which may be a real token with a typo."""
    if not isinstance(token, str) or not re.fullmatch(r"[A-Za-z0-9_-]{32,}", trim_pasted(token)):
        raise InputError(
            f"{where} does not contain a Hetzner Cloud API token (64 letters and digits)",
            "create a read-write token in Hetzner's console: your project, Security, API tokens",
        )
    return trim_pasted(token)


def public_key(private: Path) -> str:
    """Return the type and key from the ``.pub`` file next to a private key, without the comment."""
    file = private.expanduser().with_name(f"{private.name}.pub")
    text = file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
    match = re.match(r"(?:ssh|ecdsa|sk)-\S+ (?:[A-Za-z0-9+/]{4})+(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?(?!\S)", text)
    if match is None:
        raise InputError(f"{file} does not contain a public SSH key", f"ssh-keygen -y -f {private} > {file}")
    return match[0]


@cache
def _decrypt_token(file: Path, _mtime_ns: int) -> str:
    """Decrypt the token once per file version: ansible-vault takes half a second, and a change needs it often."""
    return validate_token(read_vault(file).get("token"), f"{file}: token")
