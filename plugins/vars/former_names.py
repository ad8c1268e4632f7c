# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Gives a host under the new name what its inventory sets under a former one."""

from __future__ import annotations

DOCUMENTATION = r"""
name: former_names
short_description: Variables of an inventory that was written for an earlier Trivet
version_added: 0.2.0
author: Trivet (@trivet)
description:
  - Sets C(database_port) for a host that has C(mariadb_galera_port), and so for every variable that was renamed.
  - The new name wins, wherever the inventory sets it for that host.
requirements:
  - Enabled by C(vars_plugins_enabled); the command C(trivet) does that.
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
    """Looks at hosts alone: only they have all their groups."""

    is_stateless = True

    def get_vars(self, loader: Any, path: str, entities: list[Any]) -> dict[str, Any]:
        """The variables that a host has under a former name alone."""
        files = host_group_vars.VarsModule()
        found: dict[str, Any] = {}
        for host in (entity for entity in entities if isinstance(entity, Host)):
            groups = sort_groups(host.get_groups())
            # In Ansible's order of precedence.
            given = get_group_vars(groups) | files.get_vars(loader, path, groups)
            given |= host.vars | files.get_vars(loader, path, [host])
            renamed = module("trivet.node.specs.deprecated").renamed(given)
            found |= {name: value for name, value in renamed.items() if name not in given}
        return found
