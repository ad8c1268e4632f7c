# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet web autoscale``."""

from __future__ import annotations

import time
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api.types import StopRequest
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.change import stop_on_signals
from trivet.cli.output import Output, output_for
from trivet.cli.progress import print_event
from trivet.errors import TrivetError

INTERVAL_SECONDS = 30


def autoscale(
    env: DefaultEnv,
    plan: Annotated[bool, typer.Option("--plan", help="Only show the decision.")] = False,
    watch: Annotated[bool, typer.Option("--watch", help=f"Repeat every {INTERVAL_SECONDS} s.")] = False,
    json: Json = False,
) -> None:
    """Scale the web nodes to the load, without prompting.

    Uses the PHP worker and CPU load, now and at this time in the last two weeks, within the limits of
    trivet_autoscale. Skips scaling during another change. Run it with --watch as a service on a machine that has the
    provider's credentials.

    Example: trivet web autoscale production --plan
    """
    output = output_for(json)
    if not watch:
        with stop_on_signals(output, after_step=True) as stop:
            _scale_once(env, output, stop, plan=plan)
        return
    Environment.load(env).check_autoscale()
    with stop_on_signals(output, after_step=True) as stop:
        while not stop.by:
            try:
                _scale_once(env, output, stop, plan=plan)
            except TrivetError as error:
                if stop.by:
                    raise
                output.event("failed", style="red", text=error.message, next_command=error.next_command)
            next_check = time.monotonic() + INTERVAL_SECONDS
            while not stop.by and time.monotonic() < next_check:
                time.sleep(0.2)


def _scale_once(env: str, output: Output, stop: StopRequest, *, plan: bool) -> None:
    environment = Environment.load(env)
    decision = environment.plan_autoscale()
    if output.json:
        output.event("decided", **decision.to_dict())
    else:
        change = "keep" if decision.wanted == decision.web_nodes else "scale to"
        output.print(
            f"{environment.label}: {'would' if plan else 'will'} {change} {decision.wanted} web nodes "
            f"(now {decision.web_nodes}): {decision.reason}"
        )
    if not plan:
        environment.autoscale(decision, listener=lambda event: print_event(output, event), stop=stop)
