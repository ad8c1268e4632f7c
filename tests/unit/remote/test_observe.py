# SPDX-License-Identifier: GPL-3.0-or-later
"""An invalid agent response appears in the health report instead of raising an error."""

from __future__ import annotations

import pytest

from trivet.machines.remote.observe import _parse_facts
from trivet.machines.remote.result import RemoteResult
from trivet.node.health.desired_state import DesiredState, ExpectedNode
from trivet.node.health.facts import Unreachable
from trivet.node.status.assess import assess


@pytest.mark.parametrize("output", ["", "1", "[]", '{"node": 1}', "Traceback"])
def test_reports_a_response_without_valid_facts(output: str) -> None:
    answered = _parse_facts(RemoteResult("node-1", 0, output, "last words"), 1.0, 2.0)
    assert answered == Unreachable("the agent did not respond: last words")


@pytest.mark.parametrize(
    "shell", ["sudo: trivet-agent: command not found", "bash: line 1: exec: trivet-agent: not found"]
)
def test_reports_a_node_without_an_agent_as_not_set_up(shell: str) -> None:
    answered = _parse_facts(RemoteResult("node-1", 127, "", shell), 1.0, 2.0)
    assert isinstance(answered, Unreachable) and not answered.is_set_up
    silent = {"node-1": answered}
    verdict = assess(DesiredState("shop", (ExpectedNode("node-1", "192.0.2.1"),)), silent)
    assert "trivet converge shop" in [finding.next_command for finding in verdict.findings]
