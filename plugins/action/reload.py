# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin for ``trivet.commerce.reload``."""

from __future__ import annotations

import shlex
from typing import Any

from ansible_collections.trivet.commerce.plugins.plugin_utils import reload
from ansible_collections.trivet.commerce.plugins.plugin_utils.on_node import ActionOnNode

SERVICE_OPTIONS = {
    "name": {"type": "str", "required": True},
    "unit": {"type": "str"},
    "verb": {"type": "str", "choices": ["reload", "restart"], "default": "reload"},
    "script": {"type": "str"},
    "files": {"type": "list", "elements": "path", "default": []},
    "force": {"type": "bool", "default": False},
    "new_process": {"type": "bool", "default": False},
    "timeout_seconds": {"type": "float", "default": 60.0},
}
OPTIONS = {"services": {"type": "list", "elements": "dict", "required": True, "options": SERVICE_OPTIONS}}


class ActionModule(ActionOnNode):
    """Reload the listed services that have pending changes, in one execution on the node."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        result: dict[str, Any] = super().run(tmp, task_vars)
        _, arguments = self.validate_argument_spec(OPTIONS)
        for service in arguments["services"]:
            self.add_drift_checks(
                task_vars, [{"kind": "absent", "name": f"{reload.MARKER_DIRECTORY}/{service['name']}"}]
            )
            if service["files"]:
                self.add_drift_script(task_vars, f"stat --format %Y {shlex.join(service['files'])} 2>&1 || :")
        result.update(self.run_program(reload, {**arguments, "check_mode": self._task.check_mode}))
        return result
