# SPDX-License-Identifier: GPL-3.0-or-later
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
"""Loads once what nearly every task needs. Ansible forks a worker for each task, which would load it anew."""

from __future__ import annotations

DOCUMENTATION = r"""
name: preload
short_description: Load filters, tests and contracts once, before the first task
version_added: 0.3.0
author: Trivet (@trivet)
description:
  - Sets no variable. Playbooks do the same without it, and take more processor time.
requirements:
  - Enabled by C(vars_plugins_enabled); the command C(trivet) does that.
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
    """A vars plugin, because those run in the process that forks."""

    is_stateless = True

    def get_vars(self, loader: Any, path: str, entities: list[Any]) -> dict[str, Any]:
        """None."""
        # Only programs that run tasks have this option.
        if "forks" in context.CLIARGS:
            preload()
        return {}


@cache
def preload() -> None:
    """Load them. One filter or test of a collection brings all of its others."""
    registry()
    lookup_loader.get("trivet.commerce.contract")
    filter_loader.get("ansible.builtin.bool")
    filter_loader.get("trivet.commerce.host_names")
    test_loader.get("ansible.builtin.match")
    # A collection of garbage would write to every page that the processes share.
    gc.freeze()
    os.register_at_fork(after_in_child=gc.freeze)
