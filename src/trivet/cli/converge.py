# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet converge``: apply the inventory to the nodes."""

from __future__ import annotations

import time
from collections.abc import Sequence
from dataclasses import asdict
from typing import Annotated

import typer
from rich.text import Text

from trivet.api import Environment, PlaybookEvent, types
from trivet.cli.arguments import DefaultEnv, Json
from trivet.cli.output import Output
from trivet.errors import InputError


def converge(
    env: DefaultEnv,
    limit: Annotated[
        list[str] | None,
        typer.Option(metavar="NODE", help="Only this node. Repeatable."),
    ] = None,
    check: Annotated[bool, typer.Option("--check", help="Only report what would change.")] = False,
    diff: Annotated[bool, typer.Option("--diff", help="Show changed lines.")] = False,
    verbose: Annotated[bool, typer.Option("--verbose", "-v", help="Print Ansible's output.")] = False,
    json: Json = False,
    tags: Annotated[
        list[str] | None,
        typer.Option(metavar="ROLE,…", help="Only these roles, such as haproxy,nginx."),
    ] = None,
    regenerate_secret: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Replace a lost secret that the nodes use."),
    ] = None,
    full: Annotated[bool, typer.Option("--full", help="Also run the roles that have not changed.")] = False,
) -> None:
    """Install and configure the nodes from the inventory.

    Runs the checks of `trivet doctor`, then the roles whose settings, files or services differ from the last converge.
    The first run generates secrets into a vault file in the inventory.

    Example: trivet converge production --check --diff
    """
    output = Output(json)
    if verbose and json:
        raise InputError("--json and --verbose are mutually exclusive")
    environment = Environment.load(env)
    roles = [tag.strip() for value in tags or () for tag in value.split(",")]
    converge_environment(
        environment,
        output,
        check=check,
        diff=diff,
        verbose=verbose,
        limit=limit or (),
        tags=roles,
        regenerate_secrets=regenerate_secret or (),
        full=full,
    )


def converge_environment(
    environment: Environment,
    output: Output,
    *,
    check: bool = False,
    diff: bool = False,
    verbose: bool = False,
    limit: Sequence[str] = (),
    tags: Sequence[str] = (),
    regenerate_secrets: Sequence[str] = (),
    full: bool = False,
) -> None:
    started = time.monotonic()
    progress = RoleProgress(output, check=check, diff=diff, tasks=not verbose)
    result = environment.converge(
        check=check,
        diff=diff,
        verbose=verbose,
        limit=limit,
        tags=tags,
        listener=progress,
        full=full,
        on_drift=lambda drift: _report_drift(output, drift),
        regenerate_secrets=regenerate_secrets,
        on_generated_secrets=lambda names: output.event(
            "secrets", names=names, text=f"generated secrets: {', '.join(names)}"
        ),
    )
    seconds = round(time.monotonic() - started, 1)
    output.event(
        "converged",
        environment=environment.name,
        changed=result.changed,
        seconds=seconds,
        text=f"{'checked: would change' if check else 'converged: changed'}={result.changed} in {seconds:.0f} s",
    )


def _report_drift(output: Output, drift: list[types.Drift]) -> None:
    for reason in dict.fromkeys(item.reason for item in drift):
        roles = list(dict.fromkeys(item.role for item in drift if item.reason == reason))
        nodes = list(dict.fromkeys(item.node for item in drift if item.reason == reason and item.node))
        place = f" on {', '.join(nodes)}" if nodes else ""
        output.event("drift", roles=roles, nodes=nodes, reason=reason, text=f"{', '.join(roles)}{place}: {reason}")


class RoleProgress:
    """Prints each task that was not skipped. A terminal also shows the running one. JSON has every event."""

    def __init__(self, output: Output, *, check: bool = False, diff: bool = False, tasks: bool = True) -> None:
        self._output = output
        self._check = check
        self._diff = diff
        self._tasks = tasks
        self._unprinted = ""

    def __call__(self, event: PlaybookEvent) -> None:
        if self._output.json:
            self._output.event("task", **asdict(event))
            return
        if event.state == "begins":
            parts = ["converge", event.role, event.task.rpartition(" : ")[2]]
            self._unprinted = ": ".join(filter(None, parts)) if self._tasks else ""
            self._output.show_running(self._unprinted)
            return
        if self._unprinted:
            self._output.event("task", text=self._unprinted)
            self._unprinted = ""
        if event.state in ("failed", "unreachable"):
            self._output.event("failure", text=f"{event.node}: {event.role}: {event.task}: {event.state}")
        elif event.state == "changed" and (self._check or self._diff):
            outcome = "would change" if self._check else "changed"
            self._output.event("change", text=f"{event.node}: {event.role}: {event.task}: {outcome}")
            if self._diff and event.diff:
                self._output.print(Text(event.diff))
