# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Inventory plugin that reads the state written by ``trivet lab up``."""

from __future__ import annotations

DOCUMENTATION = r"""
name: lab
short_description: Nodes of an embedded Trivet lab
version_added: 0.1.0
author: Trivet (@trivet)
description:
  - Reads the state of a lab created by C(trivet lab up), and gives its nodes the groups and variables of the
    environment that it copies. Roles run on them as on any other node.
options:
  plugin:
    description: Always C(trivet.commerce.lab).
    required: true
    choices: [trivet.commerce.lab]
  lab:
    description: Name of the lab.
    type: str
    default: lab
  directory:
    description: Directory in which labs store their state.
    type: path
    default: /var/lib/trivet/labs
    env:
      - name: TRIVET_LABS
"""
EXAMPLES = r"""
plugin: trivet.commerce.lab
lab: lab
"""

import json
import os
from typing import Any

from ansible.errors import AnsibleParserError
from ansible.plugins.inventory import BaseInventoryPlugin
from ansible.template import trust_as_template
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module

WRITTEN_BY_LAB = ("common.yml", "secrets.yml")
"""Files in the lab's group_vars that ``trivet lab up`` and the first converge generate. Users do not edit them."""


def mark_trusted(value: Any) -> Any:
    """Mark all strings in a value as trusted templates; the lab copied them from the operator's inventory."""
    if isinstance(value, str):
        return trust_as_template(value)
    if isinstance(value, dict):
        return {key: mark_trusted(item) for key, item in value.items()}
    if isinstance(value, list):
        return [mark_trusted(item) for item in value]
    return value


class InventoryModule(BaseInventoryPlugin):
    """Build the inventory from ``lab.json``.

    The lab's values are set as host variables, so they override group_vars. A variable copied from the original
    inventory is omitted if the operator sets it in the lab's own group_vars.
    """

    NAME = "trivet.commerce.lab"

    def verify_file(self, path: str) -> bool:
        return super().verify_file(path) and path.endswith((".yml", ".yaml"))

    def parse(self, inventory: Any, loader: Any, path: str, cache: bool = True) -> None:
        super().parse(inventory, loader, path, cache)
        self._read_config_data(path)
        directory = os.path.join(self.get_option("directory"), self.get_option("lab"))
        state_file = os.path.join(directory, "lab.json")
        formats = module("trivet.node.health.formats")
        try:
            with open(state_file, encoding="utf-8") as stream:
                state = formats.LAB.checked(json.load(stream))
        except FileNotFoundError:
            name = self.get_option("lab")
            raise AnsibleParserError(f"no lab {name!r} at {directory}. Create it with: trivet lab up {name}") from None
        except (formats.LaterFormat, OSError, ValueError) as error:
            raise AnsibleParserError(f"{state_file} cannot be read: {error}") from error
        for group in ("trivet_nodes", "trivet_web"):
            self.inventory.add_group(group)
        for node in state["nodes"]:
            self.inventory.add_host(node["name"], group="trivet_nodes")
            self._set_variables(node["name"], {"ansible_host": node["address"], "trivet_node_id": node["node_id"]})
            self._set_variables(node["name"], self._common_variables(state, directory, "trivet_nodes"))
        self._add_web_nodes(state, directory)
        if builder := state.get("builder"):
            for group in ("trivet_grid", "trivet_backup"):
                self.inventory.add_group(group)
                self.inventory.add_host(builder["name"], group=group)
            for machine in (builder, *state.get("members", [])):
                self.inventory.add_host(machine["name"], group="trivet_grid")
                self._set_variables(machine["name"], {"ansible_host": machine["address"]})
                self._set_variables(machine["name"], self._common_variables(state, directory, "trivet_grid"))
        for edge in state.get("edges", []):
            self.inventory.add_group("trivet_edge")
            self.inventory.add_host(edge["name"], group="trivet_edge")
            self._set_variables(edge["name"], {"ansible_host": edge["address"]})
            self._set_variables(edge["name"], self._common_variables(state, directory, "trivet_edge"))
        self._add_secrets(directory)

    def _add_web_nodes(self, state: dict[str, Any], directory: str) -> None:
        """Add the hosts from web-nodes.yml, with the variables that all lab nodes share."""
        path = os.path.join(directory, "inventory", "web-nodes.yml")
        # Use listdir, so that the inventory cache watches the directory for the file to appear.
        if not os.path.isdir(parent := os.path.dirname(path)) or os.path.basename(path) not in os.listdir(parent):
            return
        groups = self.loader.load_from_file(path)["all"]["children"]["trivet_web"]["children"]
        for group, section in groups.items():
            self.inventory.add_group(group)
            self.inventory.add_child("trivet_web", group)
            for name, variables in section["hosts"].items():
                self.inventory.add_host(name, group=group)
                self._set_variables(name, self._common_variables(state, directory, "trivet_web", group) | variables)

    def _group_var_names(self, directory: str, groups: tuple[str, ...]) -> set[str]:
        """Return the names of the variables that the lab's own group_vars set for these groups."""
        names: set[str] = set()
        for group in ("all", *groups):
            group_path = os.path.join(directory, "inventory", "group_vars", group)
            files = [f"{group_path}{suffix}" for suffix in (".yml", ".yaml")]
            if os.path.isdir(group_path):
                files += [
                    os.path.join(group_path, name) for name in os.listdir(group_path) if name not in WRITTEN_BY_LAB
                ]
            for path in files:
                if os.path.isfile(path) and path.endswith((".yml", ".yaml")):
                    # Bypass the cache: Ansible loads the file again later, trusting its strings as templates.
                    names |= set(self.loader.load_from_file(path, cache="none") or {})
        return names

    def _common_variables(self, state: dict[str, Any], directory: str, *groups: str) -> dict[str, Any]:
        overridden = self._group_var_names(directory, groups)
        key = os.path.join(directory, "ssh", "id_ed25519")
        known_hosts = os.path.join(directory, "ssh", "known_hosts")
        # A lab's grid machine also stores its backups.
        copied = {"backup_enabled": bool(state.get("builder")), **state["variables"]}
        copied |= {"cache_enabled": True, "edge_enabled": True} if state.get("edges") else {}
        # The grid machine has its own Debian release. Labs that record no release run Debian 12.
        release = {} if "trivet_grid" in groups else {"base_debian_release": state.get("release", "bookworm")}
        return {
            **{name: value for name, value in copied.items() if name not in overridden},
            **release,
            **self._balancer_variables(state),
            "ansible_user": "root",
            "ansible_ssh_private_key_file": key,
            "ansible_ssh_common_args": f"-o UserKnownHostsFile={known_hosts} -o StrictHostKeyChecking=yes",
            "trivet_interface": "eth0",
            "trivet_size": state["size"],
            "trivet_gateway_addresses": state["gateways"],
            "trivet_provider": "incus",
            "trivet_lab": state["name"],
            "files_brick_on_root_filesystem": True,
            # The lab cannot reach the vendor's repository, so use the package that `lab up` built.
            "search_repository_local_directory": "/var/cache/trivet/search",
        }

    def _balancer_variables(self, state: dict[str, Any]) -> dict[str, Any]:
        if not (address := state.get("balancer")):
            return {}
        return {
            "trivet_gateway_mode": "balancer",
            "trivet_balancer_addresses": [address],
            "trivet_balancer_networks": [f"{address}/32"],
        }

    def _set_variables(self, name: str, variables: dict[str, Any]) -> None:
        for variable, value in variables.items():
            self.inventory.set_variable(name, variable, mark_trusted(value))

    def _add_secrets(self, directory: str) -> None:
        path = os.path.join(directory, "inventory", "group_vars", "all", "secrets.yml")
        if not os.path.exists(path):
            return
        for variable, value in (self.loader.load_from_file(path) or {}).items():
            self.inventory.set_variable("all", variable, mark_trusted(value))
