# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin for ``trivet.commerce.command``."""

from __future__ import annotations

import shlex
from typing import Any

from ansible_collections.trivet.commerce.plugins.plugin_utils.on_node import ActionOnNode

OPTIONS = {
    "cmd": {"type": "str"},
    "argv": {"type": "list", "elements": "str"},
    "script": {"type": "str"},
    "stdin": {"type": "str", "default": ""},
    "drift_check": {"type": "str"},
}
ONE_OF = ["cmd", "argv", "script"]
NOT_RUN = {"skipped": True, "msg": "not run in check mode", "rc": 0}
NO_OUTPUT: dict[str, Any] = {"stdout": "", "stdout_lines": [], "stderr": "", "stderr_lines": []}


class ActionModule(ActionOnNode):
    """Run a command on the node without transferring a module."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        result: dict[str, Any] = super().run(tmp, task_vars)
        _, arguments = self.validate_argument_spec(OPTIONS, mutually_exclusive=[ONE_OF], required_one_of=[ONE_OF])
        if self._task.check_mode:
            return {**result, **NOT_RUN, **NO_OUTPUT}
        script = arguments["script"]
        if script is None:
            script = shlex.join(arguments["argv"] or shlex.split(arguments["cmd"] or ""))
        self._add_drift_check(task_vars, script, arguments["drift_check"])
        process = self.run_script(script, arguments["stdin"])
        # Strip trailing newlines, as ansible.builtin.command does.
        for stream in ("stdout", "stderr"):
            process[stream] = process[stream].rstrip("\r\n")
            process[f"{stream}_lines"] = process[stream].splitlines()
        result.update(process, changed=True)
        if process["rc"] != 0:
            # The agent prints its error to stdout, which Ansible does not show for a failed task.
            reason = [] if process["stderr"] else process["stdout_lines"][-1:]
            result.update(failed=True, msg=": ".join([f"exit code {process['rc']}", *reason]))
        return result

    def _add_drift_check(self, task_vars: dict[str, Any] | None, script: str, given: str | None) -> None:
        written = self._task.get_ds() or {}
        if given is not None:
            if given:
                self.add_drift_script(task_vars, given)
        elif written.get("changed_when") is False and written.get("check_mode") is False:
            self.add_drift_script(task_vars, script)
        # A command that never changes anything is a wait. One that always does has a `when` on something checked.
        elif not isinstance(written.get("changed_when"), bool):
            self.add_drift_checks(task_vars, [{"kind": "none"}])
