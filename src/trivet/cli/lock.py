# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet lock``: remove stale flags, or run a program under the environment's lease."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Annotated

import typer
from rich.table import Table
from rich.text import Text

from trivet.api import Environment, run_exclusively
from trivet.api.types import Cleaned, StaleFlag, StaleFlags
from trivet.cli.arguments import DefaultEnv, Env, Json, Yes
from trivet.cli.output import Output, format_short_time
from trivet.errors import TrivetError
from trivet.model.labels import label
from trivet.signals import interrupt_on_termination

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
    output = Output(json)
    environment = Environment.load(env)
    output.check_prompt(yes or plan, "--plan")
    stale = environment.left_behind(owner=owner, expired=expired)
    show_flags(output, stale)
    if plan:
        _exit(stale.silent, FLAGS_REMAIN if stale.flags else 0)
    environment.check_clean(stale, force=force)
    if not stale.flags:
        _exit(stale.silent, 0)
    output.confirm("Remove these flags?", yes)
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
            until = f" at {format_short_time(flag.expires)} UTC" if flag.ending else ""
            output.print(
                Text(f"{outcome}{until}: {flag.node or 'cluster'}: {flag.kind} {flag.subject} of {flag.owner}")
            )


def _flags_table(title: str, flags: Iterable[StaleFlag]) -> Table:
    table = Table("node", "flag", "owner", "since", "expires", "in use", title=f"{title} (times in UTC)")
    for flag in flags:
        expires = format_short_time(flag.expires) + (" (expired)" if flag.expired else "")
        in_use = "ends automatically" if flag.ending else "yes: lease" if flag.leased else "no"
        cells = (
            flag.node or "cluster",
            f"{flag.kind}: {flag.what}",
            flag.owner,
            format_short_time(flag.since),
            expires,
            in_use,
        )
        table.add_row(*map(Text, cells))
    return table


def exclusive(
    env: Env,
    command: Annotated[list[str], typer.Argument(metavar="-- COMMAND…", help="Program and arguments.")],
    purpose: Annotated[str, typer.Option(help="Reason, shown when a change is refused.")] = "",
    hands_off: Annotated[bool, typer.Option("--pause-repairs", help="Also pause the agents' repairs.")] = False,
) -> None:
    """Run a program while holding the environment's lease.

    Changes are refused until it exits. The program is stopped if the lease is lost. Exits with the program's code.

    Example: trivet lock run production --purpose "nightly backup" -- /usr/local/bin/backup --full
    """
    output = Output(False)
    # A program must not outlive the lease that it runs under.
    with interrupt_on_termination():
        code = run_exclusively(
            Environment.load(env).description,
            command,
            purpose or f"running {command[0]}",
            hands_off=hands_off,
            tell=lambda text: output.event("lease", text=text),
        )
    raise typer.Exit(code)
