# SPDX-License-Identifier: GPL-3.0-or-later
"""What provider hetzner keeps in an inventory folder: token, SSH keys, and the addresses that Hetzner gave."""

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
from trivet.user_input import trimmed

OWN = Path(".hetzner")
"""Hidden, so that Ansible does not read it: the token is no variable, and reaches no node, lab or grid machine."""
TOKEN, KEY, KNOWN_HOSTS = OWN / "token.yml", OWN / "id_ed25519", OWN / "known_hosts"
SETTINGS = Path("group_vars/all/environment.yml")
NODE_HEADER = "---\n# Written by provider hetzner: where SSH reaches the machine, and its private interface.\n"


class Folder:
    """The files of an inventory folder that the provider reads and writes.

    Raises:
        InputError: the inventory is a single file.
    """

    def __init__(self, inventory: Path) -> None:
        if inventory.is_file():
            raise InputError(
                f"{inventory} is a single file; provider hetzner keeps files in an inventory folder",
                f"the same command with {inventory.parent} for ENV",
            )
        self.path = inventory

    @property
    def other_token(self) -> str:
        """How an operator gives it another token."""
        edit = f"ansible-vault edit --vault-password-file {vault_password_file()} {self.path / TOKEN}"
        return f"{edit}, and put in a token of the same project that may read and write"

    def has_token(self) -> bool:
        """Whether one was kept."""
        return (self.path / TOKEN).exists()

    def token(self) -> str:
        """The token of the project.

        Raises:
            InputError: there is none, or its file cannot be opened.
        """
        if not self.has_token():
            raise InputError(
                f"{self.path / TOKEN} does not exist: the token for Hetzner is missing",
                f"bring it from the machine that has it; trivet init {self.path} --provider hetzner asks for one",
            )
        return _token_in(self.path / TOKEN, (self.path / TOKEN).stat().st_mtime_ns)

    def keep_token(self, token: str) -> None:
        """Encrypt the token with the vault password."""
        write_vault(self.path / TOKEN, {"token": token})

    def make_key(self) -> None:
        """Have a key for the logins."""
        key = self.path / KEY
        if not key.exists():
            key.parent.mkdir(exist_ok=True)
            words = ["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", f"trivet {self.path.name}", "-f", str(key)]
            subprocess.run(words, check=True, stdin=subprocess.DEVNULL, timeout=60)

    def knows_host(self, address: str) -> bool:
        """Whether a host key is known for an address."""
        return any(line.startswith(f"{address} ") for line in self._known_hosts())

    def note_host(self, address: str, keys: str = "") -> None:
        """Have these lines of OpenSSH for an address in the place of earlier ones; without any it is forgotten."""
        others = [line for line in self._known_hosts() if not line.startswith(f"{address} ")]
        (self.path / OWN).mkdir(exist_ok=True)
        replace_file(self.path / KNOWN_HOSTS, "".join(f"{line}\n" for line in (*others, *keys.splitlines())))

    def _known_hosts(self) -> list[str]:
        file = self.path / KNOWN_HOSTS
        return file.read_text(encoding="utf-8").splitlines() if file.exists() else []

    def has_node(self, name: str) -> bool:
        """Whether a node had a machine that was ready."""
        return self._of_node(name).exists()

    def note_node(self, name: str, public: str, private: str, interface: str) -> None:
        """Have the inventory say how a node is reached."""
        said = {"ansible_host": public, "trivet_address": private, "trivet_interface": interface}
        self._of_node(name).parent.mkdir(parents=True, exist_ok=True)
        replace_file(self._of_node(name), NODE_HEADER + yaml.safe_dump(said))

    def forget_node(self, name: str) -> None:
        """Have the inventory say nothing of a public address that goes to another customer."""
        file = self._of_node(name)
        file.unlink(missing_ok=True)
        # They stay when the operator has files there.
        with contextlib.suppress(OSError):
            file.parent.rmdir()
            file.parent.parent.rmdir()

    def forget_all(self) -> None:
        """The same for every node, and their host keys."""
        for file in list(self.path.glob(str(self._of_node("*").relative_to(self.path)))):
            self.forget_node(file.parent.name)
        (self.path / KNOWN_HOSTS).unlink(missing_ok=True)

    def _of_node(self, name: str) -> Path:
        return self.path / "host_vars" / name / "hetzner.yml"

    def note(self, variable: str, before: object, value: object) -> bool:
        """Change a variable in the file that ``trivet init`` wrote.

        Args:
            before: what the inventory says now.

        Returns:
            False where no line of that file says so: the operator has moved it, or written it in another way.
        """
        file = self.path / SETTINGS
        text = file.read_text(encoding="utf-8") if file.exists() else ""
        line = re.search(rf"^{re.escape(variable)}: *([^#\n]*[^#\s])", text, re.MULTILINE)
        try:
            if line is None or str(yaml.safe_load(line[1])) != str(before):
                return False
        except yaml.YAMLError:
            return False
        replace_file(file, text[: line.start(1)] + json.dumps(value) + text[line.end(1) :], file.stat().st_mode & 0o777)
        return True


def checked_token(token: object, where: str) -> str:
    """A text that may be a token. What is none is never shown: it may be one with a slip in it.

    Raises:
        InputError: it is none.
    """
    if not isinstance(token, str) or not re.fullmatch(r"[A-Za-z0-9_-]{32,}", trimmed(token)):
        raise InputError(
            f"{where} has no API token of Hetzner Cloud, which is one word of 64 letters and digits",
            "make one that may read and write in Hetzner's console: your project, Security, API tokens",
        )
    return trimmed(token)


def public_key(private: Path) -> str:
    """Type and key of the public half, without its comment.

    Raises:
        InputError: it is not beside the private one.
    """
    file = private.expanduser().with_name(f"{private.name}.pub")
    text = file.read_text(encoding="utf-8", errors="replace") if file.is_file() else ""
    found = re.match(r"(?:ssh|ecdsa|sk)-\S+ (?:[A-Za-z0-9+/]{4})+(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?(?!\S)", text)
    if found is None:
        raise InputError(f"{file} has no public key for the machines", f"ssh-keygen -y -f {private} > {file}")
    return found[0]


@cache
def _token_in(file: Path, _written: int) -> str:
    """Once for each content: ansible-vault takes half a second, and a change asks for its provider often."""
    return checked_token(read_vault(file).get("token"), f"{file}: token")
