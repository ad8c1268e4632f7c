# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet restore``: have data back, from a backup or any moment after it."""

from __future__ import annotations

import datetime
import re
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import load_environment
from trivet.api.backups import LATEST, Aim, Restore, RestorePlan, RestoreReport, Wish, plan
from trivet.api.changes import refuse
from trivet.cli.arguments import Json, OnlyEnv, Yes
from trivet.cli.change import PlanOnly, show_refusals
from trivet.cli.output import Output, output_for
from trivet.cli.tell import tell
from trivet.errors import InputError, TrivetError

MOMENT = re.compile(
    r"(?P<date>\d{4}-\d\d-\d\d)[ T]+(?P<hour>\d{1,2})[:.](?P<minute>\d\d)(?:[:.](?P<second>\d\d)(?P<fraction>\.\d+)?)?"
    r" ?(?P<zone>Z|UTC|[+-]\d\d:?\d\d)?",
    re.IGNORECASE,
)
"""As Trivet prints one, and as people write one: `14.45` is a time in many countries."""
NEEDED = "say what: --database NAME, --files [PATH] or --everything"


def restore(
    env: OnlyEnv,
    backup: Annotated[str, typer.Option(metavar="ID", help="One of `trivet backup list`; else the last.")] = "",
    to: Annotated[
        str,
        typer.Option(
            metavar="MOMENT",
            help="Any moment after a backup, such as '2026-11-30 14:03:20' in UTC, or `latest`: the last change "
            "that there is. --everything takes that unless you say otherwise.",
        ),
    ] = "",
    database: Annotated[str, typer.Option(metavar="NAME", help="A database.")] = "",
    table: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="A table of it; may be given again. Needs --into.")
    ] = None,
    files: Annotated[str, typer.Option(metavar="PATH", help="Shared files: a path below the shared folder.")] = "",
    into: Annotated[
        str, typer.Option(metavar="NAME", help="Beside what is live: a new database, or another path.")
    ] = "",
    everything: Annotated[
        bool, typer.Option("--everything", help="Database and shared files, after a total loss.")
    ] = False,
    plan_only: PlanOnly = False,
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Restore a database, some tables, a folder, or everything.

    The store is read before anything live is touched, and what is replaced is kept beside. Look at the plan first.

    Examples:

    trivet restore production --database shop --into shop_yesterday --to '2026-11-30 14:03:20'

    trivet restore production --everything --plan
    """
    environment = load_environment(env)
    output = output_for(json)
    wish = _wish(backup, to, database, tuple(table or ()), files, into, everything=everything)
    made = plan(environment, wish)
    if json and not (plan_only or yes):
        raise InputError("with --json nobody can be asked: add --yes, or --plan to look only")
    if plan_only or not yes:
        _show_plan(output, made)
    if plan_only:
        return
    refuse(made)
    if not yes:
        typer.confirm("Do this?", abort=True)
    _show(output, Restore(environment, made, lambda event: tell(output, event)).apply())


def _wish(
    backup: str, to: str, database: str, tables: tuple[str, ...], files: str, into: str, *, everything: bool
) -> Wish:
    """What the options ask for.

    Raises:
        InputError: they do not go together.
    """
    if sum((bool(database), bool(files), everything)) != 1:
        raise InputError(NEEDED)
    if tables and not (database and into):
        raise InputError("--table needs --database, and --into: tables go beside the live ones")
    if everything and into:
        raise InputError("--everything has its own place: leave --into out")
    if to and files:
        raise InputError("files are as they were at a backup: name one by --backup, and leave --to out")
    aim = Aim.EVERYTHING if everything else Aim.FILES if files else Aim.BESIDE if into else Aim.DATABASE
    to = "latest" if everything and not (to or backup) else to
    return Wish(aim, backup, moment_of(to), database, tables, files.strip("/"), into)


def moment_of(text: str) -> float | None:
    """Epoch seconds of a moment in UTC; None of an empty text, and LATEST of `latest`.

    Raises:
        InputError: it is none, or lies ahead.
    """
    if not text:
        return None
    if text.strip().lower() == "latest":
        return LATEST
    try:
        moment = _parsed(text.strip())
    except ValueError as error:
        raise InputError(f"--to {text!r} is no moment: write it as '2026-11-30 14:03:20', in UTC") from error
    aware = moment if moment.tzinfo else moment.replace(tzinfo=datetime.UTC)
    if aware > datetime.datetime.now(datetime.UTC):
        raise InputError(f"--to {text!r} lies ahead: moments are in UTC, unless you write their offset")
    return aware.timestamp()


def _parsed(text: str) -> datetime.datetime:
    match = MOMENT.fullmatch(text)
    if match is None:
        if "." in text or "," in text:
            # Python takes what follows for a part of an hour.
            raise ValueError(text)
        return datetime.datetime.fromisoformat(text)
    hour, minute, second = (int(match[name] or 0) for name in ("hour", "minute", "second"))
    zone = "+00:00" if (match["zone"] or "Z").upper() in ("Z", "UTC") else match["zone"]
    time = f"{hour:02}:{minute:02}:{second:02}{match['fraction'] or ''}"
    return datetime.datetime.fromisoformat(f"{match['date']}T{time}{zone}")


def _show_plan(output: Output, made: RestorePlan) -> None:
    if output.json:
        output.data(made.to_dict())
        return
    proven = "proven" if made.backup.proven else "never proven: `trivet backup verify` tries it"
    output.print(f"{made.environment}: {made.purpose}, by backup {made.backup.id} ({proven}):")
    for name, what in made.steps.items():
        output.print(f"  {name:<10} {what}")
    output.print(f"customers notice: {made.customers}")
    if made.kept:
        output.print(f"what is replaced stays: {made.kept}")
    show_refusals(output, made.refusals)


def _show(output: Output, report: RestoreReport) -> None:
    if output.json:
        output.data({"event": "done", **report.to_dict()})
    else:
        _print_report(output, report)
    # A view may have been broken in the backup too.
    if lost := [item for item in report.result.get("missing", ()) if not item.startswith("view ")]:
        raise TrivetError(f"the tables are restored, but not: {', '.join(lost)}", "create them with trivet db sql")


def _print_report(output: Output, report: RestoreReport) -> None:
    output.print(f"{report.plan.purpose}: done in {report.seconds:.0f} s")
    table = Table("step", "seconds")
    for step, seconds in report.steps.items():
        table.add_row(step, f"{seconds:.1f}")
    output.print(table)
    if kept := report.result.get("kept") or report.plan.kept:
        output.print(f"what was replaced is kept: {kept}")
    if missing := report.result.get("missing"):
        output.print(f"the database refuses these of the backup: {', '.join(missing)}")
