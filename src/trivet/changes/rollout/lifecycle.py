# SPDX-License-Identifier: GPL-3.0-or-later
"""Stop and start a node's services through its agent, when there is nothing for Ansible to configure."""

from __future__ import annotations

from functools import cached_property

from trivet.changes.rollout.change import Change
from trivet.changes.rollout.service_hooks import NodeContext
from trivet.errors import RemoteError
from trivet.machines.ansible.fingerprints import role_fingerprints, size_expressions

TIMEOUT_SECONDS = 3600.0
"""The agent's own timeouts end a command earlier."""
ROLES = (
    *("acme", "agent", "cache", "database", "dns", "files", "gateway", "haproxy"),
    *("metrics", "nginx", "php_fpm", "rabbitmq", "redis", "search", "solr"),
)
"""The roles that ``rotation/start.yml`` configures."""


class AgentLifecycle:
    """Once a step has needed its playbook, so do the node's later steps: each playbook completes the one before.

    A run that takes over a stopped node uses the playbooks too. The earlier run may have begun one, or left a fault.
    """

    def __init__(self, context: NodeContext, change: Change) -> None:
        self._context = context
        self._needs_playbooks = change.needs_packages
        self._has_stopped = False

    def attempt(self, command: str) -> bool:
        """Run ``services COMMAND`` on the node. Return False if the caller must run the step's playbook."""
        if self._needs_playbooks:
            return False
        try:
            if not (reason := self._reason_for_playbook(command)):
                self._context.agent("services", command, timeout=TIMEOUT_SECONDS)
                self._has_stopped = True
                return True
        except RemoteError as error:
            reason = error.message
        self._context.tell(f"continuing with Ansible: {reason}")
        self._needs_playbooks = True
        return False

    def _reason_for_playbook(self, command: str) -> str:
        """Return why the node may not match the inventory, or an empty string."""
        # Must come first: it waits for a stop that an earlier run left running.
        recorded = self._context.agent("services", "check", timeout=TIMEOUT_SECONDS)["roles"]
        if command != "stop" and not self._has_stopped:
            return "an earlier run stopped this node"
        if self._size_expressions:
            return f"the inventory computes {', '.join(self._size_expressions)} from the node's size"
        for role, fingerprint in self._fingerprints.items():
            if fingerprint is None:
                return f"the variables of role {role} include a lookup"
            if recorded.get(role, {}).get("inputs") != fingerprint:
                return f"role {role} is not converged with the current inventory"
            if changed := recorded[role]["changed"]:
                return f"{changed[0]} has changed since the last converge"
        return ""

    @cached_property
    def _fingerprints(self) -> dict[str, str | None]:
        return role_fingerprints(self._context.environment, ROLES)

    @cached_property
    def _size_expressions(self) -> list[str]:
        return size_expressions(self._context.environment)
