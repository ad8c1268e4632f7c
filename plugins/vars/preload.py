# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Vars plugin that preloads what most tasks need. Otherwise each of Ansible's per-task workers would load it again."""

from __future__ import annotations

DOCUMENTATION = r"""
name: preload
short_description: Load filters, tests and service specs once, before the first task
version_added: 0.3.0
author: Trivet (@trivet)
description:
  - Sets no variables. Playbooks work the same without it, but use more CPU time.
requirements:
  - Must be enabled in C(vars_plugins_enabled). The C(trivet) command does this.
options:
  stage:
    description: It runs once, when the inventory is read.
    type: str
    choices: [inventory]
    default: inventory
"""

import gc
import os
from functools import cache
from typing import Any

from ansible import context
from ansible.plugins.loader import filter_loader, lookup_loader, test_loader
from ansible.plugins.vars import BaseVarsPlugin
from ansible_collections.trivet.commerce.plugins.plugin_utils.source import registry


class VarsModule(BaseVarsPlugin):
    """Implemented as a vars plugin because those run in the parent process, before it forks."""

    is_stateless = True

    def get_vars(self, loader: Any, path: str, entities: list[Any]) -> dict[str, Any]:
        """Preload the plugins and return no variables."""
        # Only programs that run tasks have this option.
        if "forks" in context.CLIARGS:
            preload()
        return {}


@cache
def preload() -> None:
    """Load the common plugins. Loading one filter or test also loads the others of its collection."""
    registry()
    lookup_loader.get("trivet.commerce.contract")
    filter_loader.get("ansible.builtin.bool")
    filter_loader.get("trivet.commerce.host_names")
    test_loader.get("ansible.builtin.match")
    # Garbage collection would write to every page that the workers share.
    gc.freeze()
    os.register_at_fork(after_in_child=gc.freeze)
