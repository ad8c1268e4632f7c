# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet environment``: manage branch environments."""

from __future__ import annotations

import sys
from collections.abc import Callable
from enum import StrEnum
from functools import partial
from typing import Annotated, Any

import typer
from rich.table import Table

from trivet.api import Branch, Environment, Grid
from trivet.api._cli import qualified_branch, serve_auto_resume
from trivet.cli import preview
from trivet.cli.arguments import Json, Yes
from trivet.cli.grid_proxy import forward_to_grid
from trivet.cli.output import Output, Parts, table_of
from trivet.cli.preview import ProjectName
from trivet.cli.progress import log_listener
from trivet.errors import InputError
from trivet.model.labels import label
from trivet.text import format_time

app = typer.Typer(
    no_args_is_help=True,
    help="Create and manage branch environments.\n\n"
    "On the controller, write BRANCH as ENV:BRANCH, such as production:feature/checkout. The command then runs on the "
    "grid machine over SSH.",
)


class SyncScope(StrEnum):
    CODE = "code"
    DATA = "data"


snapshots = typer.Typer(no_args_is_help=True, help="Create, list and restore snapshots of a branch's data.")
app.add_typer(snapshots, name="snapshot")
app.add_typer(preview.app, name="preview")

SnapshotName = Annotated[str, typer.Argument(metavar="SNAPSHOT", help="Lower-case letters, digits, dashes.")]
BranchName = Annotated[str, typer.Argument(metavar="BRANCH", help="BRANCH or PROJECT:BRANCH.")]


def branch(
    name: BranchName,
    parent: Annotated[str, typer.Argument(metavar="[PARENT]", help="Branch to copy.")] = "main",
    project: ProjectName = "",
    json: Json = False,
) -> None:
    """Create a branch with a copy of its parent's code and data.

    The parent is frozen for under a second to get a consistent copy. The deploy hook then runs in the copy. The Git
    branch is created at the parent's commit.

    Example: trivet environment create feature/checkout main
    """
    _deploy(json, partial(_open_branch(name, project).create, parent))


@app.command("push")
def push(
    what: Annotated[str, typer.Argument(metavar="DIR|REF", help="Project directory or commit.")],
    name: BranchName,
    project: ProjectName = "",
    application: Annotated[str, typer.Option(help="Application, if there are several.")] = "",
    json: Json = False,
) -> None:
    """Build a release and deploy it to a branch environment.

    A missing environment is created with empty services.

    Example: trivet environment push ~/shop main --project shop
    """
    _deploy(json, partial(_open_branch(name, project).push, what, application=application))


@app.command("list")
def list_environments(project: ProjectName = "", json: Json = False) -> None:
    """List the branch environments.

    Example: trivet environment list
    """
    forward_to_grid("", project)
    listing = Grid(project).environments()
    Output(json).data(listing, _format_listing(listing))


def _format_listing(listing: dict[str, Any]) -> Parts:
    environments = listing["environments"]
    has_machines = any(item["machine"] for item in environments)
    table = Table("project", "branch", "state", "parent", "release", "created", "host", *["machine"] * has_machines)
    for item in environments:
        state = "lost" if item["lost"] else "paused" if item["asleep"] else label(item["state"])
        cells = (item["project"], item["branch"], state, item["parent"] or "", item["release"])
        table.add_row(*cells, format_time(item["created"]), item["host"], *[item["machine"]] * has_machines)
    yield table
    for warning in listing["warnings"]:
        yield f"W: {warning}"
    for name in sorted({item["member"] for item in environments if item["lost"]}):
        yield f"{name} is unreachable. To move its environments: trivet grid evacuate {name}"


@app.command("info")
def info(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """Show an environment's release, URL and containers.

    Example: trivet environment info feature/checkout
    """
    details = _open_branch(name, project).info()
    Output(json).data(details, _format_details(details))


def _format_details(details: dict[str, Any]) -> Parts:
    state, release = label(details["state"]), details["release"] or "none"
    yield f"{details['branch']} of {details['project']}: {state}, release {release}"
    yield f"{details['url']} (Host: {details['host']})"
    if details["login"]:
        yield f"  log in as {details['login']}"
    if details["machine"]:
        replicated = f"; last replicated: {format_time(details['replicated'])}" if details["replicated"] else ""
        yield f"  runs on {details['machine']}{', which is unreachable' if details['lost'] else ''}{replicated}"
    for container, state in details["containers"].items():
        yield f"  {container}: {state}"


@app.command("url")
def url(name: BranchName, project: ProjectName = "") -> None:
    """Print an environment's URL.

    Example: trivet environment url feature/checkout
    """
    typer.echo(_open_branch(name, project).info()["url"])


@app.command("ssh")
def ssh(
    name: BranchName,
    words: Annotated[list[str] | None, typer.Argument(metavar="[-- COMMAND...]", help="Command to run.")] = None,
    project: ProjectName = "",
) -> None:
    """Open a shell or run a command in a branch's application.

    Resumes a paused environment.

    Example: trivet environment ssh main -- php bin/magento cache:status
    """
    forward_to_grid(name, project)
    qualified_name = qualified_branch(name, project)
    argv = list(words or [])
    terminal = sys.stdin.isatty() and (not argv or sys.stdout.isatty())
    Environment.locate(qualified_name).exec(argv, terminal=terminal)


@app.command("activate")
def activate(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """Recreate an inactive environment with its parent's current data.

    Example: trivet environment activate feature/checkout
    """
    _deploy(json, _open_branch(name, project).activate)


@app.command("redeploy")
def redeploy(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """Deploy a branch's release again, with the current variables.

    Example: trivet environment redeploy feature/checkout
    """
    _deploy(json, _open_branch(name, project).redeploy)


@app.command("merge")
def merge(
    name: BranchName,
    target: Annotated[str, typer.Argument(metavar="[TARGET]", help="Default: the parent.")] = "",
    project: ProjectName = "",
    json: Json = False,
) -> None:
    """Merge a branch into another one and deploy the result.

    The target is unchanged if the merge conflicts or the deploy fails.

    Example: trivet environment merge feature/checkout staging
    """
    output = Output(json)
    result = _open_branch(name, project).merge(target, listener=log_listener(output, "line"))
    text = f"merged {result['branch']} into {result['target']} and deployed {result['commit'][:7]}"
    output.data({"event": "done", **result}, text)


@app.command("sync")
def sync(
    name: BranchName,
    what: Annotated[list[SyncScope], typer.Argument(metavar="code|data...", help="One or both.")],
    project: ProjectName = "",
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Update a branch with its parent's code or data.

    `code` merges the parent and deploys the result. `data` replaces all of the branch's data.

    Example: trivet environment sync feature/checkout data
    """
    selected = _open_branch(name, project)
    if SyncScope.DATA in what:
        _confirm(f"Replace all data of {name} with its parent's data?", yes)
    _deploy(json, partial(selected.sync, code=SyncScope.CODE in what, data=SyncScope.DATA in what))


@snapshots.command("create")
def create_snapshot(name: BranchName, snapshot: SnapshotName, project: ProjectName = "", json: Json = False) -> None:
    """Snapshot a branch's database, caches, search index and files.

    Example: trivet environment snapshot create feature/checkout before-the-import
    """
    result = _open_branch(name, project).create_snapshot(snapshot)
    text = f"created snapshot {snapshot} of {name}, which was frozen for {result['still_seconds']:.1f} s"
    Output(json).data({"event": "done", **result}, text)


@snapshots.command("list")
def list_snapshots(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """List a branch's snapshots.

    Example: trivet environment snapshot list feature/checkout
    """
    created_at = _open_branch(name, project).snapshots()
    Output(json).data({"snapshots": created_at}, table_of(("snapshot", "created"), created_at.items()))


@snapshots.command("restore")
def restore_snapshot(
    name: BranchName, snapshot: SnapshotName, project: ProjectName = "", yes: Yes = False, json: Json = False
) -> None:
    """Restore a branch's data from a snapshot and redeploy it.

    Example: trivet environment snapshot restore feature/checkout before-the-import
    """
    selected = _open_branch(name, project)
    selected.snapshots()  # Fails before the prompt if there is no such branch.
    _confirm(f"Replace all data of {name} with the snapshot {snapshot}?", yes)
    _deploy(json, partial(selected.restore_snapshot, snapshot))


@app.command("sleep", hidden=True)
@app.command("pause")
def pause(name: BranchName, project: ProjectName = "") -> None:
    """Stop a branch's containers until the next request.

    Example: trivet environment pause feature/checkout
    """
    _open_branch(name, project).pause()


@app.command("wake", hidden=True)
@app.command("resume")
def resume(
    name: Annotated[str, typer.Argument(metavar="[BRANCH]", help="BRANCH or PROJECT:BRANCH.")] = "",
    everyone: Annotated[
        bool, typer.Option("--all", help="All branches that were not paused, as after a reboot.")
    ] = False,
    project: ProjectName = "",
    json: Json = False,
) -> None:
    """Start a branch's stopped containers.

    Example: trivet environment resume feature/checkout
    """
    output = Output(json)
    if bool(name) == everyone:
        raise InputError("specify either a branch or --all", "trivet environment list")
    if everyone:
        resumed = Grid().resume_all(listener=log_listener(output, "line"))["environments"]
    else:
        resumed = [_open_branch(name, project).resume()]
    output.data({"event": "done", "environments": resumed})


@app.command("serve", hidden=True)
def serve(
    port: Annotated[int, typer.Option(help="Local port that the router connects to.")],
    idle_minutes: Annotated[int, typer.Option(help="Idle time before a pause; 0 disables it.", min=0)] = 0,
    cron_minutes: Annotated[
        int, typer.Option(help="Minimum pause before crons resume an environment; 0 disables it.", min=0)
    ] = 0,
) -> None:
    """Pause idle environments, and resume them for requests and crons.

    A systemd service runs this.
    """
    serve_auto_resume(idle_minutes * 60.0, cron_minutes * 60.0, port)


@app.command("deactivate")
def deactivate(name: BranchName, project: ProjectName = "", yes: Yes = False) -> None:
    """Remove a branch's containers and data until it is activated again.

    Example: trivet environment deactivate feature/checkout
    """
    selected = _open_branch(name, project)
    _confirm(f"Remove the containers and all data of {name}?", yes)
    selected.deactivate()


@app.command("delete")
def delete(name: BranchName, project: ProjectName = "", yes: Yes = False) -> None:
    """Delete a branch environment and its data, but keep the Git branch.

    Example: trivet environment delete feature/checkout
    """
    selected = _open_branch(name, project)
    selected.snapshots()  # Fails before the prompt if there is no such branch.
    _confirm(f"Delete the environment {name} and all its data?", yes)
    selected.delete()


def _open_branch(name: str, project: str) -> Branch:
    """Return the branch. On a controller this does not return: the grid machine runs the command and its prompts."""
    forward_to_grid(name, project)
    return Branch(name, project)


def _confirm(question: str, yes: bool) -> None:
    if yes:
        return
    if not sys.stdin.isatty():
        raise InputError("cannot prompt for confirmation without a terminal", "add --yes")
    typer.confirm(question, abort=True)


def _deploy(json: bool, action: Callable[..., dict[str, Any]]) -> None:
    """Call ``action(listener=)``, and print its log and the release that the branch runs afterwards."""
    output = Output(json)
    state = action(listener=log_listener(output, "line"))
    text = f"{state['branch']} runs {state['release']}: {state['url']} (Host: {state['host']})"
    output.data({"event": "done", **state}, text)
