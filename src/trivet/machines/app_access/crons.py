# SPDX-License-Identifier: GPL-3.0-or-later
"""The crons of the application: listed, paused, or run at once."""

from __future__ import annotations

from typing import Any

from trivet.errors import InputError
from trivet.machines.app_access.application import AGENT, Tell, first
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.services.application.cron.units import STOP_SECONDS

CRON_SECONDS = 86400.0
"""At most: the cron's own limit is shorter."""


def crons(environment: Environment) -> dict[str, Any]:
    """The crons: each one's name and command, the node that runs them, and whether a change has them wait."""
    with Nodes(environment) as nodes:
        return nodes.agent(first(nodes), "cron", "list")


def pause_crons(environment: Environment, owner: str, seconds: float, *, stop: bool = False) -> dict[str, Any]:
    """Start no cron for a time, also after a deploy.

    Args:
        stop: Also stop the runs in progress, on every node.

    Returns:
        ``until``, in epoch seconds, and the units that were ``stopped``.
    """
    with Nodes(environment) as nodes:
        words = ("cron", "pause", "--operator", f"--owner={owner}", f"--expires={seconds}")
        until = nodes.agent(first(nodes), *words)["until"]
        stopped = [
            unit
            for node in (environment.nodes if stop else ())
            for unit in nodes.agent(node, "cron", "stop", timeout=STOP_SECONDS + 30)["stopped"]
        ]
    return {"until": until, "stopped": stopped}


def resume_crons(environment: Environment) -> bool:
    """End the pause of :func:`pause_crons`. Return whether there was one."""
    with Nodes(environment) as nodes:
        return bool(nodes.agent(first(nodes), "cron", "resume", "--operator")["resumed"])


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
