# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet web autoscale``: web nodes come and go with the load."""

from __future__ import annotations

import time
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api.types import StopRequest
from trivet.cli.arguments import Json, OnlyEnv
from trivet.cli.change import stoppable
from trivet.cli.output import Output, output_for
from trivet.cli.progress import tell
from trivet.errors import TrivetError

LOOK_SECONDS = 30


def autoscale(
    env: OnlyEnv,
    plan: Annotated[bool, typer.Option("--plan", help="Only show how many web nodes there would be, and why.")] = False,
    watch: Annotated[
        bool, typer.Option("--watch", help=f"Look again every {LOOK_SECONDS} s, until it is stopped.")
    ] = False,
    json: Json = False,
) -> None:
    """Add or take away web nodes as the load asks, within trivet_autoscale. It does not ask.

    The load is what PHP's workers and processors say, and what they said at this time of the last two weeks. Nothing is
    done during another change. Run it with --watch as a service, where the provider's credentials are.

    Example: trivet web autoscale production --plan
    """
    output = output_for(json)
    if not watch:
        with stoppable(output, after_step=True) as stop:
            _look(env, output, stop, plan=plan)
        return
    Environment.load(env).check_autoscale()
    with stoppable(output, after_step=True) as stop:
        while not stop.by:
            try:
                _look(env, output, stop, plan=plan)
            except TrivetError as error:
                if stop.by:
                    raise
                output.event("failed", style="red", text=error.message, next_command=error.next_command)
            end = time.monotonic() + LOOK_SECONDS
            while not stop.by and time.monotonic() < end:
                time.sleep(0.2)


def _look(env: str, output: Output, stop: StopRequest, *, plan: bool) -> None:
    environment = Environment.load(env)
    decision = environment.plan_autoscale()
    if output.json:
        output.event("decided", **decision.to_dict())
    else:
        change = "stay" if decision.wanted == decision.web_nodes else f"become {decision.wanted}"
        output.print(
            f"{environment.label}: {decision.web_nodes} web nodes {'would ' * plan}{change}: {decision.reason}"
        )
    if not plan:
        environment.autoscale(decision, listener=lambda event: tell(output, event), stop=stop)
