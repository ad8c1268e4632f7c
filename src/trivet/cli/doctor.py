# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet doctor``: what would go wrong, told beforehand."""

from __future__ import annotations

import typer
from rich.text import Text

from trivet.api import Environment
from trivet.api.types import Problem
from trivet.cli.arguments import Json, OnlyEnv
from trivet.cli.output import output_for

STOPS = 2


def doctor(env: OnlyEnv, json: Json = False) -> None:
    """Say what would go wrong on your machines, and what to do about it. Leaves nothing changed.

    Before the first converge one node has a free gateway address for two seconds, to find out which gateway mode fits.
    `converge` asks all the rest before it touches anything. Exit code 0: nothing stops a converge; 2: something does.

    Example: trivet doctor production
    """
    output = output_for(json)
    environment = Environment.load(env)
    found = environment.doctor()
    if json:
        output.data(found.to_dict())
    else:
        for problem in found.problems:
            output.print(_told(problem))
        if fit := found.gateway:
            output.print(f"gateway: {f'mode {fit.mode} fits' if fit.mode else 'no mode is proven'}: {fit.reason}")
        count = len(found.stops)
        summary = f"{count} to mend before a converge" if count else "nothing stops a converge"
        output.print(f"{environment.name}: {summary}" + ("" if count else f"\n  next: trivet converge {env}"))
    raise typer.Exit(STOPS if found.stops else 0)


def _told(problem: Problem) -> Text:
    told = Text("mend: " if problem.stops else "note: ", style="bold red" if problem.stops else "dim")
    told.append(f"{problem.node or 'all'}: {problem.reason}", style="default")
    return told.append(f"\n  next: {problem.next_command}", style="default")
