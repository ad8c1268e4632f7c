# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Inventory plugin that adds Trivet's common variables to a user's inventory."""

from __future__ import annotations

DOCUMENTATION = r"""
name: shared
short_description: Variables that every Trivet environment shares
version_added: 0.2.0
author: Trivet (@trivet)
description:
  - Sets the variables of C(inventories/common/group_vars/all/common.yml) of this collection on the group C(all).
  - The inventory's own values override them if its file is read after this one. Files are read in name order, so
    C(trivet init) names this one C(00-trivet.yml).
options:
  plugin:
    description: Always C(trivet.commerce.shared).
    required: true
    choices: [trivet.commerce.shared]
"""
EXAMPLES = r"""
plugin: trivet.commerce.shared
"""

import os
from typing import Any

from ansible.plugins.inventory import BaseInventoryPlugin

VARIABLES = os.path.join(
    os.path.dirname(__file__), "..", "..", "inventories", "common", "group_vars", "all", "common.yml"
)


class InventoryModule(BaseInventoryPlugin):
    """Load the common.yml that the collection's example inventories link to."""

    NAME = "trivet.commerce.shared"

    def verify_file(self, path: str) -> bool:
        return super().verify_file(path) and path.endswith((".yml", ".yaml"))

    def parse(self, inventory: Any, loader: Any, path: str, cache: bool = True) -> None:
        super().parse(inventory, loader, path, cache)
        self._read_config_data(path)
        for name, value in loader.load_from_file(os.path.realpath(VARIABLES), trusted_as_template=True).items():
            self.inventory.set_variable("all", name, value)
