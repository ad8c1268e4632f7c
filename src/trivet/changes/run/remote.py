# SPDX-License-Identifier: GPL-3.0-or-later
"""Run commands on the nodes during a change, and read their responses and the progress of playbooks."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from trivet.errors import ChangeHalted, RemoteError
from trivet.machines.ansible import PlaybookEvent
from trivet.machines.remote import Nodes, RemoteResult
from trivet.model import Node
from trivet.node.specs.files import BRICK

FLUSH_SECONDS = 3600.0


def query_reachable(nodes: Nodes, targets: Iterable[Node], *argv: str) -> dict[str, dict[str, Any]]:
    """Like :meth:`Nodes.agents`, but omit unreachable nodes."""
    results = nodes.in_parallel(lambda node: nodes.run_agent(node, argv), targets)
    return {result.node: nodes.parse_response(result, argv) for result in results if result.reached}


def parse_or_halt(nodes: Nodes, result: RemoteResult, argv: Sequence[str]) -> dict[str, Any]:
    try:
        return nodes.parse_response(result, argv)
    except RemoteError as error:
        raise ChangeHalted(error.message) from error


def flush_shared_files(nodes: Nodes) -> None:
    """Write the bricks to disk, because a sync of the mount does not reach them. One unreachable node heals later."""
    command = ["sync", "--file-system", str(nodes.environment.terms[BRICK])]
    results = nodes.run_on(nodes.environment.nodes, command, FLUSH_SECONDS)
    has_majority = 2 * sum(result.reached for result in results) > len(results)
    for result in results:
        if result.code != 0 and (result.reached or not has_majority):
            raise ChangeHalted(f"{result.node}: cannot write the shared files to disk: {result.reason}")


def log_roles(log: Callable[[str], None]) -> Callable[[PlaybookEvent], None]:
    """Return a playbook listener that logs the name of each role as it starts."""
    role = ""

    def listen(event: PlaybookEvent) -> None:
        nonlocal role
        if event.role and event.role != role:
            role = event.role
            log(role)

    return listen
