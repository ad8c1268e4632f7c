# SPDX-License-Identifier: GPL-3.0-or-later
"""The logs of all nodes, read at once."""

from __future__ import annotations

import subprocess
from concurrent.futures import ThreadPoolExecutor

from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.application import AGENT, Tell
from trivet.machines.app_access.streams import ErrorOutput
from trivet.machines.remote import Nodes, node_command
from trivet.model import Environment, Node


def log_names(environment: Environment) -> tuple[str, ...]:
    """The logs that `logs` takes, of any node that answers."""
    with Nodes(environment) as nodes:
        answers = nodes.at_once(lambda node: nodes.asked(node, ("logs",)), environment.machines)
        reached = [nodes.answer(answer, ("logs",)) for answer in answers if answer.reached]
    if not reached:
        raise RemoteError(f"no node of {environment.name} answers", f"trivet status {environment.label}")
    return tuple(dict.fromkeys(name for answer in reached for name in answer["logs"]))


def read_log(environment: Environment, name: str, node: str, lines: int, *, follow: bool, say: Tell) -> dict[str, str]:
    """Read a log of all nodes at once, or of one.

    Args:
        lines: how many of each, the last ones.
        follow: whether to go on with every new line, until the process is ended.
        say: takes each line; called from one thread for each node.

    Returns:
        nodes that gave none, and why.

    Raises:
        InputError: there is no such log or node.
    """
    known = log_names(environment)
    if name not in known:
        raise InputError(f"{environment.name} has no log {name}; it has {', '.join(known)}")
    chosen = (environment.node(node),) if node else environment.machines
    words = [AGENT, "logs", name, "--lines", str(lines), *(["--follow"] if follow else [])]

    def read(one: Node) -> str:
        command = node_command(one, words, terminal=False).read
        with ErrorOutput() as said, command.running(stdout=subprocess.PIPE, stderr=said.stream) as process:
            assert process.stdout is not None
            for line in process.stdout:
                say(one.name, line.decode(errors="replace").rstrip("\n"))
            return said.problem(process.wait())

    with ThreadPoolExecutor(max_workers=len(chosen)) as pool:
        problems = dict(zip([one.name for one in chosen], pool.map(read, chosen), strict=True))
    return {name: problem for name, problem in problems.items() if problem}
