# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet backup``: make, list, prove and forget backups."""

from __future__ import annotations

import time
from typing import Annotated

import typer
from rich.table import Table

from trivet.api import Environment
from trivet.api.types import Backup, Event, Verification
from trivet.cli.arguments import Env, Json, OnlyEnv, Yes
from trivet.cli.output import Output, output_for
from trivet.cli.progress import lines
from trivet.errors import InputError

DAMAGED = 1
MIB = 2**20

app = typer.Typer(
    no_args_is_help=True,
    help="Backups of database and shared files: one every few hours, each restored once to prove it.\n\n"
    "To restore data: trivet restore --help",
)

Id = Annotated[str, typer.Argument(metavar="[ID]", help="One that `trivet backup list` shows, or its name.")]


@app.command("create")
def create_backup(
    env: OnlyEnv,
    keep: Annotated[str, typer.Option(metavar="NAME", help="Keep it for good, by this name.")] = "",
    anywhere: Annotated[
        bool, typer.Option("--anywhere", help="Use the node with the database writer when no other is fit.")
    ] = False,
    json: Json = False,
) -> None:
    """Make a backup now, while customers go on.

    A node that neither has the database writer nor is drained makes it. Press Ctrl-C to break it off: what has arrived
    in the store by then is not sent again.

    Example: trivet backup create production --keep before-the-sale
    """
    environment = Environment.load(env)
    output = output_for(json)
    made = environment.backup(keep=keep, anywhere=anywhere, listener=lambda event: _say(output, event))
    if json:
        output.data(made.to_dict())
        return
    _show(output, f"backup {made.id} of {environment.name}", [made])
    output.print(f"next: trivet backup verify {env}")


@app.command("list")
def list_backups(env: OnlyEnv, json: Json = False) -> None:
    """Show the backups, when each was proven, and how long its restore took.

    Example: trivet backup list production
    """
    environment = Environment.load(env)
    output = output_for(json)
    found = environment.backups()
    if json:
        backups = [item.to_dict() for item in found.backups]
        output.data({"backups": backups, "damaged": found.damaged, "told": found.told})
        return
    for line in (*(f"backup {name} cannot be restored: {why}" for name, why in found.damaged.items()), *found.told):
        output.print(line)
    if found.backups:
        _show(output, f"backups of {environment.label}", found.backups)
    else:
        output.print(f"{environment.label} has no backup yet; next: trivet backup create {env}")


@app.command("stop")
def stop_backup(env: Env, json: Json = False) -> None:
    """Stop the backup that is being made. None is begun for an hour; the ones before it stay as they are.

    What has arrived in the store by then is not sent again. `trivet backup create` makes one sooner.

    Example: trivet backup stop production
    """
    environment = Environment.load(env)
    output = output_for(json)
    stopped = environment.stop_backup()
    if json:
        output.data({"stopped": stopped})
    else:
        output.print(f"stopped: the backup of {', '.join(stopped)}" if stopped else "no backup is being made")


@app.command("verify")
def verify(
    env: Env,
    id: Id = "",
    due: Annotated[
        bool,
        typer.Option("--due", help="Only when the newest backup was never tried, as the grid machine does."),
    ] = False,
    json: Json = False,
) -> None:
    """Prove a backup: restore it here in a container that is thrown away, and look into it.

    Every table is checked and its rows are counted; every file is read, and some are compared by checksum. Then the
    release that served is asked for its health page, with the restored data. Needs root on a Debian machine, such as
    the grid machine or the controller. Exit code 1: the backup is damaged.

    Example: trivet backup verify production
    """
    environment = Environment.load(env)
    output = output_for(json)
    if due and id:
        raise InputError("--due chooses the backup itself: leave the id out")
    listener = lines(output, "progress")
    tried = (
        environment.verify_due_backup(listener=listener) if due else environment.verify_backup(id, listener=listener)
    )
    if tried is None:
        if not json:
            output.print("the newest backup was tried already")
        return
    backup, proof = tried
    if json:
        output.data({"backup": backup.id, **_proof(proof)})
    else:
        output.print(f"backup {backup.id}: {_verdict(proof)}, restored in {proof.seconds:.0f} s")
        if proof.page:
            output.print(f"  asked of its application: {proof.page}")
        for problem in proof.problems:
            output.print(f"  {problem}")
    if not proof.good:
        raise typer.Exit(DAMAGED)


@app.command("forget")
def forget_backups(
    env: Env,
    id: Annotated[list[str], typer.Argument(metavar="ID…", help="Those that `trivet backup list` shows.")],
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Delete backups from the store, also those that are kept by a name.

    Example: trivet backup forget production 20261130-020000
    """
    environment = Environment.load(env)
    output = output_for(json)
    if json and not yes:
        raise InputError("with --json nobody can be asked: add --yes")
    if not yes:
        typer.confirm(f"Forget {', '.join(id)} of {environment.name} for good?", abort=True)
    gone = environment.delete_backups(id)
    if json:
        output.data({"forgotten": gone})
    else:
        output.print(f"forgotten: {', '.join(gone)}")


def _show(output: Output, title: str, found: list[Backup]) -> None:
    table = Table("id", "made", "node", "database", "files", "new in the store", "proven", "kept as", title=title)
    for item in found:
        table.add_row(
            item.id,
            f"{moment(item.began)}, {item.ended - item.began:.0f} s",
            item.node,
            f"{item.database.bytes / MIB:.0f} MiB",
            f"{item.files.number} ({item.files.bytes / MIB:.0f} MiB)",
            f"{(item.database.added + item.files.added) / MIB:.0f} MiB",
            f"{_verdict(item.proof)}, {item.proof.seconds:.0f} s" if item.proof else "not yet",
            item.keep,
        )
    output.print(table)


def moment(seconds: float) -> str:
    """A moment as `trivet restore --to` takes it."""
    return time.strftime("%Y-%m-%d %H:%M", time.gmtime(seconds))


def _verdict(proof: Verification) -> str:
    return "good" if proof.good else "damaged"


def _proof(proof: Verification) -> dict[str, object]:
    return {
        "good": proof.good,
        "seconds": proof.seconds,
        "problems": list(proof.problems),
        "page": proof.page,
        "at": proof.at,
    }


def _say(output: Output, event: Event) -> None:
    output.event("progress", node=event["node"], text=f"{event['node']}: {event['text']}")
