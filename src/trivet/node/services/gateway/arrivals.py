# SPDX-License-Identifier: GPL-3.0-or-later
"""Count the connections from a load balancer. They are the only evidence of whether it uses this node."""

from __future__ import annotations

from typing import Any

from trivet.node.health.config import HAPROXY_SOCKET, NodeConfig
from trivet.node.health.external import Deadline, NoAnswer, NotRunning, unix_request
from trivet.node.services.proxy.collect import collect, stat_rows
from trivet.node.specs.gateway import BALANCER_PORTS

SECONDS = 5.0


def balancer_statistics(config: NodeConfig) -> dict[str, Any]:
    """Return the counters of the current HAProxy worker. A reload resets them.

    Returns:
        ``running``: whether HAProxy runs. ``arrived``: connections by balancer port. ``checked_seconds``: the time
        since the last request for the health page, or None.

    Raises:
        NoAnswer: HAProxy is running but not responding.
    """
    deadline = Deadline(SECONDS)
    try:
        checked = collect(config, deadline).checked_seconds
        response = unix_request(HAPROXY_SOCKET, "show stat public 8 -1\n", deadline)
    except NotRunning:
        return {"running": False, "arrived": {}, "checked_seconds": None}
    return {"running": True, "arrived": parse_listeners(response), "checked_seconds": checked}


def parse_listeners(response: str) -> dict[str, int]:
    """Parse the connection counts of the listeners ``balancer_80`` and ``balancer_443`` from ``show stat``.

    Raises:
        NoAnswer: A listener is missing, which must not be mistaken for zero connections.
    """
    rows = {row["svname"]: row for row in stat_rows(response)}
    try:
        listeners = {str(port): rows[f"balancer_{port}"] for port in BALANCER_PORTS}
    except KeyError as error:
        raise NoAnswer(f"the listener {error} is missing") from error
    # HAProxy 2.6 reports a listener's connections in the column that later versions use for sessions.
    return {port: int(row["conn_tot"] or row["stot"]) for port, row in listeners.items()}
