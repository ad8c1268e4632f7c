# SPDX-License-Identifier: GPL-3.0-or-later
"""``ansible-inventory`` that renders what Trivet itself reads: its templates, and the login with Ansible's settings.

A program of its own, run by :mod:`trivet.machines.ansible.inventory`: Ansible keeps its state in modules. How a node is
reached may be said by a variable, by the environment or by a configuration file; each has the name of its variable
here, so that nobody else needs to know where it was said.
"""

from __future__ import annotations

import os
import re
import sys
from typing import Any

from ansible import constants, release
from ansible.cli.inventory import InventoryCLI
from ansible.errors import AnsibleError
from ansible.parsing.vault import EncryptedString
from ansible.plugins.loader import become_loader, connection_loader
from ansible.template import Templar

CONNECTION = {
    "ansible_user": "remote_user",
    "ansible_port": "port",
    "ansible_ssh_private_key_file": "private_key_file",
    "ansible_ssh_args": "ssh_args",
    "ansible_ssh_common_args": "ssh_common_args",
    "ansible_ssh_extra_args": "ssh_extra_args",
    "ansible_host_key_checking": "host_key_checking",
}
"""Variables by the names that options of the connection plugin ``ssh`` have."""
ESCALATION = {
    "ansible_become_user": "become_user",
    "ansible_become_exe": "become_exe",
    "ansible_become_flags": "become_flags",
    "ansible_become_password": "become_pass",
}
"""The same of the become plugins."""
RENDERED = (
    *("trivet_address", "trivet_domains", "trivet_environment", "trivet_gateway_addresses", "trivet_node_id"),
    *("trivet_branch", "trivet_gateway_mode", "trivet_provider", "trivet_size"),
    *("base_mail_relay_host", "base_mail_relay_port"),
)
"""Variables of Trivet that may be templates. Others may need facts of a node, which nobody has here."""
READS = ("open", "os.listdir", "os.scandir")
ASKS = ("subprocess.Popen", "os.system", "os.posix_spawn", "os.fork", "socket.connect", "socket.getaddrinfo")
"""Both are audit events of Python."""
UNFORESEEABLE = re.compile(r".*\.plugins\.lookup\..+|ansible_collections\.(?!ansible\b|trivet\b).+")
"""Modules of plugins whose answers may change while no file does."""


class Reading:
    """Watches what a listing is made of."""

    def __init__(self) -> None:
        self._paths = {__file__, release.__file__}
        self._has_asked = False
        sys.addaudithook(self._note)

    def _note(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event in ASKS:
            self._has_asked = True
        elif event in READS and isinstance(arguments[0], str | bytes | os.PathLike):
            self._paths.add(os.path.join(os.getcwd(), os.fsdecode(arguments[0])))  # noqa: PTH109, PTH118

    def files(self) -> list[str] | None:
        """Those that were read; None where more than files went into it."""
        if self._has_asked or any(map(UNFORESEEABLE.fullmatch, sys.modules)):
            return None
        # Of a module that is compiled, Python opens no source.
        own = (module for name, module in sys.modules.items() if "trivet" in name)
        sources = {str(module.__file__) for module in own if getattr(module, "__file__", None)}
        return sorted(path for path in self._paths | sources if "__pycache__" not in path)


class Listing(InventoryCLI):  # type: ignore[misc]
    """The inventory as Trivet reads it, and in ``_meta.files`` what it is made of."""

    def __init__(self, args: list[str]) -> None:
        self._reading = Reading()
        super().__init__(args)

    def json_inventory(self, top: Any) -> dict[str, Any]:
        """All groups and hosts."""
        found: dict[str, Any] = super().json_inventory(top)
        found.setdefault("_meta", {})["files"] = self._reading.files()
        return found

    def _get_host_variables(self, host: Any) -> dict[str, Any]:
        found: dict[str, Any] = super()._get_host_variables(host)
        everything = self.vm.get_vars(host=host, include_hostvars=True, stage="all")
        templar = Templar(loader=self.loader, variables=everything)
        for name in found:
            if name.startswith(("ansible_", "trivet_balancer_")) or name in RENDERED:
                found[name] = _rendered(templar, found[name])
        method = found.setdefault("ansible_become_method", constants.DEFAULT_BECOME_METHOD)
        found |= _options(CONNECTION, "connection", connection_loader, "ssh", found)
        found |= _options(ESCALATION, "become", become_loader, method, found)
        return found


def _rendered(templar: Templar, value: Any) -> Any:
    """A value without its templates; as it is where they need what only a play has."""
    if isinstance(value, EncryptedString):
        return str(value)
    try:
        return templar.template(value)
    except AnsibleError:
        return value


def _options(names: dict[str, str], kind: str, loader: Any, plugin: str, variables: dict[str, Any]) -> dict[str, Any]:
    """What Ansible takes for the options of a plugin, by the names of their variables."""
    # Only a plugin that was looked up has its options known.
    if loader.get(plugin, class_only=True) is None:
        return {}
    values = {
        variable: constants.config.get_config_value(option, plugin_type=kind, plugin_name=plugin, variables=variables)
        for variable, option in names.items()
    }
    return {variable: value for variable, value in values.items() if value not in (None, "")}


if __name__ == "__main__":
    Listing.cli_executor()
