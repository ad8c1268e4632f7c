# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet export``: sanitized data for developers."""

from __future__ import annotations

import sys
from collections.abc import Callable
from pathlib import Path
from typing import IO, Annotated

import typer

from trivet.api import Exports
from trivet.cli.arguments import Env, Json
from trivet.cli.output import MIB, Output
from trivet.cli.progress import log_listener
from trivet.errors import InputError

app = typer.Typer(no_args_is_help=True, help="Download sanitized data for local development.")

File = Annotated[Path, typer.Option("--file", "-f", metavar="FILE", help="Output file; `-` is stdout.")]


@app.command("db")
def database(env: Env, file: File = Path("db.sql.gz"), json: Json = False) -> None:
    """Download the sanitized database as gzipped SQL.

    With only a push key: ssh git@GRID export db production > db.sql.gz

    Example: trivet export db production --file shop.sql.gz
    """
    output = Output(json)
    _download(output, file, lambda target: Exports(env).database(target, listener=log_listener(output, "line")))


@app.command("media")
def media(
    env: Env,
    file: File = Path("media.tar.gz"),
    mount: Annotated[str, typer.Option(metavar="PATH", help="Default: the first of media.mounts in the rules.")] = "",
    json: Json = False,
) -> None:
    """Download the public media as a gzipped tar archive.

    Omits customer uploads, downloadable products and resized images.

    Example: trivet export media production --file media.tar.gz
    """
    output = Output(json)
    listener = log_listener(output, "line")
    _download(output, file, lambda target: Exports(env).media(target, mount=mount, listener=listener))


@app.command("refresh")
def refresh(
    env: Env,
    due: Annotated[bool, typer.Option("--due", help="Skip an environment without a stored export.")] = False,
    json: Json = False,
) -> None:
    """Sanitize the newest backup for `export db`.

    After the first export, a timer on the grid machine runs this every night. It needs 2 GiB of memory, and disk space
    for about three times the database.

    Example: trivet export refresh production
    """
    output = Output(json)
    result = Exports(env).refresh(due=due, listener=log_listener(output, "line"))
    text = f"`export db` now sends backup {result['backup']}: {result['bytes'] / MIB:.1f} MiB"
    output.data(result, text if result["backup"] else None)


def _download(output: Output, file: Path, write: Callable[[Path | IO[bytes]], None]) -> None:
    if str(file) != "-":
        write(file)
        size = file.stat().st_size
        output.data({"file": str(file), "bytes": size}, f"{file}: {size / MIB:.1f} MiB")
    elif output.json:
        raise InputError("--json and the export cannot share standard output", "add --file FILE")
    elif sys.stdout.isatty():
        raise InputError("a terminal would corrupt the export", "redirect it to a file, and use ssh without -t")
    else:
        write(sys.stdout.buffer)
