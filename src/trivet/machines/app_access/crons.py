# SPDX-License-Identifier: GPL-3.0-or-later
"""List, pause, resume and run the application's crons."""

from __future__ import annotations

from typing import Any

from trivet.errors import InputError
from trivet.machines.app_access.application import AGENT, NodeLineCallback, first_reachable_node
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.node.services.application.cron.units import STOP_SECONDS

CRON_TIMEOUT_SECONDS = 86400.0
"""An upper bound. Each cron has its own, shorter timeout."""


def list_crons(environment: Environment) -> dict[str, Any]:
    """Return each cron's name and command, the node that runs crons, and whether a change has paused them."""
    with Nodes(environment) as nodes:
        return nodes.agent(first_reachable_node(nodes), "cron", "list")


def pause_crons(environment: Environment, owner: str, seconds: float, *, stop: bool = False) -> dict[str, Any]:
    """Prevent crons from starting for ``seconds``, even across a deploy.

    Args:
        stop: Also stop the runs in progress, on every node.

    Returns:
        ``until``, in epoch seconds, and the units that were ``stopped``.
    """
    with Nodes(environment) as nodes:
        argv = ("cron", "pause", "--operator", f"--owner={owner}", f"--expires={seconds}")
        until = nodes.agent(first_reachable_node(nodes), *argv)["until"]
        stopped = [
            unit
            for node in (environment.nodes if stop else ())
            for unit in nodes.agent(node, "cron", "stop", timeout=STOP_SECONDS + 30)["stopped"]
        ]
    return {"until": until, "stopped": stopped}


def resume_crons(environment: Environment) -> bool:
    """End the pause of :func:`pause_crons`. Return whether there was one."""
    with Nodes(environment) as nodes:
        return bool(nodes.agent(first_reachable_node(nodes), "cron", "resume", "--operator")["resumed"])


def run_cron(environment: Environment, name: str, on_line: NodeLineCallback) -> int:
    """Run a cron now, outside its schedule, on the node that runs crons. Return its exit code."""
    with Nodes(environment) as nodes:
        reachable_node = first_reachable_node(nodes)
        listing = nodes.agent(reachable_node, "cron", "list")
        names = [item["name"] for item in listing["crons"]]
        if name not in names:
            raise InputError(
                f"{environment.name} has no cron {name}; it has {', '.join(names) or 'none'}",
                f"trivet cron list {environment.label}",
            )
        node = environment.node(listing["node"]) if listing["node"] else reachable_node
        argv = ["cron", "run", name]
        result = nodes.follow(node, [AGENT, *argv], lambda line: on_line(node.name, line), CRON_TIMEOUT_SECONDS)
        return int(nodes.parse_response(result, argv)["code"])
