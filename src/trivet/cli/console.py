# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet console``: an environment in a browser. ``trivet desk``: what the grid machine runs for its console."""

from __future__ import annotations

import importlib.util
import signal
import sys
import tempfile
from pathlib import Path
from typing import Annotated

import typer

from trivet.api import Environment
from trivet.api._cli import acting_person
from trivet.cli.arguments import OnlyEnv
from trivet.console_backend.auth import Authenticator
from trivet.console_backend.config import Site, of_controller, of_grid
from trivet.console_backend.credentials import LINK_SECONDS
from trivet.errors import InputError

desk = typer.Typer(help="The desk of the grid machine's console.")


def console(
    env: OnlyEnv,
    port: Annotated[int, typer.Option(help="Of this machine itself.", min=1024, max=65535)] = 8323,
) -> None:
    """Show and change ENV in a browser, until Ctrl-C. Prints a link that signs you in.

    It listens on this machine alone. What you begin there goes on when the console ends.

    Example: trivet console production
    """
    _need_extra()
    from trivet.console.server import listening, serve
    from trivet.console_backend.server import serving

    site = of_controller(Environment.load(env).description, port)
    _end_cleanly()
    # Short on purpose: the path of a socket has at most about 100 characters.
    with listening(port) as listener, tempfile.TemporaryDirectory(prefix="trivet-desk-", dir="/tmp") as folder:
        socket = Path(folder) / "socket"
        with serving(site, socket):
            _print_link(site)
            serve(listener, site.address, socket)


@desk.command("serve", hidden=True)
def serve_desk(
    socket: Annotated[Path, typer.Option(help="Where it listens.")],
    group: Annotated[str, typer.Option(help="That of the web process.")],
) -> None:
    """Answer the web process of the console. A service runs this."""
    _need_extra()
    from trivet.console_backend.server import serving

    _end_cleanly()
    with serving(of_grid(), socket, group):
        signal.pause()


@desk.command("link", hidden=True)
def link() -> None:
    """Print a link that signs you in. `ssh git@GRID console` runs this."""
    _print_link(of_grid())


def _print_link(site: Site) -> None:
    typer.echo(f"Open this link within {LINK_SECONDS // 60} minutes. It works once.", err=True)
    typer.echo(Authenticator(site).link(acting_person()))


def _end_cleanly() -> None:
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, frame: sys.exit(0))


def _need_extra() -> None:
    if missing := [
        name for name in ("jwt", "starlette", "uvicorn", "webauthn") if importlib.util.find_spec(name) is None
    ]:
        raise InputError(f"the console needs {', '.join(missing)}", "in Trivet's folder: pip install '.[console]'")
