# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the guard's commands to an environment's nodes and edges, of which some may be down."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.services.guard.rule_set import RuleSet

TIMEOUT_SECONDS = 15.0
Responses = dict[str, dict[str, Any]]


class GuardedMachines:
    """The nodes and edges. ``errors`` has the reason for each that has failed."""

    def __init__(self, environment: Environment, nodes: Nodes) -> None:
        if any(node.door for node in environment.nodes):
            raise InputError("branch environments have no guard")
        self.environment, self._nodes = environment, nodes
        self.all = (*environment.nodes, *environment.edges)
        self.errors: dict[str, str] = {}

    @property
    def responding(self) -> list[Node]:
        return [node for node in self.all if node.name not in self.errors]

    def ask(self, targets: Sequence[Node], *words: str, rule_set: RuleSet | None = None) -> Responses:
        """Run ``trivet-agent guard`` in parallel, and return the responses of those that succeeded."""
        arguments, source = ("guard", *words), json.dumps(rule_set.to_dict()) if rule_set else ""
        responses = {}
        for result in self._nodes.in_parallel(
            lambda node: self._nodes.send(node, ["trivet-agent", *arguments], source, TIMEOUT_SECONDS), targets
        ):
            try:
                responses[result.node] = self._nodes.parse_response(result, arguments)
                self.errors.pop(result.node, None)
            except RemoteError as error:
                is_old = "invalid choice: 'guard'" in error.message
                self.errors[result.node] = f"{result.node} needs a converge" if is_old else error.message
        return responses

    def require(self, responses: Responses, *, majority: bool = False) -> Responses:
        """Raise ``RemoteError`` unless a node has responded, or most nodes."""
        count = sum(node.name in responses for node in self.environment.nodes)
        if count > (len(self.environment.nodes) // 2 if majority else 0):
            return responses
        reasons = "; ".join(self.errors.values())
        command = "converge" if "needs a converge" in reasons else "status"
        what = "a change of the rules needs a majority of the nodes" if count else "no node responds"
        raise RemoteError(f"{what}: {reasons}", f"trivet {command} {self.environment.label}")


def newest(responses: Responses) -> tuple[RuleSet, float]:
    """Return the newest rule set in the responses to ``show``, and the time on its machine."""
    response = max(responses.values(), key=lambda item: (item["rules"]["version"], item["rules"]["changed"]))
    try:
        return RuleSet.from_dict(response["rules"]), response["now"]
    except ValueError as error:
        raise RemoteError(f"cannot read the rules: {error}") from error
