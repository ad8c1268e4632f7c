# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet test mail``."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api.types import SentMail
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.output import FAILED, Output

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
    results = Environment.load(env).send_test_mail(to, node=node)
    Output(json).data([item.to_dict() for item in results], map(_format_result, results))
    if not all(item.ok for item in results):
        raise typer.Exit(FAILED)


def _format_result(item: SentMail) -> str:
    via = f" via {item.relay}" if item.relay else ""
    return f"{item.node}: {STATE_LABELS.get(item.state, item.state)}{via}: {item.said}"
