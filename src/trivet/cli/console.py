# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet console``, and ``trivet desk``, which runs the console backend on the grid machine."""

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

desk = typer.Typer(help="Run the console backend on the grid machine.")


def console(
    env: OnlyEnv,
    port: Annotated[int, typer.Option(help="Local port.", min=1024, max=65535)] = 8323,
) -> None:
    """Start the web console and print a sign-in link.

    Listens on localhost until Ctrl-C. Actions that you start continue after it exits.

    Example: trivet console production
    """
    _need_extra()
    from trivet.console.server import listening, serve
    from trivet.console_backend.server import serving

    config = of_controller(Environment.load(env).description, port)
    _end_cleanly()
    # Use /tmp because a socket path is limited to about 100 characters.
    with listening(port) as listener, tempfile.TemporaryDirectory(prefix="trivet-desk-", dir="/tmp") as directory:
        socket = Path(directory) / "socket"
        with serving(config, socket):
            _print_link(config)
            serve(listener, config.address, socket)


@desk.command("serve", hidden=True)
def serve_desk(
    socket: Annotated[Path, typer.Option(help="Socket to listen on.")],
    group: Annotated[str, typer.Option(help="Group of the web process.")],
) -> None:
    """Serve the console's web process. A systemd service runs this."""
    _need_extra()
    from trivet.console_backend.server import serving

    _end_cleanly()
    with serving(of_grid(), socket, group):
        signal.pause()


@desk.command("link", hidden=True)
def link() -> None:
    """Print a sign-in link. `ssh git@GRID console` runs this."""
    _print_link(of_grid())


def _print_link(site: Site) -> None:
    typer.echo(f"Open this link within {LINK_SECONDS // 60} minutes. It can be used once.", err=True)
    typer.echo(Authenticator(site).link(acting_person()))


def _end_cleanly() -> None:
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, frame: sys.exit(0))


def _need_extra() -> None:
    if missing := [
        name for name in ("jwt", "starlette", "uvicorn", "webauthn") if importlib.util.find_spec(name) is None
    ]:
        raise InputError(
            f"the console requires the Python packages {', '.join(missing)}",
            "in Trivet's directory: pip install '.[console]'",
        )
