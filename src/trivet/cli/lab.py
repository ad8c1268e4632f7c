# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet lab``: test environments in local containers."""

from __future__ import annotations

import sys
from dataclasses import asdict
from typing import Annotated

import typer
from rich.console import Group

from trivet.api import Lab
from trivet.cli.arguments import Json, Yes
from trivet.cli.output import Output, table_of
from trivet.cli.progress import task_listener

app = typer.Typer(no_args_is_help=True, help="Run a test environment in containers on this machine.")

LabName = Annotated[str, typer.Argument(help="Lab name.")]


@app.command()
def up(
    name: LabName = "lab",
    like: Annotated[str, typer.Option(help="Environment to copy the topology from.")] = "production",
    scale: Annotated[
        float | None,
        typer.Option(help="Size factor (0 < scale ≤ 1). Default: fit this machine."),
    ] = None,
    release: Annotated[
        str | None,
        typer.Option(help="Debian release: bookworm or trixie. Default: that of --like."),
    ] = None,
    grid: Annotated[bool, typer.Option("--grid", help="Add a grid machine, which accepts `git push`.")] = False,
    grid_machines: Annotated[
        int,
        typer.Option(metavar="N", help="Add N grid machines for branch environments."),
    ] = 0,
    balancer: Annotated[
        bool,
        typer.Option("--balancer", help="Use a load balancer instead of gateway addresses."),
    ] = False,
    edges: Annotated[int, typer.Option(metavar="N", help="Add N edge caches.")] = 0,
    json: Json = False,
) -> None:
    """Create a lab, or complete a partly created one.

    Idempotent. Installs Incus and other prerequisites on Debian 12 or 13.

    Example: trivet lab up --like staging --release bookworm
    """
    output = Output(json)
    Lab(name).up(
        like,
        scale=scale,
        release=release,
        grid_machines=max(int(grid), grid_machines),
        balancer=balancer,
        edges=edges,
        listener=task_listener(output, f"lab {name}"),
    )
    _show_status(output, name)


@app.command()
def down(name: LabName = "lab", yes: Yes = False, json: Json = False) -> None:
    """Remove a lab with its nodes, network and files.

    Example: trivet lab down --yes
    """
    output = Output(json)
    if sys.stdin.isatty() and not (yes or json):
        typer.confirm(f"Remove the lab {name} and all its data?", abort=True)
    Lab(name).down(listener=task_listener(output, f"lab {name} down"))
    output.data({"removed": name})


@app.command()
def status(name: LabName = "lab", json: Json = False) -> None:
    """Show a lab's nodes and addresses.

    Example: trivet lab status
    """
    _show_status(Output(json), name)


def _show_status(output: Output, name: str) -> None:
    status = Lab(name).status()
    rows = ((node.name, node.address, str(node.cpus), f"{node.memory_mib} MiB", node.state) for node in status.nodes)
    table = table_of(("node", "address", "CPUs", "memory", "state"), rows, title=f"lab {name}")
    output.data(asdict(status), Group(table, "shop: " + "  ".join(status.urls)))
