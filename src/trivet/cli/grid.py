# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet grid``: the machines that branch environments live on."""

from __future__ import annotations

import sys
import time
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Grid
from trivet.api.types import DataLossError
from trivet.cli.arguments import Yes
from trivet.cli.grid_proxy import done_there
from trivet.cli.output import output_for
from trivet.cli.progress import lines

FAILED = 1

app = typer.Typer(
    no_args_is_help=True,
    help="The machines that branch environments live on. On the controller name one of the environments that the grid "
    "machine deploys to: `--env production`.",
)

Machine = Annotated[str, typer.Argument(metavar="MACHINE", help="Its name in the inventory.")]
Through = Annotated[
    str, typer.Option("--env", "-e", metavar="ENV", help="An environment of the grid; not needed on its machine.")
]
Json = Annotated[bool, typer.Option("--json", help="JSON lines instead of text.")]


@app.command("list")
def list_machines(env: Through = "", json: Json = False) -> None:
    """Show the machines: whether they answer, their memory, and how many environments live there.

    Example: trivet grid list
    """
    done_there("", env)
    output = output_for(json)
    found = Grid(env).machines()
    if json:
        output.data({"machines": found})
        return
    table = Table("machine", "state", "memory", "free", "environments")
    for item in found:
        memory = [f"{item[name]} MiB" for name in ("memory_mib", "free_mib")]
        table.add_row(item["name"], item["state"], *memory, str(item["environments"]))
    output.print(table)


@app.command("evacuate")
def evacuate(machine: Machine, env: Through = "", yes: Yes = False, json: Json = False) -> None:
    """Have every environment of a machine live on another one, and have it take no more until `restore`.

    Each environment is stopped for as long as it takes to send what changed last. When the machine is lost, they start
    elsewhere with the data of their last copy, whose moment you are told.

    Example: trivet grid evacuate grid-2
    """
    done_there("", env)
    listener = lines(output_for(json), "line")
    try:
        Grid(env).evacuate(machine, accept_data_loss=yes, listener=listener)
    except DataLossError:
        if not sys.stdin.isatty():
            raise
        typer.confirm(f"{machine} is lost. Have its environments go on with the data of their last copy?", abort=True)
        Grid(env).evacuate(machine, accept_data_loss=True, listener=listener)


@app.command("restore")
def restore(machine: Machine, env: Through = "") -> None:
    """Have a machine take environments again after `evacuate`. What it has of those that went is removed.

    Example: trivet grid restore grid-2
    """
    done_there("", env)
    Grid(env).readmit(machine)


@app.command("replicate")
def replicate(env: Through = "", json: Json = False) -> None:
    """Have another machine keep a copy of the data of every environment. A timer of the grid machine runs this.

    Only what changed since the last copy is sent.

    Example: trivet grid replicate
    """
    done_there("", env)
    output = output_for(json)
    Grid(env).replicate(listener=lines(output, "line"))


@app.command("certificate")
def certificate(
    env: Through = "",
    retry: Annotated[bool, typer.Option("--retry", help="Do not wait for the hour after a failed order.")] = False,
    json: Json = False,
) -> None:
    """Show the certificate of branch environments, and order one if it is due. A timer of the grid machine runs this.

    It needs `grid_acme`. Exit code 1 when the order has failed; the former certificate serves meanwhile.

    Example: trivet grid certificate --retry
    """
    done_there("", env)
    output, found = output_for(json), Grid(env).renew_certificate(retry=retry)
    if json:
        output.data(found)
    else:
        ends = (
            time.strftime("good until %Y-%m-%d %H:%M UTC", time.gmtime(found["ends"])) if found["ends"] else "none yet"
        )
        output.print(f"{', '.join(found['names'])}: {ends}")
        if found["failure"]:
            output.print(f"not renewed: {found['failure']}")
    if found["failure"]:
        raise typer.Exit(FAILED)
