# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet destroy``: delete an environment's resources at the provider."""

from __future__ import annotations

import sys
from dataclasses import asdict
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.cli.arguments import Env, Json, PlanOnly
from trivet.cli.change import REFUSED
from trivet.cli.output import Output
from trivet.cli.progress import task_listener
from trivet.errors import InputError


def destroy(
    env: Env,
    plan: PlanOnly = False,
    confirm: Annotated[str | None, typer.Option(metavar="NAME", help="Environment name, to skip the prompt.")] = None,
    json: Json = False,
) -> None:
    """Delete an environment's machines and data at the provider.

    Deletes the servers, volumes, addresses and load balancer that carry this inventory's label. The inventory and
    external backups are kept. Run it again if anything remains.

    Example: trivet destroy shop --plan
    """
    output = Output(json)
    if confirm is None and not plan and (json or not sys.stdin.isatty()):
        raise InputError("cannot prompt for the environment name: add --confirm NAME, or --plan to preview")
    environment = Environment.load(env)
    if confirm is not None:
        _check_name(confirm, environment.name)
    prepared = environment.prepare_destroy(listener=task_listener(output, "hetzner"))
    resources, refusals = prepared.resources, prepared.refusals
    listed = [asdict(resource) for resource in resources]
    if json:
        reasons = [{"reason": reason, "next_command": None} for reason in refusals]
        output.event("plan", environment=environment.name, things=listed, refusals=reasons)
    else:
        output.print(f"{environment.name}: {'will permanently delete' if resources else 'no resources at Hetzner'}")
        output.print(f"  {item.kind} {item.name}" for item in resources)
        output.print(f"refused: {reason}" for reason in refusals)
    if plan:
        raise typer.Exit(REFUSED if refusals else 0)
    prepared.check()
    if confirm is None:
        _check_name(typer.prompt("This deletes the shop and its data. Type the environment name"), environment.name)
    prepared.apply()
    output.event(
        "destroyed", environment=environment.name, things=listed, text=f"deleted: {len(resources)}; remaining: 0"
    )


def _check_name(entered: str, name: str) -> None:
    if entered.strip() != name:
        raise InputError(f"the environment is named {name}, not {entered!r}; nothing was changed")
