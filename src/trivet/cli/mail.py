# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet mail``: whether messages leave the shop."""

from __future__ import annotations

from typing import Annotated

import typer

from trivet.api import Environment
from trivet.cli.arguments import Json, OnlyEnv
from trivet.cli.output import output_for

FAILED = 1


def send_test_mail(
    env: OnlyEnv,
    to: Annotated[str, typer.Option(metavar="ADDRESS", help="Who gets the messages: you.")],
    node: Annotated[str, typer.Option(metavar="NODE", help="From this machine alone, and not from each.")] = "",
    json: Json = False,
) -> None:
    """Send a message from every machine, as the shop does, and show what the relay answers.

    Exit code 1 when the relay has not taken one. A message that waits is tried again for five days.

    Example: trivet test mail production --to you@example.com
    """
    environment = Environment.load(env)
    output = output_for(json)
    found = environment.send_test_mail(to, node=node)
    if json:
        output.data([item.to_dict() for item in found])
    else:
        for item in found:
            by = f" by {item.relay}" if item.relay else ""
            output.print(f"{item.node}: {item.state}{by}: {item.said}")
    if not all(item.ok for item in found):
        raise typer.Exit(FAILED)
