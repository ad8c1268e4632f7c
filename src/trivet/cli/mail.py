# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet test mail``."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import Environment
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.output import output_for

FAILED = 1
STATE_LABELS = {"taken": "accepted", "waits": "deferred", "refused": "rejected"}


def send_test_mail(
    env: DefaultEnv,
    to: Annotated[str, typer.Option(metavar="ADDRESS", help="Recipient.")],
    node: Annotated[str, typer.Option(metavar="NODE", help="Only from this node.")] = "",
    json: Json = False,
) -> None:
    """Send a test mail from every node and show the relay's response.

    A deferred message is retried for five days.

    Example: trivet test mail production --to you@example.com
    """
    environment = Environment.load(env)
    output = output_for(json)
    results = environment.send_test_mail(to, node=node)
    if json:
        output.data([item.to_dict() for item in results])
    else:
        for item in results:
            via = f" via {item.relay}" if item.relay else ""
            output.print(f"{item.node}: {STATE_LABELS.get(item.state, item.state)}{via}: {item.said}")
    if not all(item.ok for item in results):
        raise typer.Exit(FAILED)
