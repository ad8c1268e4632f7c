# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet lab``: the embedded lab."""

from __future__ import annotations

import sys
from dataclasses import asdict
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Lab
from trivet.api.types import LabStatus
from trivet.cli.arguments import Yes
from trivet.cli.output import Output, output_for
from trivet.cli.progress import task

app = typer.Typer(no_args_is_help=True, help="An environment's topology as system containers on this machine.")

Name = Annotated[str, typer.Argument(help="Name of the lab; its nodes are called NAME-1, NAME-2, NAME-3.")]
Json = Annotated[bool, typer.Option("--json", help="Print JSON instead of text.")]


@app.command()
def up(
    name: Name = "lab",
    like: Annotated[str, typer.Option(help="The environment whose topology the lab gets.")] = "production",
    scale: Annotated[
        float | None,
        typer.Option(help="Factor on every size of the table (0 < scale ≤ 1); by default what fits this machine."),
    ] = None,
    release: Annotated[
        str | None,
        typer.Option(help="Debian of the nodes, bookworm or trixie; by default that of the environment."),
    ] = None,
    grid: Annotated[
        bool, typer.Option("--grid", help="Make a grid machine NAME-grid beside the nodes: it takes `git push`.")
    ] = False,
    grid_machines: Annotated[
        int,
        typer.Option(metavar="N", help="Make N of them, NAME-grid, NAME-grid-2 …, on which branch environments live."),
    ] = 0,
    balancer: Annotated[
        bool,
        typer.Option("--balancer", help="Put a load balancer NAME-balancer in front, instead of gateway addresses."),
    ] = False,
    edges: Annotated[
        int, typer.Option(metavar="N", help="Make N edges, NAME-edge-1 …: caches in front of the nodes' own.")
    ] = 0,
    json: Json = False,
) -> None:
    """Bring a lab up, or repair a half-made one. Harmless when it is up.

    Installs what it needs (Incus, mmdebstrap, …) on Debian 12 or 13, with or without systemd as PID 1.

    Example: trivet lab up --like staging --release bookworm
    """
    output = output_for(json)
    Lab(name).up(
        like,
        scale=scale,
        release=release,
        grid_machines=max(int(grid), grid_machines),
        balancer=balancer,
        edges=edges,
        listener=task(output, f"lab {name}"),
    )
    _show(output, Lab(name).status(), name)


@app.command()
def down(name: Name = "lab", yes: Yes = False, json: Json = False) -> None:
    """Remove a lab: its nodes, network, routes and files. Leaves nothing behind; harmless when there is none.

    Asks first when you are at a terminal.

    Example: trivet lab down --yes
    """
    output = output_for(json)
    if sys.stdin.isatty() and not (yes or json):
        typer.confirm(f"Remove the lab {name} and all that is in it?", abort=True)
    Lab(name).down(listener=task(output, f"lab {name} down"))
    if json:
        output.data({"removed": name})


@app.command()
def status(name: Name = "lab", json: Json = False) -> None:
    """Show the nodes, gateway addresses and shop addresses of a lab.

    Example: trivet lab status
    """
    _show(output_for(json), Lab(name).status(), name)


def _show(output: Output, status: LabStatus, name: str) -> None:
    if output.json:
        output.data(asdict(status))
        return
    table = Table("node", "address", "CPUs", "memory", "state", title=f"lab {name}")
    for node in status.nodes:
        table.add_row(node.name, node.address, str(node.cpus), f"{node.memory_mib} MiB", node.state)
    output.print(table)
    output.print("shop: " + "  ".join(status.urls))
