# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet db``: the application's database."""

from __future__ import annotations

import contextlib
import gzip
import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import IO, Annotated

import typer

from trivet.api.dumps import is_production
from trivet.api.inside import DumpChoice, enter
from trivet.api.integration import located
from trivet.api.load import Load
from trivet.cli.arguments import Inner, Json, Yes
from trivet.cli.inside import ApplicationName, NodeName
from trivet.cli.output import Output, output_for
from trivet.errors import InputError

MIB = 1024 * 1024
TOLD_EVERY_SECONDS = 5.0
OURS = 0o600
"""A dump has customers in it."""

app = typer.Typer(no_args_is_help=True, help="The application's database: SQL, dumps, and their way back.")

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
        bool, typer.Option("--replace", help="Replace the whole database, in one moment or not at all.")
    ] = False,
    partial: Annotated[bool, typer.Option("--partial", help="Take a dump that lacks its last lines.")] = False,
    relationship: Relationship = "database",
    node: NodeName = "",
    application: ApplicationName = "",
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Run a dump in the database: each table that it has takes the place of the one of that name.

    Other tables stay. Broken off, the tables up to there are replaced. With --replace other tables go, and a load
    that is broken off changes nothing. Dump first what you may want back.

    A file is read to its end first, and refused if it is cut off. A dump of another server is made to fit: its
    definers, database name, MySQL 8 collations and MyISAM tables.
    Production is never asked about: it needs --yes.

    Example: trivet db load staging shop.sql.gz --replace
    """
    environment = located(env)
    output = output_for(json)
    from_file = str(file) != "-"
    if from_file and not file.is_file():
        raise InputError(f"{file} is no file")
    inside = enter(environment, node, application=application)
    source = str(file) if from_file else "standard input"
    loading = Load(inside, relationship, source, replace, partial, lambda line: output.event("progress", text=line))
    name = f"the database {loading.database} of {environment.name}"
    what = f"{'all ' if replace else ''}tables in {name}"
    if not yes:
        if is_production(environment):
            raise InputError(f"this would replace {what}, which is production", "add --yes if you mean it")
        if json or not from_file or not sys.stdin.isatty():
            raise InputError(f"nobody can be asked whether to replace {what}", "add --yes")
        typer.confirm(f"Replace {what} by those of {file}?", abort=True)
    unit = f"of {file.stat().st_size / MIB:.0f} MiB" if from_file else "MiB"
    began = time.monotonic()
    with file.open("rb") if from_file else contextlib.nullcontext(sys.stdin.buffer) as given:
        if from_file:
            loading.examine(given, _Progress(output, f"{unit} checked"))
            given.seek(0)
        tell = _Progress(output, unit)
        found = loading.run(given, tell)
    seconds = time.monotonic() - began
    if json:
        told = {"tables": found.tables, "changes": found.changes}
        output.data({"database": name, "bytes": tell.count, "seconds": round(seconds, 1), **told})
        return
    for change, number in found.changes.items():
        output.print(f"{change}: {number}")
    output.print(f"{name}: loaded {tell.count / MIB:.1f} MiB in {seconds:.0f} s, {found.tables} tables")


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
