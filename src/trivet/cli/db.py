# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet db``: the application's database."""

from __future__ import annotations

import contextlib
import gzip
import os
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import asdict
from pathlib import Path
from typing import IO, Annotated

import typer

from trivet.api.dumps import is_production
from trivet.api.inside import DumpChoice, enter
from trivet.api.integration import located
from trivet.api.load import Load, Plan, PreviousDatabase, seekable
from trivet.cli.arguments import Inner, Json, Yes
from trivet.cli.inside import ApplicationName, NodeName
from trivet.cli.output import Output, output_for
from trivet.errors import InputError
from trivet.model import Environment

MIB = 1024 * 1024
TOLD_EVERY_SECONDS = 5.0
SHOWN_TABLES = 20
OURS = 0o600
"""A dump has customers in it."""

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
    inside = enter(located(env), node, application=application)
    words = ["--execute", query] if query else []
    inside.client(relationship, words, terminal=sys.stdin.isatty() and not query).take_over()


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
    environment = located(env)
    output = output_for(json)
    label = environment.label.replace(":", "-")
    target = file or Path(f"{label}-{relationship}-{time.strftime('%Y%m%d-%H%M%S')}.sql.gz")
    to_file = str(target) != "-"
    if to_file and target.exists():
        raise InputError(f"{target} is there already", "name another file by --file")
    choice = DumpChoice(tuple(table or ()), tuple(exclude_table or ()), schema_only)
    inside = enter(environment, node, application=application)
    if not to_file:
        with _compressed(sys.stdout.buffer, wanted=packed) as stream:
            inside.dump(relationship, stream, lambda _count: None, choice)
        return
    tell = _Progress(output, "MiB of SQL")
    with _written(target, compressed=packed or target.suffix == ".gz") as stream:
        inside.dump(relationship, stream, tell, choice)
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
    environment = located(env)
    output = output_for(json)
    from_file = str(file) != "-"
    if from_file and not file.is_file():
        raise InputError(f"{file} is not a file")
    inside = enter(environment, node, application=application)
    source = str(file) if from_file else "standard input"
    loading = Load(inside, relationship, source, replace, partial, lambda line: output.event("progress", text=line))
    name = f"the database {loading.database} of {environment.name}"
    what = f"{'all ' if replace else ''}tables in {name}"
    if not yes:
        _require_prompt(environment, f"replace {what}", can_ask=from_file and not json)
    unit = f"of {file.stat().st_size / MIB:.0f} MiB" if from_file else "MiB"
    with contextlib.ExitStack() as stack:
        given = stack.enter_context(file.open("rb")) if from_file else sys.stdin.buffer
        plans = None
        if from_file or not replace:
            given = given if from_file else stack.enter_context(seekable(given))
            plans = loading.examine(given, _Progress(output, f"{unit} checked"))
        if not yes:
            for line in (line for plan in plans or () for line in _consequences(plan)):
                output.print(line)
            typer.confirm(f"Replace {what} by those of {file}?", abort=True)
        started, progress = time.monotonic(), _Progress(output, unit)
        loaded = loading.run(given, progress, plans)
    seconds = time.monotonic() - started
    if json:
        output.data({"database": name, "bytes": progress.count, "seconds": round(seconds, 1), **vars(loaded)})
        return
    for change, number in loaded.changes.items():
        output.print(f"{change}: {number}")
    if loaded.removed_tables:
        output.print(f"removed {_listed(loaded.removed_tables)}")
    output.print(f"{name}: loaded {progress.count / MIB:.1f} MiB in {seconds:.0f} s, {loaded.tables} tables")
    if loaded.previous:
        output.print(f"the replaced tables are kept; to restore or remove them: trivet db previous {env}")


def _consequences(plan: Plan) -> Iterator[str]:
    database = plan.target.name
    if plan.is_script:
        yield f"{plan.name} creates no table, so it runs directly in {database}, and no previous version is kept"
    elif plan.removed_tables:
        yield f"{database} loses {_listed(plan.removed_tables)}"
        if not plan.summary.is_verifiable:
            yield f"{plan.name} has no last line that shows whether it is complete"


def _listed(tables: Sequence[str]) -> str:
    more = f" and {len(tables) - SHOWN_TABLES} more" if len(tables) > SHOWN_TABLES else ""
    return f"{len(tables)} tables that the dump does not have: {', '.join(tables[:SHOWN_TABLES])}{more}"


def _require_prompt(environment: Environment, action: str, *, can_ask: bool) -> None:
    if is_production(environment):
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
    environment, output = located(env), output_for(json)
    database = PreviousDatabase(enter(environment, application=application), relationship)
    if restore or remove:
        action = f"{'restore' if restore else 'remove'} the previous database of {environment.name}"
        if not yes:
            _require_prompt(environment, action, can_ask=not json)
            typer.confirm(f"{action[0].upper()}{action[1:]}?", abort=True)
        (database.restore if restore else database.remove)()
    found = database.find()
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
    """Tells now and then how many bytes there were.

    Args:
        unit: what follows their number.
    """

    def __init__(self, output: Output, unit: str) -> None:
        self.count = 0
        self._output = output
        self._unit = unit
        self._told = time.monotonic()

    def __call__(self, count: int) -> None:
        self.count = count
        if time.monotonic() - self._told > TOLD_EVERY_SECONDS:
            self._told = time.monotonic()
            self._output.event("progress", text=f"{count // MIB} {self._unit}")


@contextlib.contextmanager
def _written(target: Path, *, compressed: bool) -> Iterator[IO[bytes]]:
    """A file that is there when it is whole, or not at all."""
    staged = target.with_name(f".{target.name}.part")
    try:
        handle = os.open(staged, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, OURS)
        with os.fdopen(handle, "wb") as plain_file, _compressed(plain_file, wanted=compressed) as stream:
            yield stream
        staged.rename(target)
    finally:
        staged.unlink(missing_ok=True)


@contextlib.contextmanager
def _compressed(stream: IO[bytes], *, wanted: bool) -> Iterator[IO[bytes]]:
    if not wanted:
        yield stream
        return
    with gzip.GzipFile(fileobj=stream, mode="wb", filename="", compresslevel=6) as packed:
        yield packed  # type: ignore[misc]
