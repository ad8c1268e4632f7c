# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Lookup that exports an environment's inventory as one file for the grid machine."""

from __future__ import annotations

DOCUMENTATION = r"""
name: grid_inventory
author: Trivet (@trivet)
version_added: 0.2.0
short_description: Export an environment's inventory for the grid machine
description:
  - Runs C(ansible-inventory) on this run's inventory and returns the result as one JSON inventory.
  - Variables from C(group_vars/all/secrets.yml) are omitted. That file is copied to the grid machine still encrypted.
  - The controller's SSH key and arguments are replaced with the grid machine's.
options:
  _terms:
    description: Paths of the private key and the known hosts file on the grid machine.
    required: true
"""

EXAMPLES = r"""
- name: Copy the inventory
  trivet.commerce.files:
    files:
      - content: "{{ lookup('trivet.commerce.grid_inventory', '/etc/trivet/key', '/etc/trivet/known_hosts').text }}"
        dest: /etc/trivet/inventories/production/hosts.json
"""

RETURN = r"""
_raw:
  description:
    - One dictionary with the inventory's C(text), the environment's C(label), the vault file's text as C(secrets),
      and the vault C(password). C(signing_keys) maps file names to the package signing keys and other vault files, in
      base64.
  type: list
  elements: dict
"""

import base64
import json
import re
import subprocess
import sys
from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Any

from ansible import constants
from ansible.errors import AnsibleLookupError
from ansible.parsing.vault import get_file_vault_secret, is_encrypted
from ansible.plugins.lookup import LookupBase
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

GROUPS = ("trivet_nodes", "trivet_web", "trivet_edge")
CONTROLLER_ONLY = (
    *("ansible_ssh_private_key_file", "ansible_ssh_common_args", "ansible_private_key_file"),
    *("trivet_lab", "trivet_projects"),
)
"""Variables that apply only on the controller."""


def build_inventory(
    listing: Mapping[str, Any], secret_names: Collection[str], key: str, known_hosts: str
) -> dict[str, Any]:
    """Build the inventory for the grid machine.

    Args:
        listing: The output of ``ansible-inventory --list``.
        secret_names: The variables defined in vault files, which are omitted.
        key: Path of the private key on the grid machine.
        known_hosts: Path of the known hosts file on the grid machine.
    """
    hosts: dict[str, Any] = {}
    children: dict[str, Any] = {}
    for group in _groups(listing):
        section = listing.get(group, {})
        names = list(section.get("hosts", []))
        children[group] = {
            "hosts": {name: {} for name in names},
            "children": {name: {} for name in section.get("children", [])},
        }
        for name in names:
            variables = listing["_meta"]["hostvars"].get(name, {})
            exported = {
                k: escape_unsafe(v) for k, v in variables.items() if k not in secret_names and k not in CONTROLLER_ONLY
            }
            hosts[name] = {
                **exported,
                # The grid machine deploys, but does not provision machines.
                "trivet_provider": "none",
                "ansible_ssh_private_key_file": key,
                "ansible_ssh_common_args": f"-o UserKnownHostsFile={known_hosts} -o StrictHostKeyChecking=yes",
            }
    return {"all": {"hosts": hosts, "children": children}}


def relocate_keys(listing: dict[str, Any], inventory: Path) -> dict[str, str]:
    """Point each ``key_file`` in the listing to a file in the copied inventory. Return these files in base64."""
    model = module("trivet.model.package_sources")
    hosts = listing["_meta"]["hostvars"]
    keys: dict[str, str] = {}
    for name in hosts:
        files = model.key_files(escape_unsafe(hosts[name]), inventory)
        # Ansible reads every other file of the directory as an inventory.
        copies = {setting: Path("group_vars", f"{setting}.pgp") for setting in files}
        hosts[name] = model.with_key_files(hosts[name], copies)
        keys |= {str(copies[setting]): base64.b64encode(file.read_bytes()).decode() for setting, file in files.items()}
    return keys


def _groups(listing: Mapping[str, Any]) -> list[str]:
    groups, queue = [], list(GROUPS)
    while queue:
        group = queue.pop(0)
        groups.append(group)
        queue.extend(listing.get(group, {}).get("children", []))
    return groups


def escape_unsafe(value: Any) -> Any:
    """Convert a listing value to an inventory value, escaping unsafe strings so that they are not templated."""
    if isinstance(value, dict):
        if set(value) == {"__ansible_unsafe"}:
            text = str(value["__ansible_unsafe"])
            return "{% raw %}" + text + "{% endraw %}" if re.search(r"\{[{%#]", text) else text
        return {key: escape_unsafe(item) for key, item in value.items()}
    if isinstance(value, list):
        return [escape_unsafe(item) for item in value]
    return value


def vault_files(directory: Path) -> list[Path]:
    """Return the encrypted files of the group ``all``, which are copied to the grid machine without decryption."""
    return [path for path in sorted(directory.glob("group_vars/all/*.yml")) if is_encrypted(path.read_bytes())]


class LookupModule(LookupBase):
    def run(self, terms: list[Any], variables: dict[str, Any] | None = None, **kwargs: Any) -> list[dict[str, Any]]:
        self.set_options(var_options=variables, direct=kwargs)
        sources = [str(item) for item in (variables or {}).get("ansible_inventory_sources", [])]
        if len(terms) != 2 or len(sources) != 1:
            raise AnsibleLookupError("grid_inventory needs a key path, a known hosts path, and exactly one inventory")
        source = Path(sources[0])
        directory = source if source.is_dir() else source.parent
        secrets = directory / "group_vars" / "all" / "secrets.yml"
        vault = secrets.read_text(encoding="utf-8") if secrets.exists() else ""
        others = [path for path in vault_files(directory) if path != secrets]
        encrypted = [*others, *([secrets] if secrets.exists() else [])]
        secret_names = [name for path in encrypted for name in self._loader.load_from_file(str(path)) or {}]
        listing = self._listing(source)
        keys = relocate_keys(listing, source)
        keys |= {str(path.relative_to(directory)): base64.b64encode(path.read_bytes()).decode() for path in others}
        text = json.dumps(build_inventory(listing, secret_names, *map(str, terms)), indent=1, sort_keys=True) + "\n"
        nodes = listing["trivet_nodes"]["hosts"]
        label = listing["_meta"]["hostvars"][nodes[0]].get("trivet_lab") or directory.resolve().name
        return [
            {"text": text, "label": str(label), "secrets": vault, "password": self._password(), "signing_keys": keys}
        ]

    def _password(self) -> str:
        """Return the vault password from the password file or script."""
        file = constants.DEFAULT_VAULT_PASSWORD_FILE
        if not file:
            raise AnsibleLookupError("no vault password file is configured: set ANSIBLE_VAULT_PASSWORD_FILE")
        secret = get_file_vault_secret(filename=file, loader=self._loader)
        secret.load()
        return bytes(secret.bytes).decode()

    @staticmethod
    def _listing(source: Path) -> dict[str, Any]:
        venv_program = Path(sys.executable).parent / "ansible-inventory"
        program = str(venv_program) if venv_program.exists() else "ansible-inventory"
        # Since ansible-core 2.22, printed output has vaulted values masked, even within other values. A file does not.
        command = [program, "-i", str(source), "--list", "--output=/dev/stdout"]
        process = subprocess.run(command, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL)
        if process.returncode != 0:
            raise AnsibleLookupError(f"{source} cannot be read: {' '.join(process.stderr.split())[-600:]}")
        listing: dict[str, Any] = json.loads(process.stdout)
        return listing
