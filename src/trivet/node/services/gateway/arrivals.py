# SPDX-License-Identifier: GPL-3.0-or-later
"""What a load balancer has sent to this node's HAProxy: the one thing that shows whether it uses the node."""

from __future__ import annotations

import csv
import io
from typing import Any

from trivet.node.health.config import HAPROXY_SOCKET, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, unix_dialogue
from trivet.node.services.proxy.collect import collect
from trivet.node.specs.gateway import BALANCER_PORTS

SECONDS = 5.0


def arrivals(config: NodeConfig) -> dict[str, Any]:
    """The counts of the present process of HAProxy; a reload begins them anew.

    Returns:
        ``running``; ``arrived``: connections by the port that the balancer took them on; ``checked_seconds``: how long
        ago the health page was asked, None when it was not.

    Raises:
        NoAnswer: HAProxy runs, and does not say.
    """
    deadline = Deadline(SECONDS)
    try:
        checked = collect(config, deadline).checked_seconds
        listed = unix_dialogue(HAPROXY_SOCKET, "show stat public 8 -1\n", deadline)
    except NotRunning:
        return {"running": False, "arrived": {}, "checked_seconds": None}
    return {"running": True, "arrived": parse_listeners(listed), "checked_seconds": checked}


def parse_listeners(answer: str) -> dict[str, int]:
    """``show stat`` of the public frontend: connections of the listeners ``balancer_80`` and ``balancer_443``.

    Raises:
        NoAnswer: one is missing. That is not the same as that nothing came.
    """
    rows = {row["svname"]: row for row in csv.DictReader(io.StringIO(answer.removeprefix("# ").strip()))}
    try:
        found = {str(port): rows[f"balancer_{port}"] for port in BALANCER_PORTS}
    except KeyError as problem:
        raise NoAnswer(f"it has no listener {problem}") from problem
    # HAProxy 2.6 has the connections of a listener where later ones have its sessions.
    return {port: int(row["conn_tot"] or row["stot"]) for port, row in found.items()}
