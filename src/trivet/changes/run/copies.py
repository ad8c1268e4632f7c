# SPDX-License-Identifier: GPL-3.0-or-later
"""Access to the copies of the journals that the agents store on the nodes."""

from __future__ import annotations

import json
import shlex
from collections.abc import Mapping, Sequence
from typing import Any, Protocol

from trivet.errors import RemoteError, TrivetError
from trivet.machines.remote import Nodes
from trivet.model import Node

Line = dict[str, Any]

MAX_COMMAND_BYTES = 64 * 1024
"""Size limit for the lines sent in one command. A remote command is one argument, which Linux limits to 128 KiB."""


class JournalCopies(Protocol):
    """The nodes' copies of the journals."""

    @property
    def nodes(self) -> tuple[str, ...]: ...

    def append(self, journal: str, lines: Mapping[str, list[Line]]) -> dict[str, str | None]:
        """Append lines by node. Return, for each node that stored them, who has requested a stop."""

    def read(self, journal: str) -> dict[str, list[Line]]:
        """Return the journal's lines from each reachable node."""

    def summaries(self) -> dict[str, list[dict[str, Any]]]:
        """Return the summaries of all journals from each reachable node."""

    def request_stop(self, journal: str, by: str) -> tuple[str, ...]:
        """Ask the journal's runner to stop. Return the nodes that stored the request."""


class NodeJournals:
    """Implements :class:`JournalCopies` with ``trivet-agent journal``."""

    def __init__(self, nodes: Nodes) -> None:
        self._nodes = nodes
        self.nodes = tuple(node.name for node in nodes.environment.nodes)

    def append(self, journal: str, lines: Mapping[str, list[Line]]) -> dict[str, str | None]:
        batches = {
            name: _split_into_batches([json.dumps(line) for line in node_lines]) for name, node_lines in lines.items()
        }
        acknowledged: dict[str, str | None] = {}
        for number in range(max(map(len, batches.values()), default=0)):
            commands = {
                name: ["append", journal, *node_lines[number]]
                for name, node_lines in batches.items()
                if number < len(node_lines)
            }
            responses = self._run_agents(commands)
            for name in commands:
                if name not in responses:
                    # The missing lines are sent again with the next line.
                    batches[name] = []
                    acknowledged.pop(name, None)
                else:
                    acknowledged[name] = responses[name].get("stop_requested_by")
        return acknowledged

    def read(self, journal: str) -> dict[str, list[Line]]:
        return {name: response["lines"] for name, response in self._run_everywhere("read", journal).items()}

    def summaries(self) -> dict[str, list[dict[str, Any]]]:
        return {name: response["journals"] for name, response in self._run_everywhere("list").items()}

    def request_stop(self, journal: str, by: str) -> tuple[str, ...]:
        accepted_by = tuple(self._run_everywhere("stop", journal, "--by", by))
        if not accepted_by:
            raise TrivetError(f"cannot stop {journal}: no node accepted the stop request")
        return accepted_by

    def _run_everywhere(self, *words: str) -> dict[str, dict[str, Any]]:
        return self._run_agents(dict.fromkeys(self.nodes, words))

    def _run_agents(self, commands: Mapping[str, Sequence[str]]) -> dict[str, dict[str, Any]]:
        """Run one ``journal`` command per node in parallel. Return the responses of the nodes that did not fail."""

        def query(node: Node) -> tuple[str, dict[str, Any] | None]:
            try:
                return node.name, self._nodes.agent(node, "journal", *commands[node.name], timeout=15)
            except RemoteError:
                return node.name, None

        targets = [node for node in self._nodes.environment.nodes if node.name in commands]
        responses = self._nodes.in_parallel(query, targets)
        return {name: response for name, response in responses if response is not None}


def _split_into_batches(lines: list[str]) -> list[list[str]]:
    """Split lines into batches of at most MAX_COMMAND_BYTES. A longer line forms its own batch."""
    batches: list[list[str]] = []
    bytes_left = 0
    for line in lines:
        size = len(shlex.quote(line).encode())
        if size > bytes_left:
            batches.append([])
            bytes_left = MAX_COMMAND_BYTES
        batches[-1].append(line)
        bytes_left -= size
    return batches
