# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet mount``: the folders of the application that stay writable."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment, Mounts
from trivet.api.types import Event
from trivet.cli.app_access import ApplicationName, NodeName
from trivet.cli.arguments import Inner, Json, OnlyInner
from trivet.cli.output import Output, output_for
from trivet.cli.progress import event_line

TOLD_EVERY_SECONDS = 2.0

app = typer.Typer(no_args_is_help=True, help="The application's mounts: list, download, upload.")

MountName = Annotated[str, typer.Argument(metavar="MOUNT", help="One that `trivet mount list` shows.")]


@app.command("list")
def list_mounts(env: OnlyInner, node: NodeName = "", application: ApplicationName = "", json: Json = False) -> None:
    """Show the mounts of the application that serves.

    Example: trivet mount list production
    """
    environment = Environment.locate(env)
    output = output_for(json)
    mounts = Mounts(environment, node=node, application=application).list()
    if json:
        output.data([{"path": path, "shared": shared} for path, shared in mounts.items()])
        return
    table = Table("mount", "of", title=f"mounts of {environment.name}")
    for path, shared in mounts.items():
        table.add_row(path, "all nodes" if shared else "each node")
    output.print(table)


@app.command("download")
def download(
    env: Inner,
    mount: MountName,
    target: Annotated[Path, typer.Argument(metavar="DIR", help="Where to; made when it is not there.")],
    exclude: Annotated[
        list[str] | None, typer.Option(metavar="PATTERN", help="Leave these out; may be given again.")
    ] = None,
    node: NodeName = "",
    application: ApplicationName = "",
    json: Json = False,
) -> None:
    """Bring the files of a mount here. What is here of the same name is replaced; nothing is removed.

    Example: trivet mount download production pub/media media --exclude 'cache'
    """
    environment = Environment.locate(env)
    output = output_for(json)
    mounts = Mounts(environment, node=node, application=application)
    number = mounts.download(mount, target, exclude=exclude or (), listener=_Progress(output))
    if json:
        output.data({"from": mount, "to": str(target), "files": number})
    else:
        output.print(f"{number} files: {mount} to {target}")


@app.command("upload")
def upload(
    env: Inner,
    mount: MountName,
    source: Annotated[Path, typer.Argument(metavar="DIR", help="Its contents go into the mount.")],
    exclude: Annotated[
        list[str] | None,
        typer.Option(metavar="PATTERN", help="Leave these out, as rsync does: /NAME is at the top. Repeatable."),
    ] = None,
    node: NodeName = "",
    application: ApplicationName = "",
    json: Json = False,
) -> None:
    """Bring files into a mount. What is there of the same name is replaced; nothing is removed.

    Only files of another size or time are sent: run it again after Ctrl-C, or to catch up. That needs rsync on this
    machine; without it all are sent.

    Example: trivet mount upload production pub/media media --exclude /catalog/product/cache
    """
    environment = Environment.locate(env)
    output = output_for(json)
    mounts = Mounts(environment, node=node, application=application)
    began = time.monotonic()
    done = mounts.upload(mount, source, exclude=exclude or (), listener=_Progress(output))
    seconds = round(time.monotonic() - began, 1)
    if json:
        output.data({"from": str(source), "to": mount, "files": done.files, "sent": done.sent, "seconds": seconds})
    else:
        output.print(f"{done.files} files: {source} to {mount}; {done.sent} sent in {seconds:.0f} s")


class _Progress:
    """Tells now and then which file it is."""

    def __init__(self, output: Output) -> None:
        self._output = output
        self._number = 0
        self._told = time.monotonic()

    def __call__(self, event: Event) -> None:
        self._number += 1
        if time.monotonic() - self._told > TOLD_EVERY_SECONDS:
            self._told = time.monotonic()
            self._output.event("progress", text=f"{self._number} files, now {event_line(event)}")
