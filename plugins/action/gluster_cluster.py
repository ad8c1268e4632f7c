# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin for ``trivet.commerce.gluster_cluster``."""

from __future__ import annotations

import shlex
from typing import Any

from ansible_collections.trivet.commerce.plugins.plugin_utils import gluster
from ansible_collections.trivet.commerce.plugins.plugin_utils.on_node import ActionOnNode

OPTIONS = {
    "address": {"type": "str", "required": True},
    "nodes": {"type": "list", "elements": "str", "required": True},
    "volume": {"type": "str", "required": True},
    "brick": {"type": "path", "required": True},
    "options": {"type": "dict", "default": {}},
    "force": {"type": "bool", "default": False},
    "add_bricks": {"type": "bool", "default": False},
    "timeout_seconds": {"type": "int", "default": 60},
}


class ActionModule(ActionOnNode):
    """Configure the peers, the volume and its options in one execution on the node."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        result: dict[str, Any] = super().run(tmp, task_vars)
        _, arguments = self.validate_argument_spec(OPTIONS)
        volume = shlex.quote(arguments["volume"])
        state = f"gluster --mode=script pool list && gluster --mode=script volume info {volume}"
        # When glusterd restarts, the lines change their order, and a new volume loses the option nfs.disable.
        normalize = "grep -v '^nfs.disable:' | LC_ALL=C sort"
        self.add_drift_script(task_vars, f'state=$({state}) && echo "$state" | {normalize}')
        result.update(self.run_program(gluster, {**arguments, "check_mode": self._task.check_mode}))
        return result
