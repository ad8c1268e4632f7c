# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet mount``: the application's writable directories."""

from __future__ import annotations

import time
from pathlib import Path
from typing import Annotated

import typer

from trivet.api import Environment, Mounts
from trivet.api.types import Event
from trivet.cli.arguments import ApplicationName, DefaultEnvOrBranch, EnvOrBranch, Json, NodeName
from trivet.cli.output import Output, table_of
from trivet.cli.progress import format_event

PROGRESS_INTERVAL_SECONDS = 2.0

app = typer.Typer(no_args_is_help=True, help="List mounts, and download or upload their files.")

MountName = Annotated[str, typer.Argument(metavar="MOUNT", help="Mount path.")]


@app.command("list")
def list_mounts(
    env: DefaultEnvOrBranch, node: NodeName = "", application: ApplicationName = "", json: Json = False
) -> None:
    """List the mounts of the active release.

    Example: trivet mount list production
    """
    environment = Environment.locate(env)
    mounts = Mounts(environment, node=node, application=application).list()
    rows = ((path, "shared" if shared else "per node") for path, shared in mounts.items())
    table = table_of(("mount", "scope"), rows, title=f"mounts of {environment.name}")
    Output(json).data([{"path": path, "shared": shared} for path, shared in mounts.items()], table)


@app.command("download")
def download(
    env: EnvOrBranch,
    mount: MountName,
    target: Annotated[Path, typer.Argument(metavar="DIR", help="Destination. Created if missing.")],
    exclude: Annotated[
        list[str] | None, typer.Option(metavar="PATTERN", help="Skip matching files. Repeatable.")
    ] = None,
    node: NodeName = "",
    application: ApplicationName = "",
    json: Json = False,
) -> None:
    """Download the files of a mount.

    Overwrites files of the same name, and deletes nothing.

    Example: trivet mount download production pub/media media --exclude 'cache'
    """
    environment = Environment.locate(env)
    output = Output(json)
    mounts = Mounts(environment, node=node, application=application)
    count = mounts.download(mount, target, exclude=exclude or (), listener=_Progress(output))
    output.data({"from": mount, "to": str(target), "files": count}, f"{count} files: {mount} to {target}")


@app.command("upload")
def upload(
    env: EnvOrBranch,
    mount: MountName,
    source: Annotated[Path, typer.Argument(metavar="DIR", help="Source directory.")],
    exclude: Annotated[
        list[str] | None,
        typer.Option(metavar="PATTERN", help="Skip files, as in rsync. Repeatable."),
    ] = None,
    node: NodeName = "",
    application: ApplicationName = "",
    json: Json = False,
) -> None:
    """Upload files to a mount.

    Overwrites files of the same name, and deletes nothing. If rsync is installed locally, unchanged files are skipped.

    Example: trivet mount upload production pub/media media --exclude /catalog/product/cache
    """
    environment = Environment.locate(env)
    output = Output(json)
    mounts = Mounts(environment, node=node, application=application)
    started = time.monotonic()
    result = mounts.upload(mount, source, exclude=exclude or (), listener=_Progress(output))
    seconds = round(time.monotonic() - started, 1)
    output.data(
        {"from": str(source), "to": mount, "files": result.files, "sent": result.sent, "seconds": seconds},
        f"{result.files} files: {source} to {mount}; {result.sent} sent in {seconds:.0f} s",
    )


class _Progress:
    """Prints the file count and the current file every few seconds."""

    def __init__(self, output: Output) -> None:
        self._output = output
        self._count = 0
        self._printed_at = time.monotonic()

    def __call__(self, event: Event) -> None:
        self._count += 1
        if time.monotonic() - self._printed_at > PROGRESS_INTERVAL_SECONDS:
            self._printed_at = time.monotonic()
            self._output.event("progress", text=f"{self._count} files, now {format_event(event)}")
