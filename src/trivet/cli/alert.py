# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet test alert``."""

from __future__ import annotations

import typer

from trivet.api import Environment
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.output import FAILED, Output


def send_test_alert(env: DefaultEnv, json: Json = False) -> None:
    """Send a test alert from every service node to every receiver.

    Uses the receivers of the last converge. Mail counts as accepted once it is queued on the node.

    Example: trivet test alert production
    """
    alerts = Environment.load(env).send_test_alert()
    lines = (": ".join(filter(None, (item.node, item.receiver, item.error or "accepted"))) for item in alerts)
    Output(json).data([item.to_dict() for item in alerts], lines)
    if any(item.error for item in alerts):
        raise typer.Exit(FAILED)
