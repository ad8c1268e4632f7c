# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet alert``: who hears of trouble."""

from __future__ import annotations

import typer

from trivet.api import Environment
from trivet.cli.arguments import Json, OnlyEnv
from trivet.cli.output import output_for

FAILED = 1


def send_test_alert(env: OnlyEnv, json: Json = False) -> None:
    """Have every service node send a test alert to every receiver.

    The nodes know the receivers of the last converge. Exit code 1 when one has not taken its alert. A mail counts as
    taken once it is in the node's queue: `trivet test mail` follows one to the relay.

    Example: trivet test alert production
    """
    found, output = Environment.load(env).send_test_alert(), output_for(json)
    if json:
        output.data([item.to_dict() for item in found])
    else:
        for item in found:
            output.print(": ".join(filter(None, (item.node, item.receiver, item.error or "taken"))))
    if any(item.error for item in found):
        raise typer.Exit(FAILED)
