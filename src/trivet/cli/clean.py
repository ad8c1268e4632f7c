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
from trivet.cli.arguments import DefaultEnv, Json, Yes
from trivet.cli.output import Output, output_for
from trivet.errors import InputError, TrivetError
from trivet.model.labels import label

FLAGS_REMAIN = 1


def clean(
    env: DefaultEnv,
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
    show_flags(output, stale)
    if plan:
        _exit(stale.silent, FLAGS_REMAIN if stale.flags else 0)
    environment.check_clean(stale, force=force)
    if not stale.flags:
        _exit(stale.silent, 0)
    if not yes:
        typer.confirm("Remove these flags?", abort=True)
    cleaned = environment.clean(stale, force=force)
    show_cleaned(output, cleaned)
    if cleaned.problems or cleaned.left:
        raise TrivetError(
            "; ".join(cleaned.problems) or "some flags were not removed", f"trivet lock clean {env} --plan"
        )


def _exit(unreachable: dict[str, str], code: int) -> None:
    """Exit with the code, or fail if a node was unreachable, because the list of flags is then incomplete."""
    if unreachable:
        raise TrivetError(
            "cannot read the flags: " + "; ".join(f"{name}: {reason}" for name, reason in unreachable.items())
        )
    raise typer.Exit(code)


def show_flags(output: Output, stale: StaleFlags) -> None:
    if output.json:
        output.event("left behind", **stale.to_dict())
        return
    if stale.flags:
        output.print(_flags_table(f"{stale.environment}: flags on the nodes", stale.flags))
    elif not stale.silent:
        output.print(f"{stale.environment}: no stale flags")
    if stale.lease:
        lease = stale.lease
        output.print(Text(f"lease: {lease['owner']} since {lease['since_text']} for: {lease['purpose']}"))
    for journal in stale.interrupted:
        output.print(Text(f"journal: {journal['id']} of {journal['owner']} is {label(journal['state'])}"))
    for name, reason in stale.silent.items():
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
            until = f" at {_format_time(flag.expires)} UTC" if flag.ending else ""
            output.print(
                Text(f"{outcome}{until}: {flag.node or 'cluster'}: {flag.kind} {flag.subject} of {flag.owner}")
            )


def _flags_table(title: str, flags: Iterable[StaleFlag]) -> Table:
    table = Table("node", title=f"{title} (times in UTC)")
    for column in ("flag", "owner"):
        # Never truncate the owner: it is the value for --owner.
        table.add_column(column, overflow="fold")
    for column in ("since", "expires", "in use"):
        table.add_column(column)
    for flag in flags:
        expires = _format_time(flag.expires) + (" (expired)" if flag.expired else "")
        in_use = "ends automatically" if flag.ending else "yes: lease" if flag.leased else "no"
        cells = (
            flag.node or "cluster",
            f"{flag.kind}: {flag.what}",
            flag.owner,
            _format_time(flag.since),
            expires,
            in_use,
        )
        table.add_row(*(Text(cell) for cell in cells))
    return table


def _format_time(seconds: float | None) -> str:
    return "unknown" if seconds is None else time.strftime("%m-%d %H:%M:%S", time.gmtime(seconds))
