# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet lock clean``: list and remove stale flags."""

from __future__ import annotations

import time
from collections.abc import Iterable
from typing import Annotated

import typer
from rich.table import Table
from rich.text import Text

from trivet.api import Environment
from trivet.api.types import Cleaned, StaleFlag, StaleFlags
from trivet.cli.arguments import Json, OnlyEnv, Yes
from trivet.cli.output import Output, output_for
from trivet.errors import InputError, TrivetError
from trivet.model.labels import label

LEFT_EXIT_CODE = 1


def clean(
    env: OnlyEnv,
    plan: Annotated[bool, typer.Option("--plan", help="Only list the flags.")] = False,
    yes: Yes = False,
    owner: Annotated[str | None, typer.Option(help="Only this owner's flags.")] = None,
    expired: Annotated[bool, typer.Option("--expired", help="Only expired flags.")] = False,
    force: Annotated[bool, typer.Option("--force", help="Include flags of an interrupted change.")] = False,
    json: Json = False,
) -> None:
    """Remove stale flags from the nodes.

    Flags are drains, forwards, releases, holds, limits and disabled units. Refused while a run holds the lease.

    Example: trivet lock clean production --plan
    """
    output = output_for(json)
    environment = Environment.load(env)
    if json and not (yes or plan):
        raise InputError("--json disables prompts: add --yes, or --plan to preview")
    stale = environment.left_behind(owner=owner, expired=expired)
    show(output, stale)
    if plan:
        _end(stale.silent, LEFT_EXIT_CODE if stale.flags else 0)
    environment.check_clean(stale, force=force)
    if not stale.flags:
        _end(stale.silent, 0)
    if not yes:
        typer.confirm("Remove these flags?", abort=True)
    cleaned = environment.clean(stale, force=force)
    show_cleaned(output, cleaned)
    if cleaned.problems or cleaned.left:
        raise TrivetError(
            "; ".join(cleaned.problems) or "some flags were not removed", f"trivet lock clean {env} --plan"
        )


def _end(silent: dict[str, str], code: int) -> None:
    """Exit with the code, or fail if a node was unreachable, because the list of flags is then incomplete."""
    if silent:
        raise TrivetError("cannot read the flags: " + "; ".join(f"{name}: {reason}" for name, reason in silent.items()))
    raise typer.Exit(code)


def show(output: Output, left: StaleFlags) -> None:
    if output.json:
        output.event("left behind", **left.to_dict())
        return
    if left.flags:
        output.print(_table(f"{left.environment}: flags on the nodes", left.flags))
    elif not left.silent:
        output.print(f"{left.environment}: no stale flags")
    if left.lease:
        lease = left.lease
        output.print(Text(f"lease: {lease['owner']} since {lease['since_text']} for: {lease['purpose']}"))
    for journal in left.interrupted:
        output.print(Text(f"journal: {journal['id']} of {journal['owner']} is {label(journal['state'])}"))
    for name, reason in left.silent.items():
        output.print(Text(f"cannot read the flags: {name}: {reason}", style="bold red"))


def show_cleaned(output: Output, cleaned: Cleaned) -> None:
    if output.json:
        output.event("cleaned", **cleaned.to_dict())
        return
    for outcome, flags in (
        ("removed", cleaned.removed),
        ("ends automatically", cleaned.ending),
        ("still set", cleaned.left),
    ):
        for flag in flags:
            until = f" at {_moment(flag.expires)} UTC" if flag.ending else ""
            output.print(
                Text(f"{outcome}{until}: {flag.node or 'cluster'}: {flag.kind} {flag.subject} of {flag.owner}")
            )


def _table(title: str, flags: Iterable[StaleFlag]) -> Table:
    table = Table("node", title=f"{title} (times in UTC)")
    for column in ("flag", "owner"):
        # Never truncate the owner: it is the value for --owner.
        table.add_column(column, overflow="fold")
    for column in ("since", "expires", "in use"):
        table.add_column(column)
    for flag in flags:
        expires = _moment(flag.expires) + (" (expired)" if flag.expired else "")
        in_use = "ends automatically" if flag.ending else "yes: lease" if flag.leased else "no"
        cells = (flag.node or "cluster", f"{flag.kind}: {flag.what}", flag.owner, _moment(flag.since), expires, in_use)
        table.add_row(*(Text(cell) for cell in cells))
    return table


def _moment(seconds: float | None) -> str:
    return "unknown" if seconds is None else time.strftime("%m-%d %H:%M:%S", time.gmtime(seconds))
