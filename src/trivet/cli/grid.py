# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet grid``: manage the machines that host branch environments."""

from __future__ import annotations

import sys
from typing import Annotated

import typer

from trivet.api import Grid
from trivet.api.types import DataLossError
from trivet.cli.arguments import Json, Yes
from trivet.cli.grid_proxy import forward_to_grid
from trivet.cli.output import FAILED, Output, table_of
from trivet.cli.progress import log_listener
from trivet.text import format_time

app = typer.Typer(no_args_is_help=True, help="Manage the machines that host branch environments.")

Machine = Annotated[str, typer.Argument(metavar="MACHINE", help="Inventory name.")]
GridEnv = Annotated[str, typer.Option("--env", "-e", metavar="ENV", help="Selects the grid, on the controller.")]


@app.command("list")
def list_machines(env: GridEnv = "", json: Json = False) -> None:
    """List the grid machines and their free memory.

    Example: trivet grid list
    """
    forward_to_grid("", env)
    machines = Grid(env).machines()
    rows = (
        (item["name"], item["state"], f"{item['memory_mib']} MiB", f"{item['free_mib']} MiB", str(item["environments"]))
        for item in machines
    )
    Output(json).data({"machines": machines}, table_of(("machine", "state", "memory", "free", "environments"), rows))


@app.command("evacuate")
def evacuate(machine: Machine, env: GridEnv = "", yes: Yes = False, json: Json = False) -> None:
    """Move all environments off a grid machine.

    Each one is stopped while its last changes are sent. If the machine is lost, they start from their last replica.

    Example: trivet grid evacuate grid-2
    """
    forward_to_grid("", env)
    listener = log_listener(Output(json), "line")
    try:
        Grid(env).evacuate(machine, accept_data_loss=yes, listener=listener)
    except DataLossError:
        if not sys.stdin.isatty():
            raise
        typer.confirm(f"{machine} is lost. Start its environments from their last replicated data?", abort=True)
        Grid(env).evacuate(machine, accept_data_loss=True, listener=listener)


@app.command("restore")
def restore(machine: Machine, env: GridEnv = "") -> None:
    """Allow an evacuated machine to host environments again.

    Deletes its copies of the environments that were moved.

    Example: trivet grid restore grid-2
    """
    forward_to_grid("", env)
    Grid(env).readmit(machine)


@app.command("replicate")
def replicate(env: GridEnv = "", json: Json = False) -> None:
    """Replicate each environment's data to another grid machine.

    Incremental. A timer runs this.

    Example: trivet grid replicate
    """
    forward_to_grid("", env)
    Grid(env).replicate(listener=log_listener(Output(json), "line"))


@app.command("certificate")
def certificate(
    env: GridEnv = "",
    retry: Annotated[bool, typer.Option("--retry", help="Skip the one-hour wait after a failure.")] = False,
    json: Json = False,
) -> None:
    """Show the grid's TLS certificate, and renew it if due.

    Requires grid_acme. A timer runs this.

    Example: trivet grid certificate --retry
    """
    forward_to_grid("", env)
    status = Grid(env).renew_certificate(retry=retry)
    validity = f"valid until {format_time(status['ends'])}" if status["ends"] else "none yet"
    failure = f"\nnot renewed: {status['failure']}" if status["failure"] else ""
    Output(json).data(status, f"{', '.join(status['names'])}: {validity}{failure}")
    if failure:
        raise typer.Exit(FAILED)
