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
from trivet.cli.arguments import ApplicationName, EnvOrBranch, Json, NodeName, Relationship, Yes
from trivet.cli.output import MIB, Output
from trivet.cli.progress import format_event
from trivet.errors import InputError

PROGRESS_INTERVAL_SECONDS = 5.0

app = typer.Typer(no_args_is_help=True, help="Query, dump and load the application's database.")


@app.command("sql")
def sql(
    env: EnvOrBranch,
    query: Annotated[str, typer.Argument(metavar="[QUERY]", help="Default: read standard input.")] = "",
    relationship: Relationship = "database",
    node: NodeName = "",
    application: ApplicationName = "",
) -> None:
    """Open a database client as the application's user.

    Example: trivet db sql production "SELECT COUNT(*) FROM sales_order"
    """
    database = Database(Environment.locate(env), relationship, node=node, application=application)
    database.exec_client(query, terminal=sys.stdin.isatty() and not query)


@app.command("dump")
def dump(
    env: EnvOrBranch,
    file: Annotated[
        Path | None,
        typer.Option("--file", "-f", metavar="FILE", help="Output file; `-` is stdout, *.gz is compressed."),
    ] = None,
    table: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="Only this table or pattern. Repeatable.")
    ] = None,
    exclude_table: Annotated[
        list[str] | None, typer.Option(metavar="NAME", help="Skip this table. Repeatable.")
    ] = None,
    schema_only: Annotated[bool, typer.Option("--schema-only", help="Omit the rows.")] = False,
    packed: Annotated[bool, typer.Option("--gzip", "-z", help="Always compress.")] = False,
    relationship: Relationship = "database",
    node: NodeName = "",
    application: ApplicationName = "",
    json: Json = False,
) -> None:
    """Dump a consistent snapshot without locking the writer.

    Example: trivet db dump production --exclude-table 'report_*' --file shop.sql.gz
    """
    environment = Environment.locate(env)
    output = Output(json)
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
    if to_file:
        size = target.stat().st_size
        output.data({"file": str(target), "bytes": size}, f"{target}: {size / MIB:.1f} MiB")


@app.command("load")
def load(
    env: EnvOrBranch,
    file: Annotated[Path, typer.Argument(metavar="[FILE]", help="SQL, gzip or zstd file; `-` is stdin.")] = Path("-"),
    replace: Annotated[bool, typer.Option("--replace", help="Also drop tables that are not in the dump.")] = False,
    partial: Annotated[bool, typer.Option("--partial", help="Accept a truncated dump.")] = False,
    relationship: Relationship = "database",
    node: NodeName = "",
    application: ApplicationName = "",
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Load a dump, replacing tables of the same name.

    The dump is verified in a scratch database and swapped in atomically. `trivet db previous` restores the replaced
    tables. SQL that neither creates nor drops a table runs directly in the database.

    Definers, database name, collations and engines are adapted. Production requires --yes.

    Example: trivet db load staging shop.sql.gz --replace
    """
    environment = Environment.locate(env)
    output = Output(json)
    from_file = str(file) != "-"
    if from_file and not file.is_file():
        raise InputError(f"{file} is not a file")
    database = Database(environment, relationship, node=node, application=application)
    name = f"the database {database.name} of {environment.name}"
    tables = f"{'all ' if replace else ''}tables in {name}"
    if not yes:
        _require_prompt(environment, f"replace {tables}", can_ask=from_file and not json)
    unit = f"of {file.stat().st_size / MIB:.0f} MiB" if from_file else "MiB"
    started, progress = time.monotonic(), _Progress(output, {"check": f"{unit} checked", "load": unit})

    def approve(warnings: list[str]) -> None:
        nonlocal started
        if not yes:
            for line in warnings:
                output.print(line)
            typer.confirm(f"Replace {tables} with those of {file}?", abort=True)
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
        raise InputError(f"this would {action}, which is production", "add --yes to confirm")
    if not can_ask or not sys.stdin.isatty():
        raise InputError(f"there is no terminal to confirm that this should {action}", "add --yes")


@app.command("previous")
def previous(
    env: EnvOrBranch,
    restore: Annotated[bool, typer.Option("--restore", help="Swap them back in.")] = False,
    remove: Annotated[bool, typer.Option("--remove", help="Drop them.")] = False,
    relationship: Relationship = "database",
    application: ApplicationName = "",
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Show, restore or remove the tables that the last load replaced.

    They are kept until the next load is verified. A second --restore undoes the first.

    Example: trivet db previous staging --restore
    """
    if restore and remove:
        raise InputError("--restore and --remove are mutually exclusive")
    environment, output = Environment.locate(env), Output(json)
    database = Database(environment, relationship, application=application)
    if restore or remove:
        action = f"{'restore' if restore else 'remove'} the previous database of {environment.name}"
        if not yes:
            _require_prompt(environment, action, can_ask=not json)
            typer.confirm(f"{action[0].upper()}{action[1:]}?", abort=True)
        (database.restore_previous if restore else database.remove_previous)()
    saved = database.previous()
    if json:
        output.data({"previous": saved and asdict(saved)})
    elif saved is None:
        output.print(f"{environment.name} has no previous database")
    elif restore:
        output.print(f"restored; {saved.database} now has the loaded tables\nnext: trivet redeploy {env}")
    else:
        size = f"{len(saved.tables)} tables, about {saved.size_bytes / MIB:.0f} MiB"
        output.print(f"{saved.database}: {size}, replaced at {saved.replaced_at or 'an unknown time'}")
        output.print(f"next: trivet db previous {env} --restore, or --remove")


class _Progress:
    """Prints log lines, and every few seconds the size that a step has processed.

    Args:
        units: The text printed after the size, by step. Other steps are not printed.
    """

    def __init__(self, output: Output, units: dict[str, str]) -> None:
        self.count = 0
        self._output = output
        self._units = units
        self._printed_at = time.monotonic()

    def __call__(self, event: Event) -> None:
        if not isinstance(event, Transferred):
            self._output.event("progress", text=format_event(event))
            return
        self.count = event.count
        if event.step in self._units and time.monotonic() - self._printed_at > PROGRESS_INTERVAL_SECONDS:
            self._printed_at = time.monotonic()
            self._output.event("progress", text=f"{event.count // MIB} {self._units[event.step]}")
