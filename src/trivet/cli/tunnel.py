# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet tunnel``: local ports for an environment's services."""

from __future__ import annotations

import signal
import sys
from contextlib import suppress
from dataclasses import asdict
from io import BufferedReader, FileIO
from typing import Annotated

import typer

from trivet.api import Tunnel
from trivet.cli.arguments import ApplicationName, EnvOrBranch, Json
from trivet.cli.output import Output
from trivet.cli.progress import log_listener
from trivet.signals import interrupt_on_termination


def tunnel(
    env: EnvOrBranch,
    relationship: Annotated[str, typer.Argument(metavar="[RELATIONSHIP]", help="Default: all.")] = "",
    write: Annotated[bool, typer.Option("--write", help="Allow changes to a cluster.")] = False,
    grid: Annotated[
        str, typer.Option(metavar="git@HOST", envvar="TRIVET_GRID", help="Use a push key. ENV is then a branch.")
    ] = "",
    port: Annotated[int, typer.Option(help="Local port. Default: the first free one from 30000.")] = 0,
    stdio: Annotated[
        bool, typer.Option("--stdio", help="Relay one connection over stdin and stdout, or list the logins as JSON.")
    ] = False,
    application: ApplicationName = "",
    json: Json = False,
) -> None:
    """Open local ports for the database, Redis and search.

    Prints their URLs, and runs until Ctrl-C. A cluster is read-only without --write.

    Example: trivet tunnel production database --grid git@grid.example
    """
    output = Output(json)
    listener = log_listener(output, "line")
    opener = Tunnel(env, relationship, write=write, grid=grid, port=port, application=application, listener=listener)
    if stdio and relationship:
        # Not sys.stdin: Python aborts at exit if a thread is still reading that.
        opener.relay(BufferedReader(FileIO(sys.stdin.fileno(), closefd=False)), sys.stdout.buffer)
    elif stdio:
        Output(json=True).data({"relationships": opener.logins()})
    else:
        with interrupt_on_termination(), opener as endpoints, suppress(KeyboardInterrupt):
            lines = [f"{item.relationship}: {item.url}{' (read-only)' * item.read_only}" for item in endpoints]
            output.data({"tunnels": [asdict(item) for item in endpoints]}, iter([*lines, "Press Ctrl-C to close."]))
            while True:
                signal.pause()
