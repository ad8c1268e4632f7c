# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet db``: the application's database."""

from __future__ import annotations

import sys
import time
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer

from trivet.api import Database, Environment
from trivet.api._cli import describe_removed, is_production
from trivet.api.types import Event, Transferred
from trivet.cli.app_access import ApplicationName, NodeName
from trivet.cli.arguments import Inner, Json, Yes
from trivet.cli.output import Output, output_for
from trivet.cli.progress import event_line
from trivet.errors import InputError

MIB = 1024 * 1024
TOLD_EVERY_SECONDS = 5.0

app = typer.Typer(no_args_is_help=True, help="The application's database: SQL, dumps and loads.")

Relationship = Annotated[
    str, typer.Option("--relationship", "-r", metavar="NAME", help="Which one, by its name in the application's file.")
]


@app.command("sql")
def sql(
    env: Inner,
    query: Annotated[str, typer.Argument(metavar="[QUERY]", help="Run this; else type, or pipe SQL in.")] = "",
    relationship: Relationship = "database",
    node: NodeName = "",
    application: ApplicationName = "",
) -> None:
    """Open a client of the database, with the application's own account.

    Example: trivet db sql production "SELECT COUNT(*) FROM sales_order"
    """
    database = Database(Environment.locate(env), relationship, node=node, application=application)
    database.exec_client(query, terminal=sys.stdin.isatty() and not query)


@app.command("dump")
def dump(
    env: Inner,
    file: Annotated[
        Path | None,
        typer.Option("--file", "-f", metavar="FILE", help="Where to; `-` is standard output, *.gz is compressed."),
    ] = None,
    table: Annotated[
        list[str] | None, typer.Option("--table", metavar="NAME", help="Only this one, or `sales_*`; repeatable.")
    ] = None,
    exclude_table: Annotated[
        list[str] | None, typer.Option("--exclude-table", metavar="NAME", help="Not this one; repeatable.")
    ] = None,
    schema_only: Annotated[bool, typer.Option("--schema-only", help="The tables without their rows.")] = False,
    packed: Annotated[bool, typer.Option("--gzip", "-z", help="Compress it, whatever it is called.")] = False,
    relationship: Relationship = "database",
    node: NodeName = "",
    application: ApplicationName = "",
    json: Json = False,
) -> None:
    """Write the database as SQL: one snapshot of it, read beside customers and without a lock on the writer.

    Example: trivet db dump production --exclude-table 'report_*' --file shop.sql.gz
    """
    environment = Environment.locate(env)
    output = output_for(json)
    label = environment.label.replace(":", "-")
    target = file or Path(f"{label}-{relationship}-{time.strftime('%Y%m%d-%H%M%S')}.sql.gz")
    to_file = str(target) != "-"
    Database(environment, relationship, node=node, application=application).dump(
        target if to_file else sys.stdout.buffer,
        tables=table or (),
        exclude_tables=exclude_table or (),
        schema_only=schema_only,
        compress=packed,
        listener=_Progress(output, {"dump": "MiB of SQL"} if to_file else {}),
    )
    if not to_file:
        return
    size = target.stat().st_size
    if json:
        output.data({"file": str(target), "bytes": size})
    else:
        output.print(f"{target}: {size / MIB:.1f} MiB")


@app.command("load")
def load(
    env: Inner,
    file: Annotated[
        Path, typer.Argument(metavar="[FILE]", help="A dump, also by gzip or zstd; `-` is standard input.")
    ] = Path("-"),
    replace: Annotated[
        bool, typer.Option("--replace", help="Also remove the tables that the dump does not have.")
    ] = False,
    partial: Annotated[bool, typer.Option("--partial", help="Take a dump that lacks its last lines.")] = False,
    relationship: Relationship = "database",
    node: NodeName = "",
    application: ApplicationName = "",
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Load a dump: each of its tables replaces the table of that name.

    It is loaded into a scratch database, verified, and swapped in at once. A failure changes nothing. What it
    replaces is kept: see `trivet db previous`. SQL that creates and drops no table runs in the database itself.

    A truncated dump is refused. A dump of another server is translated: definers, database name, collations, engines.
    Production needs --yes.

    Example: trivet db load staging shop.sql.gz --replace
    """
    environment = Environment.locate(env)
    output = output_for(json)
    from_file = str(file) != "-"
    if from_file and not file.is_file():
        raise InputError(f"{file} is not a file")
    database = Database(environment, relationship, node=node, application=application)
    name = f"the database {database.name} of {environment.name}"
    what = f"{'all ' if replace else ''}tables in {name}"
    if not yes:
        _require_prompt(environment, f"replace {what}", can_ask=from_file and not json)
    unit = f"of {file.stat().st_size / MIB:.0f} MiB" if from_file else "MiB"
    started, progress = time.monotonic(), _Progress(output, {"check": f"{unit} checked", "load": unit})

    def approve(warnings: list[str]) -> None:
        nonlocal started
        if not yes:
            for line in warnings:
                output.print(line)
            typer.confirm(f"Replace {what} by those of {file}?", abort=True)
        started = time.monotonic()

    source = file if from_file else sys.stdin.buffer
    loaded = database.load(source, replace=replace, partial=partial, approve=approve, listener=progress)
    seconds = time.monotonic() - started
    if json:
        output.data({"database": name, "bytes": progress.count, "seconds": round(seconds, 1), **vars(loaded)})
        return
    for change, number in loaded.changes.items():
        output.print(f"{change}: {number}")
    if loaded.removed_tables:
        output.print(f"removed {describe_removed(loaded.removed_tables)}")
    output.print(f"{name}: loaded {progress.count / MIB:.1f} MiB in {seconds:.0f} s, {loaded.tables} tables")
    if loaded.previous:
        output.print(f"the replaced tables are kept; to restore or remove them: trivet db previous {env}")


def _require_prompt(environment: Environment, action: str, *, can_ask: bool) -> None:
    if is_production(environment.description):
        raise InputError(f"this would {action}, which is production", "add --yes if you mean it")
    if not can_ask or not sys.stdin.isatty():
        raise InputError(f"there is no terminal to confirm that this should {action}", "add --yes")


@app.command("previous")
def previous(
    env: Inner,
    restore: Annotated[bool, typer.Option("--restore", help="Swap it with the tables that replaced it.")] = False,
    remove: Annotated[bool, typer.Option("--remove", help="Drop it, to free its disk space.")] = False,
    relationship: Relationship = "database",
    application: ApplicationName = "",
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Show, restore or remove what the last `db load` has replaced.

    It is kept until you remove it, or until the next load has been verified. A second --restore undoes the first.

    Example: trivet db previous staging --restore
    """
    if restore and remove:
        raise InputError("--restore and --remove exclude each other")
    environment, output = Environment.locate(env), output_for(json)
    database = Database(environment, relationship, application=application)
    if restore or remove:
        action = f"{'restore' if restore else 'remove'} the previous database of {environment.name}"
        if not yes:
            _require_prompt(environment, action, can_ask=not json)
            typer.confirm(f"{action[0].upper()}{action[1:]}?", abort=True)
        (database.restore_previous if restore else database.remove_previous)()
    found = database.previous()
    if json:
        output.data({"previous": found and asdict(found)})
    elif found is None:
        output.print(f"{environment.name} has no previous database")
    elif restore:
        output.print(f"restored; {found.database} now has the loaded tables\nnext: trivet redeploy {env}")
    else:
        size = f"{len(found.tables)} tables, about {found.size_bytes / MIB:.0f} MiB"
        output.print(f"{found.database}: {size}, replaced at {found.replaced_at or 'an unknown time'}")
        output.print(f"next: trivet db previous {env} --restore, or --remove")


class _Progress:
    """Prints log lines, and every few seconds the size that a step has processed.

    Args:
        units: What follows that size, by step. Other steps are not printed.
    """

    def __init__(self, output: Output, units: dict[str, str]) -> None:
        self.count = 0
        self._output = output
        self._units = units
        self._printed_at = time.monotonic()

    def __call__(self, event: Event) -> None:
        if not isinstance(event, Transferred):
            self._output.event("progress", text=event_line(event))
            return
        self.count = event.count
        if event.step in self._units and time.monotonic() - self._printed_at > TOLD_EVERY_SECONDS:
            self._printed_at = time.monotonic()
            self._output.event("progress", text=f"{event.count // MIB} {self._units[event.step]}")
