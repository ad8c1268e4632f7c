# SPDX-License-Identifier: GPL-3.0-or-later
"""The crons of the application: listed, or run at once."""

from __future__ import annotations

from typing import Any

from trivet.errors import InputError
from trivet.machines.inside.application import AGENT, Tell, first
from trivet.machines.remote import Nodes
from trivet.model import Environment

CRON_SECONDS = 86400.0
"""At most: the cron's own limit is shorter."""


def crons(environment: Environment) -> dict[str, Any]:
    """The crons: each one's name and command, the node that runs them, and whether a change has them wait."""
    with Nodes(environment) as nodes:
        return nodes.agent(first(nodes), "cron", "list")


def run_cron(environment: Environment, name: str, say: Tell) -> int:
    """Run a cron now, beside its schedule, on the node that runs them. Its exit code.

    Args:
        say: takes each line that it says.

    Raises:
        InputError: there is none of that name.
        RemoteError: the node does not answer.
    """
    with Nodes(environment) as nodes:
        some = first(nodes)
        known = nodes.agent(some, "cron", "list")
        names = [item["name"] for item in known["crons"]]
        if name not in names:
            raise InputError(
                f"{environment.name} has no cron {name}; it has {', '.join(names) or 'none'}",
                f"trivet cron list {environment.label}",
            )
        node = environment.node(known["node"]) if known["node"] else some
        words = ["cron", "run", name]
        result = nodes.follow(node, [AGENT, *words], lambda line: say(node.name, line), CRON_SECONDS)
        return int(nodes.answer(result, words)["code"])
