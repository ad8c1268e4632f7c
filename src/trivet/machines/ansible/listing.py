# SPDX-License-Identifier: GPL-3.0-or-later
"""A variant of ``ansible-inventory`` that renders the variables Trivet reads and resolves the connection settings.

:mod:`trivet.machines.ansible.inventory` runs it as a subprocess, because Ansible keeps global state. A connection
setting can come from a host variable, an environment variable or ansible.cfg. It is always listed as the host variable.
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

CONNECTION_OPTIONS = {
    "ansible_user": "remote_user",
    "ansible_port": "port",
    "ansible_ssh_private_key_file": "private_key_file",
    "ansible_ssh_args": "ssh_args",
    "ansible_ssh_common_args": "ssh_common_args",
    "ansible_ssh_extra_args": "ssh_extra_args",
    "ansible_host_key_checking": "host_key_checking",
}
"""Options of the ``ssh`` connection plugin, by host variable."""
BECOME_OPTIONS = {
    "ansible_become_user": "become_user",
    "ansible_become_exe": "become_exe",
    "ansible_become_flags": "become_flags",
    "ansible_become_password": "become_pass",
}
"""Options of the become plugins, by host variable."""
RENDERED_VARIABLES = (
    *("trivet_address", "trivet_domains", "trivet_environment", "trivet_gateway_addresses", "trivet_node_id"),
    *("trivet_branch", "trivet_gateway_mode", "trivet_provider", "trivet_size"),
    *("base_mail_relay_host", "base_mail_relay_port"),
)
"""Trivet variables whose templates are rendered. Others may need node facts, which are not available here."""
FILE_EVENTS = ("open", "os.listdir", "os.scandir")
EXTERNAL_EVENTS = ("subprocess.Popen", "os.system", "os.posix_spawn", "os.fork", "socket.connect", "socket.getaddrinfo")
"""Python audit events (sys.addaudithook)."""
UNCACHEABLE_MODULES = re.compile(r".*\.plugins\.lookup\..+|ansible_collections\.(?!ansible\b|trivet\b).+")
"""Plugin modules whose results can change even though no file does."""


class SourceTracker:
    """Track the files that Ansible reads while it lists an inventory."""

    def __init__(self) -> None:
        self._paths = {__file__, release.__file__}
        self._used_external_source = False
        sys.addaudithook(self._on_audit_event)

    def _on_audit_event(self, event: str, arguments: tuple[Any, ...]) -> None:
        if event in EXTERNAL_EVENTS:
            self._used_external_source = True
        elif event in FILE_EVENTS and isinstance(arguments[0], str | bytes | os.PathLike):
            self._paths.add(os.path.join(os.getcwd(), os.fsdecode(arguments[0])))  # noqa: PTH109, PTH118

    def files(self) -> list[str] | None:
        """Return the files that were read, or None if the listing depends on anything but files."""
        if self._used_external_source or any(map(UNCACHEABLE_MODULES.fullmatch, sys.modules)):
            return None
        # Python does not open the source of a module whose bytecode is cached.
        trivet_modules = (module for name, module in sys.modules.items() if "trivet" in name)
        sources = {str(module.__file__) for module in trivet_modules if getattr(module, "__file__", None)}
        return sorted(path for path in self._paths | sources if "__pycache__" not in path)


class Listing(InventoryCLI):  # type: ignore[misc]
    """List the inventory, with its source files in ``_meta.files``."""

    def __init__(self, args: list[str]) -> None:
        self._tracker = SourceTracker()
        super().__init__(args)

    def json_inventory(self, top: Any) -> dict[str, Any]:
        listing: dict[str, Any] = super().json_inventory(top)
        listing.setdefault("_meta", {})["files"] = self._tracker.files()
        return listing

    def _get_host_variables(self, host: Any) -> dict[str, Any]:
        variables: dict[str, Any] = super()._get_host_variables(host)
        all_variables = self.vm.get_vars(host=host, include_hostvars=True, stage="all")
        templar = Templar(loader=self.loader, variables=all_variables)
        for name in variables:
            if name.startswith(("ansible_", "trivet_balancer_")) or name in RENDERED_VARIABLES:
                variables[name] = _render(templar, variables[name])
        method = variables.setdefault("ansible_become_method", constants.DEFAULT_BECOME_METHOD)
        variables |= _plugin_options(CONNECTION_OPTIONS, "connection", connection_loader, "ssh", variables)
        variables |= _plugin_options(BECOME_OPTIONS, "become", become_loader, method, variables)
        return variables


def _render(templar: Templar, value: Any) -> Any:
    """Render a value's templates; leave it unchanged if they need variables that exist only in a play."""
    if isinstance(value, EncryptedString):
        return str(value)
    try:
        return templar.template(value)
    except AnsibleError:
        return value


def _plugin_options(
    names: dict[str, str], kind: str, loader: Any, plugin: str, variables: dict[str, Any]
) -> dict[str, Any]:
    """Return the effective values of a plugin's options, by host variable."""
    # Loading a plugin registers its options.
    if loader.get(plugin, class_only=True) is None:
        return {}
    values = {
        variable: constants.config.get_config_value(option, plugin_type=kind, plugin_name=plugin, variables=variables)
        for variable, option in names.items()
    }
    return {variable: value for variable, value in values.items() if value not in (None, "")}


if __name__ == "__main__":
    Listing.cli_executor()
