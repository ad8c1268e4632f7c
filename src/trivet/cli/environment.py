# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet environment create`` and ``trivet environment``: a branch of a project as an environment of its own."""

from __future__ import annotations

import sys
import time
from enum import StrEnum
from typing import Annotated, Any

import typer
from rich.table import Table

from trivet.api import Branch, Environment, Grid
from trivet.api._cli import qualified_branch, serve_waker
from trivet.cli.arguments import Yes
from trivet.cli.grid_proxy import done_there
from trivet.cli.output import Output, output_for
from trivet.cli.progress import lines
from trivet.errors import InputError

app = typer.Typer(
    no_args_is_help=True,
    help="Branch environments: a running application with services and data for each branch, on the grid machine.\n\n"
    "BRANCH is one of the project, or PROJECT:BRANCH. On the controller name the project by its environment, such as "
    "production:feature/checkout: its grid machine is asked by SSH. `trivet ssh`, `logs`, `relationships`, `db`, "
    "`mount`, `cron`, `variable` and `activity` take PROJECT:BRANCH as well.",
)


class SyncScope(StrEnum):
    """What a branch gets from its parent."""

    CODE = "code"
    DATA = "data"


snapshots = typer.Typer(no_args_is_help=True, help="All data of a branch, kept under a name.")
app.add_typer(snapshots, name="snapshot")

SnapshotName = Annotated[str, typer.Argument(metavar="SNAPSHOT", help="Its name: lower-case letters, digits, dashes.")]
BranchName = Annotated[
    str, typer.Argument(metavar="BRANCH", help="Name of the branch, as Git has it; or PROJECT:BRANCH.")
]
ProjectName = Annotated[
    str,
    typer.Option(
        "--project",
        "-p",
        metavar="NAME",
        help="Which project, or the environment that it goes to; not needed with one.",
    ),
]
Json = Annotated[bool, typer.Option("--json", help="JSON lines instead of text.")]


def branch(
    name: BranchName,
    parent: Annotated[
        str, typer.Argument(metavar="[PARENT]", help="The branch whose code and data it begins with.")
    ] = "main",
    project: ProjectName = "",
    json: Json = False,
) -> None:
    """Make the environment of a branch, with the code and the data of another one as they are now.

    Database, caches, search index and files are copied on write, all of the same moment: the parent's application
    stands still for a fraction of a second. The release of the parent is brought live in the copy, with its deploy
    hook. Git has the branch as well, at the parent's commit. Push to change it.

    Example: trivet environment create feature/checkout main
    """
    output = output_for(json)
    _show(output, _branch(name, project).create(parent, listener=lines(output, "line")))


@app.command("push")
def push(
    what: Annotated[str, typer.Argument(metavar="DIR|REF", help="Folder of the project, or a commit of it.")],
    name: BranchName,
    project: ProjectName = "",
    application: Annotated[
        str, typer.Option(help="Which application of the project; needed when it has several.")
    ] = "",
    json: Json = False,
) -> None:
    """Build a release and bring it live in the environment of a branch, which is made when there is none.

    A new environment has empty services. What fails before the switch leaves the release before serving.

    Example: trivet environment push ~/shop main --project shop
    """
    output = output_for(json)
    _show(output, _branch(name, project).push(what, application=application, listener=lines(output, "line")))


@app.command("list")
def list_environments(project: ProjectName = "", json: Json = False) -> None:
    """Show the environments: branch, state, where they come from, and where they answer.

    Example: trivet environment list
    """
    done_there("", project)
    output = output_for(json)
    found = Grid(project).environments()
    if json:
        output.data(found)
        return
    environments = found["environments"]
    has_machines = any(item["machine"] for item in environments)
    table = Table("project", "branch", "state", "parent", "release", "since", "host", *["machine"] * has_machines)
    for item in environments:
        state = "lost" if item["lost"] else "asleep" if item["asleep"] else item["state"]
        cells = (item["project"], item["branch"], state, item["parent"] or "", item["release"])
        table.add_row(*cells, _moment(item["created"]), item["host"], *[item["machine"]] * has_machines)
    output.print(table)
    for why in found["warnings"]:
        output.print(f"W: {why}")
    for name in sorted({item["member"] for item in environments if item["lost"]}):
        output.print(f"{name} does not answer. To have its environments elsewhere: trivet grid evacuate {name}")


@app.command("info")
def info(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """Show an environment: what it serves, where it answers, and the state of each container.

    Example: trivet environment info feature/checkout
    """
    output = output_for(json)
    found = _branch(name, project).info()
    if json:
        output.data(found)
        return
    output.print(f"{found['branch']} of {found['project']}: {found['state']}, serves {found['release'] or 'nothing'}")
    output.print(f"{found['url']} (Host: {found['host']})")
    if found["login"]:
        output.print(f"  log in as {found['login']}")
    if found["machine"]:
        copied = f"; last copy of its data: {_moment(found['replicated'])}" if found["replicated"] else ""
        output.print(f"  lives on {found['machine']}{', which does not answer' if found['lost'] else ''}{copied}")
    for container, state in found["containers"].items():
        output.print(f"  {container}: {state}")


@app.command("url")
def url(name: BranchName, project: ProjectName = "") -> None:
    """Show the address at which an environment answers on this machine.

    Example: trivet environment url feature/checkout
    """
    typer.echo(_branch(name, project).info()["url"])


@app.command("ssh")
def ssh(
    name: BranchName,
    words: Annotated[list[str] | None, typer.Argument(metavar="[-- COMMAND...]", help="A command to run.")] = None,
    project: ProjectName = "",
) -> None:
    """Open a shell in the application of a branch, or run a command in it; wake it when it sleeps.

    You are its account, in /app, with its variables, mounts and PHP settings. The exit code is the command's.

    Example: trivet environment ssh main -- php bin/magento cache:status
    """
    done_there(name, project)
    chosen = qualified_branch(name, project)
    given = list(words or [])
    terminal = sys.stdin.isatty() and (not given or sys.stdout.isatty())
    Environment.locate(chosen).exec(given, terminal=terminal)


@app.command("activate")
def activate(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """Make the containers of an inactive branch anew: its own release, with the data that its parent has now.

    Example: trivet environment activate feature/checkout
    """
    output = output_for(json)
    _show(output, _branch(name, project).activate(listener=lines(output, "line")))


@app.command("redeploy")
def redeploy(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """Bring the release of a branch live again, with its hooks and the variables that it has now.

    Example: trivet environment redeploy feature/checkout
    """
    output = output_for(json)
    _show(output, _branch(name, project).redeploy(listener=lines(output, "line")))


@app.command("merge")
def merge(
    name: BranchName,
    target: Annotated[
        str, typer.Argument(metavar="[TARGET]", help="The branch that gets it; without it, the parent.")
    ] = "",
    project: ProjectName = "",
    json: Json = False,
) -> None:
    """Merge a branch into its parent, or into another one such as production, which is deployed as by a push.

    Git moves the target on, or makes a merge commit. The target stays where it is when the two conflict, or when what
    they make together does not go live.

    Example: trivet environment merge feature/checkout staging
    """
    output = output_for(json)
    result = _branch(name, project).merge(target, listener=lines(output, "line"))
    if json:
        output.data({"event": "done", **result})
        return
    output.print(f"{result['target']} has {result['branch']}, and serves {result['commit'][:7]}")


@app.command("sync")
def sync(
    name: BranchName,
    what: Annotated[
        list[SyncScope], typer.Argument(metavar="code|data...", help="What comes from the parent; or both.")
    ],
    project: ProjectName = "",
    yes: Yes = False,
    json: Json = False,
) -> None:
    """Bring what the parent has now into a branch.

    `code` merges the parent's branch in Git and deploys the result, as by a push. `data` replaces all data of the
    branch by the parent's; it goes on with its own release.

    Example: trivet environment sync feature/checkout data
    """
    output = output_for(json)
    chosen = _branch(name, project)
    if SyncScope.DATA in what:
        _confirm(f"Replace all data of {name} by those of its parent?", yes)
    _show(output, chosen.sync(code=SyncScope.CODE in what, data=SyncScope.DATA in what, listener=lines(output, "line")))


@snapshots.command("create")
def create_snapshot(name: BranchName, snapshot: SnapshotName, project: ProjectName = "", json: Json = False) -> None:
    """Keep all data of a branch under a name: database, caches, search index and files of one moment.

    Example: trivet environment snapshot create feature/checkout before-the-import
    """
    output = output_for(json)
    result = _branch(name, project).create_snapshot(snapshot)
    if json:
        output.data({"event": "done", **result})
        return
    output.print(f"{name} is kept as {snapshot}; it stood still for {result['still_seconds']:.1f} s")


@snapshots.command("list")
def list_snapshots(name: BranchName, project: ProjectName = "", json: Json = False) -> None:
    """Show the snapshots of a branch.

    Example: trivet environment snapshot list feature/checkout
    """
    output = output_for(json)
    found = _branch(name, project).snapshots()
    if json:
        output.data({"snapshots": found})
        return
    table = Table("snapshot", "made")
    for snapshot, made in found.items():
        table.add_row(snapshot, made)
    output.print(table)


@snapshots.command("restore")
def restore_snapshot(
    name: BranchName, snapshot: SnapshotName, project: ProjectName = "", yes: Yes = False, json: Json = False
) -> None:
    """Have all data of a branch as a snapshot has them. Its release is brought live on them, with its hooks.

    Example: trivet environment snapshot restore feature/checkout before-the-import
    """
    output = output_for(json)
    chosen = _branch(name, project)
    chosen.snapshots()  # Fails before the prompt if there is no such branch.
    _confirm(f"Replace all data of {name} by those of {snapshot}?", yes)
    _show(output, chosen.restore_snapshot(snapshot, listener=lines(output, "line")))


@app.command("sleep")
def sleep(name: BranchName, project: ProjectName = "") -> None:
    """Stop the containers of a branch; what is in them stays. The next request, or `wake`, starts them.

    Example: trivet environment sleep feature/checkout
    """
    _branch(name, project).pause()


@app.command("wake")
def wake(
    name: Annotated[str, typer.Argument(metavar="[BRANCH]", help="Name of the branch, as Git has it.")] = "",
    everyone: Annotated[
        bool, typer.Option("--all", help="Every branch that nobody put to sleep: for a start of the machine.")
    ] = False,
    project: ProjectName = "",
    json: Json = False,
) -> None:
    """Start the containers of a branch that do not run.

    Example: trivet environment wake feature/checkout
    """
    output = output_for(json)
    if bool(name) == everyone:
        raise InputError("name a branch, or --all", "trivet environment list")
    if everyone:
        woken = Grid().resume_all(listener=lines(output, "line"))["environments"]
    else:
        woken = [_branch(name, project).resume()]
    if json:
        output.data({"event": "done", "environments": woken})


@app.command("serve", hidden=True)
def serve(
    port: Annotated[int, typer.Option(help="Of this machine itself, where the router finds it.")],
    idle_minutes: Annotated[int, typer.Option(help="After so long one sleeps; 0 for never.", min=0)] = 0,
    cron_minutes: Annotated[
        int, typer.Option(help="One sleeps at least so long before its crons wake it; 0 for never.", min=0)
    ] = 0,
) -> None:
    """Wake environments that are asked for or have crons, and put idle ones to sleep. A service runs this."""
    serve_waker(idle_minutes * 60.0, cron_minutes * 60.0, port)


@app.command("deactivate")
def deactivate(name: BranchName, project: ProjectName = "", yes: Yes = False) -> None:
    """Remove the containers of a branch with all their data. `activate` makes them anew, and so does a push.

    Example: trivet environment deactivate feature/checkout
    """
    chosen = _branch(name, project)
    _confirm(f"Remove the containers and all data of {name}?", yes)
    chosen.deactivate()


@app.command("delete")
def delete(name: BranchName, project: ProjectName = "", yes: Yes = False) -> None:
    """Remove the environment of a branch: containers, data, network. The branch itself stays in Git.

    Example: trivet environment delete feature/checkout
    """
    chosen = _branch(name, project)
    chosen.snapshots()  # Fails before the prompt if there is no such branch.
    _confirm(f"Remove the environment {name} with all its data?", yes)
    chosen.delete()


def _moment(seconds: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(seconds))


def _branch(name: str, project: str) -> Branch:
    """On a controller this does not return: the grid machine runs the whole command, with its prompts."""
    done_there(name, project)
    return Branch(name, project)


def _confirm(question: str, yes: bool) -> None:
    if yes:
        return
    if not sys.stdin.isatty():
        raise InputError("nobody can be asked here", "add --yes")
    typer.confirm(question, abort=True)


def _show(output: Output, found: dict[str, Any]) -> None:
    if output.json:
        output.data({"event": "done", **found})
        return
    output.print(f"{found['branch']} serves {found['release']}: {found['url']} (Host: {found['host']})")
