# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet backup``: create, list, verify and delete backups."""

from __future__ import annotations

import time
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api.types import Backup, Verification
from trivet.cli.arguments import DefaultEnv, Env, Json, Yes
from trivet.cli.output import MIB, Output, Parts
from trivet.cli.progress import log_listener
from trivet.errors import InputError

DAMAGED = 1

app = typer.Typer(
    no_args_is_help=True,
    help="Create, list, verify and delete backups.\n\nTo restore one, use `trivet restore`.",
)

BackupId = Annotated[str, typer.Argument(metavar="[ID]", help="Backup ID or name.")]


@app.command("create")
def create_backup(
    env: DefaultEnv,
    keep: Annotated[str, typer.Option(metavar="NAME", help="Retain it indefinitely under this name.")] = "",
    anywhere: Annotated[
        bool, typer.Option("--anywhere", help="Use the writer's node if no other is eligible.")
    ] = False,
    json: Json = False,
) -> None:
    """Back up the database and shared files without downtime.

    Runs on a node that is neither the database writer nor drained. After Ctrl-C, uploaded data is not sent again.

    Example: trivet backup create production --keep before-the-sale
    """
    environment = Environment.load(env)
    output = Output(json)
    backup = environment.backup(
        keep=keep,
        anywhere=anywhere,
        listener=lambda event: output.event("progress", node=event["node"], text=f"{event['node']}: {event['text']}"),
    )
    output.data(backup.to_dict(), _format_backups(f"backup {backup.id} of {environment.name}", [backup]))
    if not json:
        output.print(f"next: trivet backup verify {env}")


@app.command("list")
def list_backups(env: DefaultEnv, json: Json = False) -> None:
    """List the backups and their verification results.

    Example: trivet backup list production
    """
    environment = Environment.load(env)
    output = Output(json)
    listing = environment.backups()
    if json:
        backups = [item.to_dict() for item in listing.backups]
        output.data({"backups": backups, "damaged": listing.damaged, "told": listing.told})
        return
    output.print(f"backup {name} cannot be restored: {reason}" for name, reason in listing.damaged.items())
    for line in listing.told:
        output.print(line)
    if listing.backups:
        output.print(_format_backups(f"backups of {environment.label}", listing.backups))
    else:
        output.print(f"{environment.label} has no backups yet; next: trivet backup create {env}")


@app.command("stop")
def stop_backup(env: Env, json: Json = False) -> None:
    """Stop the running backup.

    No scheduled backup starts for an hour. Uploaded data is not sent again.

    Example: trivet backup stop production
    """
    stopped = Environment.load(env).stop_backup()
    text = f"stopped the backup on {', '.join(stopped)}" if stopped else "no backup is running"
    Output(json).data({"stopped": stopped}, text)


@app.command("verify")
def verify(
    env: Env,
    id: BackupId = "",
    due: Annotated[
        bool,
        typer.Option("--due", help="Skip if the newest backup was already checked."),
    ] = False,
    json: Json = False,
) -> None:
    """Verify a backup by restoring it in an ephemeral container.

    Checks every table, reads every file, and requests the application's health page with the restored data.
    Requires root on a Debian machine.

    Example: trivet backup verify production
    """
    environment = Environment.load(env)
    output = Output(json)
    if due and id:
        raise InputError("--due selects the backup itself: omit the ID")
    listener = log_listener(output, "progress")
    result = (
        environment.verify_due_backup(listener=listener) if due else environment.verify_backup(id, listener=listener)
    )
    if result is None:
        if not json:
            output.print("the newest backup was already checked")
        return
    backup, verification = result
    values = {key: getattr(verification, key) for key in ("good", "seconds", "problems", "page", "at")}
    output.data({"backup": backup.id, **values}, _format_verification(backup, verification))
    if not verification.good:
        raise typer.Exit(DAMAGED)


@app.command("forget")
def forget_backups(
    env: Env,
    id: Annotated[list[str], typer.Argument(metavar="ID…", help="Backups to delete.")],
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Delete backups from the repository, including named ones.

    Example: trivet backup forget production 20261130-020000
    """
    environment = Environment.load(env)
    output = Output(json)
    output.confirm(f"Permanently delete the backups {', '.join(id)} of {environment.name}?", yes)
    deleted = environment.delete_backups(id)
    output.data({"forgotten": deleted}, f"deleted: {', '.join(deleted)}")


def _format_backups(title: str, backups: list[Backup]) -> Parts:
    table = Table("id", "created", "node", "database", "files", "new data", "verified", "name", title=title)
    for item in backups:
        table.add_row(
            item.id,
            f"{_format_time(item.began)}, {item.ended - item.began:.0f} s",
            item.node,
            f"{item.database.bytes / MIB:.0f} MiB",
            f"{item.files.number} ({item.files.bytes / MIB:.0f} MiB)",
            f"{(item.database.added + item.files.added) / MIB:.0f} MiB",
            f"{_verification_label(item.proof)}, {item.proof.seconds:.0f} s" if item.proof else "not yet",
            item.keep,
        )
    yield table


def _format_time(seconds: float) -> str:
    """Format a timestamp in the form that `trivet restore --to` accepts."""
    return time.strftime("%Y-%m-%d %H:%M", time.gmtime(seconds))


def _verification_label(verification: Verification) -> str:
    return "good" if verification.good else "damaged"


def _format_verification(backup: Backup, verification: Verification) -> Parts:
    yield f"backup {backup.id}: {_verification_label(verification)}, restored in {verification.seconds:.0f} s"
    if verification.page:
        yield f"  application check: {verification.page}"
    for problem in verification.problems:
        yield f"  {problem}"
