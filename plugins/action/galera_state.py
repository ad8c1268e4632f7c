# SPDX-License-Identifier: GPL-3.0-or-later
"""Action plugin for ``trivet.commerce.galera_state``."""

from __future__ import annotations

import json
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible_collections.trivet.commerce.plugins.plugin_utils.on_node import ActionOnNode

OPTIONS = {"members": {"type": "dict"}}
IS_SYNCED = """mariadb --skip-ssl --execute "SHOW STATUS LIKE 'wsrep_local_state_comment'" | grep -q Synced"""
NOT_FOUND = 127
"""The shell's exit code for a missing command."""
STATE_WITHOUT_AGENT = {"unit": "inactive", "synced": False, "standalone": False, "primary": False}


class ActionModule(ActionOnNode):
    """Query the node's agent for the state of its Galera member."""

    def run(self, tmp: str | None = None, task_vars: dict[str, Any] | None = None) -> dict[str, Any]:
        result: dict[str, Any] = super().run(tmp, task_vars)
        _, arguments = self.validate_argument_spec(OPTIONS)
        members = arguments["members"]
        if members is None:
            self.add_drift_script(task_vars, IS_SYNCED)
            return {**result, "changed": False, **self._query_agent("report")}
        decision = self._query_agent("elect", json.dumps(members))
        if decision["formation"] is None:
            raise AnsibleActionFail(
                "No member of the Galera cluster is primary, but some have data: "
                "starting a node now could lose committed orders.\n"
                f"{decision['evidence']}\n{decision['reason']}\n"
                "next: `trivet recover ENV database --plan` elects the member with the newest data "
                "(docs/how-to/outages.md#all-nodes-were-down)."
            )
        return {**result, "changed": False, "formation": decision["formation"]}

    def _query_agent(self, *args: str) -> dict[str, Any]:
        """Run ``trivet-agent database ...`` on this node and return its JSON response."""
        process = self.run_argv(["trivet-agent", "database", *args])
        if process["rc"] == NOT_FOUND:
            if self._task.check_mode:
                return dict(STATE_WITHOUT_AGENT)
            raise AnsibleActionFail("trivet-agent is not installed: run the role trivet.commerce.agent first")
        try:
            response: dict[str, Any] = json.loads(process["stdout"])
        except ValueError:
            output = process["stderr"].strip() or process["stdout"].strip() or "no output"
            raise AnsibleActionFail(f"trivet-agent database {args[0]}: {output}") from None
        if "node" not in response and "outcome" not in response:
            raise AnsibleActionFail(f"trivet-agent database {args[0]}: {response.get('error')}")
        return response
