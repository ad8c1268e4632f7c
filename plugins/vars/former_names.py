# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Vars plugin that copies deprecated inventory variables to their current names."""

from __future__ import annotations

DOCUMENTATION = r"""
name: former_names
short_description: Translate deprecated inventory variables
version_added: 0.2.0
author: Trivet (@trivet)
description:
  - Sets C(database_port) for a host that has C(mariadb_galera_port), and likewise for every renamed variable.
  - The current name takes precedence, wherever the inventory sets it for that host.
requirements:
  - Must be enabled in C(vars_plugins_enabled). The C(trivet) command does this.
options:
  stage:
    description: It runs once, when the inventory is read.
    type: str
    choices: [inventory]
    default: inventory
"""

from typing import Any

from ansible.inventory.helpers import get_group_vars, sort_groups
from ansible.inventory.host import Host
from ansible.plugins.vars import BaseVarsPlugin, host_group_vars
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import module


class VarsModule(BaseVarsPlugin):
    """Handles only hosts, because only a host knows all of its groups."""

    is_stateless = True

    def get_vars(self, loader: Any, path: str, entities: list[Any]) -> dict[str, Any]:
        """Return the current names and values of variables that a host sets only under a deprecated name."""
        files = host_group_vars.VarsModule()
        translated: dict[str, Any] = {}
        for host in (entity for entity in entities if isinstance(entity, Host)):
            groups = sort_groups(host.get_groups())
            # In Ansible's order of precedence.
            variables = get_group_vars(groups) | files.get_vars(loader, path, groups)
            variables |= host.vars | files.get_vars(loader, path, [host])
            renamed = module("trivet.node.specs.deprecated").renamed(variables)
            translated |= {name: value for name, value in renamed.items() if name not in variables}
        return translated
