# SPDX-License-Identifier: GPL-3.0-or-later
"""Journal lines are sent to the agents in commands that fit the shell's size limit."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable
from typing import Any, cast

from tests.unit.environments import environment
from trivet.changes.run.copies import MAX_COMMAND_BYTES, NodeJournals
from trivet.errors import RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Node


class Agents:
    """Agents that store the lines they receive, some of which stop responding."""

    def __init__(self, silent_after: dict[str, int] | None = None) -> None:
        self.environment = environment()
        self.kept: dict[str, list[int]] = {}
        self.longest = 0
        self._left = silent_after or {}

    def agent(self, node: Node, *words: str, timeout: float) -> dict[str, Any]:
        left = self._left.get(node.name)
        if left == 0:
            raise RemoteError("no answer")
        if left is not None:
            self._left[node.name] = left - 1
        assert words[:2] == ("journal", "append")
        self.longest = max(self.longest, sum(len(word) for word in words))
        self.kept.setdefault(node.name, []).extend(json.loads(word)["seq"] for word in words[3:])
        return {"stop_requested_by": None}

    def in_parallel(self, ask: Callable[[Node], Any], nodes: Iterable[Node]) -> list[Any]:
        return [ask(node) for node in nodes]


LINES = [{"seq": number, "text": "x" * 1000} for number in range(1, 201)]


def append(agents: Agents) -> dict[str, str | None]:
    return NodeJournals(cast("Nodes", agents)).append("one", {"node-1": LINES, "node-2": LINES[:3]})


def test_splits_many_lines_into_batches() -> None:
    agents = Agents()
    assert append(agents) == {"node-1": None, "node-2": None}
    assert agents.kept == {"node-1": list(range(1, 201)), "node-2": [1, 2, 3]}
    assert MAX_COMMAND_BYTES / 2 < agents.longest < 2 * MAX_COMMAND_BYTES


def test_node_that_misses_a_batch_acknowledges_nothing() -> None:
    agents = Agents(silent_after={"node-1": 2})
    assert append(agents) == {"node-2": None}
    assert 0 < len(agents.kept["node-1"]) < len(LINES)
