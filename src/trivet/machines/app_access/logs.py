# SPDX-License-Identifier: GPL-3.0-or-later
"""Read logs from all nodes in parallel."""

from __future__ import annotations

import subprocess
from concurrent.futures import ThreadPoolExecutor

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.application import AGENT, NodeLineCallback
from trivet.machines.app_access.streams import ErrorOutput
from trivet.machines.remote import Nodes, node_command
from trivet.model import Environment, Node


def log_names(environment: Environment) -> tuple[str, ...]:
    """Return the names of the logs available on any reachable node."""
    with Nodes(environment) as nodes:
        results = nodes.in_parallel(lambda node: nodes.run_agent(node, ("logs",)), environment.machines)
        responses = [nodes.parse_response(result, ("logs",)) for result in results if result.reached]
    if not responses:
        raise RemoteError(f"no node of {environment.name} is reachable", f"trivet status {environment.label}")
    return tuple(dict.fromkeys(name for result in responses for name in result["logs"]))


def read_log(
    environment: Environment, name: str, node: str, lines: int, *, follow: bool, on_line: NodeLineCallback
) -> dict[str, str]:
    """Read a log from one node, or from all nodes if ``node`` is empty.

    Args:
        lines: The number of most recent lines per node.
        follow: Keep reading new lines until the process is terminated.
        on_line: Called from one thread per node.

    Returns:
        The error message of each node whose log could not be read.
    """
    known = log_names(environment)
    if name not in known:
        raise InputError(f"{environment.name} has no log {name}; it has {', '.join(known)}")
    targets = (environment.node(node),) if node else environment.machines
    argv = [AGENT, "logs", name, "--lines", str(lines), *(["--follow"] if follow else [])]

    def read(target: Node) -> str:
        command = node_command(target, argv, terminal=False).read
        with ErrorOutput() as stderr, command.running(stdout=subprocess.PIPE, stderr=stderr.stream) as process:
            assert process.stdout is not None
            for line in process.stdout:
                on_line(target.name, line.decode(errors="replace").rstrip("\n"))
            return stderr.problem(process.wait())

    with ThreadPoolExecutor(max_workers=len(targets)) as pool:
        problems = dict(zip([target.name for target in targets], pool.map(read, targets), strict=True))
    return {name: problem for name, problem in problems.items() if problem}
