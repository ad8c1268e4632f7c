# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet destroy``: gives rented machines back."""

from __future__ import annotations

import sys
from dataclasses import asdict
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.cli.arguments import Env, Json
from trivet.cli.change import REFUSED, PlanOnly
from trivet.cli.output import output_for
from trivet.cli.progress import task
from trivet.errors import InputError


def destroy(
    env: Env,
    plan: PlanOnly = False,
    confirm: Annotated[
        str | None, typer.Option(metavar="NAME", help="The name of the environment, instead of being asked for it.")
    ] = None,
    json: Json = False,
) -> None:
    """Remove all that Trivet has rented for an environment: servers, volumes, addresses, load balancer. Data is lost.

    Only what has the label of this inventory is removed. Asks for the name of the environment. The inventory folder and
    backups in a store elsewhere stay. If something is left, run it again.

    Example: trivet destroy shop --plan
    """
    output = output_for(json)
    if confirm is None and not plan and (json or not sys.stdin.isatty()):
        raise InputError("nobody can be asked for the name here: add --confirm NAME, or --plan to look only")
    environment = Environment.load(env)
    if confirm is not None:
        _check_name(confirm, environment.name)
    prepared = environment.prepare_destroy(listener=task(output, "hetzner"))
    things, refusals = prepared.resources, prepared.refusals
    listed = [asdict(thing) for thing in things]
    if json:
        reasons = [{"reason": reason, "next_command": None} for reason in refusals]
        output.event("plan", environment=environment.name, things=listed, refusals=reasons)
    else:
        output.print(f"{environment.name}: {'removed for good are' if things else 'nothing of it is at Hetzner'}")
        for line in (*(f"  {item.kind} {item.name}" for item in things), *(f"refused: {why}" for why in refusals)):
            output.print(line)
    if plan:
        raise typer.Exit(REFUSED if refusals else 0)
    prepared.check()
    if confirm is None:
        _check_name(typer.prompt("The shop and its data go. Type the name of the environment"), environment.name)
    prepared.apply()
    output.event("destroyed", environment=environment.name, things=listed, text=f"removed: {len(things)}; left: 0")


def _check_name(said: str, name: str) -> None:
    if said.strip() != name:
        raise InputError(f"the environment is called {name}, not {said!r}; nothing was touched")
