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
from trivet.cli.arguments import DefaultEnv
from trivet.console_backend.auth import Authenticator
from trivet.console_backend.config import Site, controller_site, grid_site
from trivet.console_backend.credentials import LINK_SECONDS
from trivet.errors import InputError

desk = typer.Typer(help="Run the console backend on the grid machine.")


def console(
    env: DefaultEnv,
    port: Annotated[int, typer.Option(help="Local port.", min=1024, max=65535)] = 8323,
) -> None:
    """Start the web console and print a sign-in link.

    Listens on localhost until Ctrl-C. Actions that you start continue after it exits.

    Example: trivet console production
    """
    _require_console_packages()
    from trivet.console.server import listening, serve
    from trivet.console_backend.server import serving

    config = controller_site(Environment.load(env).description, port)
    _exit_on_signals()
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
    _require_console_packages()
    from trivet.console_backend.server import serving

    _exit_on_signals()
    with serving(grid_site(), socket, group):
        signal.pause()


@desk.command("link", hidden=True)
def link() -> None:
    """Print a sign-in link. `ssh git@GRID console` runs this."""
    _print_link(grid_site())


def _print_link(config: Site) -> None:
    typer.echo(f"Open this link within {LINK_SECONDS // 60} minutes. It can be used once.", err=True)
    typer.echo(Authenticator(config).link(acting_person()))


def _exit_on_signals() -> None:
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda number, frame: sys.exit(0))


def _require_console_packages() -> None:
    if missing := [
        name for name in ("jwt", "starlette", "uvicorn", "webauthn") if importlib.util.find_spec(name) is None
    ]:
        raise InputError(
            f"the console requires the Python packages {', '.join(missing)}",
            "in Trivet's directory: pip install '.[console]'",
        )
