# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet branch`` and ``trivet environment``: a branch of a project as an environment of its own."""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from enum import StrEnum
from typing import Annotated

import typer
from rich.table import Table

from trivet.api.deploy import Source
from trivet.api.inside import enter
from trivet.api.integration import (
    BranchEnvironment,
    Integration,
    acting,
    begin_branch,
    described,
    here,
    located,
    merged,
    named,
    parent_of,
    project_of,
    refuse_branch,
    serve_waker,
)
from trivet.cli.arguments import Yes
from trivet.cli.output import Output, output_for
from trivet.cli.there import done_there
from trivet.errors import InputError

app = typer.Typer(
    no_args_is_help=True,
    help="Branch environments: a running application with services and data for each branch, on the grid machine.\n\n"
    "BRANCH is one of the project, or PROJECT:BRANCH. On the controller name the project by its environment, such as "
    "production:feature/checkout: its grid machine is asked by SSH. `trivet ssh`, `logs`, `relationships`, `db`, "
    "`mount`, `cron`, `variable` and `activity` take PROJECT:BRANCH as well.",
)


class What(StrEnum):
    """What a branch gets from its parent."""

    CODE = "code"
    DATA = "data"


snapshots = typer.Typer(no_args_is_help=True, help="All data of a branch, kept under a name.")
app.add_typer(snapshots, name="snapshot")

SnapshotName = Annotated[str, typer.Argument(metavar="SNAPSHOT", help="Its name: lower-case letters, digits, dashes.")]
Branch = Annotated[str, typer.Argument(metavar="BRANCH", help="Name of the branch, as Git has it; or PROJECT:BRANCH.")]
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
    name: Branch,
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

    Example: trivet branch feature/checkout main
    """
    output = output_for(json)
    integration, chosen, name = _place(name, project)
    with acting("branch", chosen, name, _progress(output)) as say:
        refuse_branch(chosen, name)
        made = integration.branch(chosen, name, parent, say)
        begin_branch(chosen, name, parent, say)
    _show(output, made)


@app.command("push")
def push(
    what: Annotated[str, typer.Argument(metavar="DIR|REF", help="Folder of the project, or a commit of it.")],
    name: Branch,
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
    integration, chosen, name = _place(name, project)
    source = Source.named(what, application)
    with acting("push", chosen, name, _progress(output)) as say:
        made = integration.push(chosen, name, source, say)
    _show(output, made)


@app.command("list")
def list_environments(project: ProjectName = "", json: Json = False) -> None:
    """Show the environments: branch, state, where they come from, and where they answer.

    Example: trivet environment list
    """
    done_there("", project)
    output = output_for(json)
    integration = here()
    found = integration.registry.list(project_of(integration, project) if project else "")
    if json:
        damaged = [str(path) for path in integration.registry.damaged()]
        output.data({"environments": [item.to_dict() for item in found], "damaged": damaged})
        return
    machines, lost = integration.settings.machines, integration.members.lost(found)
    table = Table("project", "branch", "state", "parent", "release", "since", "host")
    if machines.others:
        table.add_column("machine")
    for item in found:
        state = "lost" if item.member in lost else "asleep" if item.asleep else item.state
        words = (item.project, item.branch, state, item.parent or "", item.release, _moment(item.created), item.host)
        table.add_row(*words, *([machines.called(item.member)] if machines.others else []))
    output.print(table)
    for why in integration.registry.damaged().values():
        output.print(f"W: {why}")
    for name in sorted(lost):
        output.print(f"{name} does not answer. To have its environments elsewhere: trivet grid evacuate {name}")


@app.command("info")
def info(name: Branch, project: ProjectName = "", json: Json = False) -> None:
    """Show an environment: what it serves, where it answers, and the state of each container.

    Example: trivet environment info feature/checkout
    """
    output = output_for(json)
    found = described(*_place(name, project))
    if json:
        output.data(found)
        return
    output.print(f"{name} of {found['project']}: {found['state']}, serves {found['release'] or 'nothing'}")
    output.print(f"{found['url']} (Host: {found['host']})")
    if found["login"]:
        output.print(f"  log in as {found['login']}")
    if found["machine"]:
        copied = f"; last copy of its data: {_moment(found['replicated'])}" if found["replicated"] else ""
        output.print(f"  lives on {found['machine']}{', which does not answer' if found['lost'] else ''}{copied}")
    for container, state in found["containers"].items():
        output.print(f"  {container}: {state}")


@app.command("url")
def url(name: Branch, project: ProjectName = "") -> None:
    """Show the address at which an environment answers on this machine.

    Example: trivet environment url feature/checkout
    """
    typer.echo(described(*_place(name, project))["url"])


@app.command("ssh")
def ssh(
    name: Branch,
    words: Annotated[list[str] | None, typer.Argument(metavar="[-- COMMAND...]", help="A command to run.")] = None,
    project: ProjectName = "",
) -> None:
    """Open a shell in the application of a branch, or run a command in it; wake it when it sleeps.

    You are its account, in /app, with its variables, mounts and PHP settings. The exit code is the command's.

    Example: trivet environment ssh main -- php bin/magento cache:status
    """
    _integration, chosen, name = _place(name, project)
    given = list(words or [])
    terminal = sys.stdin.isatty() and (not given or sys.stdout.isatty())
    enter(located(f"{chosen}:{name}")).shell(given, terminal=terminal).take_over()


@app.command("activate")
def activate(name: Branch, project: ProjectName = "", json: Json = False) -> None:
    """Make the containers of an inactive branch anew: its own release, with the data that its parent has now.

    Example: trivet environment activate feature/checkout
    """
    output = output_for(json)
    integration, chosen, name = _place(name, project)
    with acting("activate", chosen, name, _progress(output)) as say:
        made = integration.activate(chosen, name, say)
    _show(output, made)


@app.command("redeploy")
def redeploy(name: Branch, project: ProjectName = "", json: Json = False) -> None:
    """Bring the release of a branch live again, with its hooks and the variables that it has now.

    Example: trivet environment redeploy feature/checkout
    """
    output = output_for(json)
    integration, chosen, name = _place(name, project)
    with acting("redeploy", chosen, name, _progress(output)) as say:
        made = integration.redeploy(chosen, name, say)
    _show(output, made)


@app.command("merge")
def merge(
    name: Branch,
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
    integration, chosen, name = _place(name, project)
    into = target or parent_of(integration, chosen, name)
    commit = merged(chosen, name, into, _progress(output))
    if json:
        output.data({"event": "done", "branch": name, "target": into, "commit": commit})
        return
    output.print(f"{into} has {name}, and serves {commit[:7]}")


@app.command("sync")
def sync(
    name: Branch,
    what: Annotated[list[What], typer.Argument(metavar="code|data...", help="What comes from the parent; or both.")],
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
    integration, chosen, name = _place(name, project)
    parent = parent_of(integration, chosen, name)
    if What.DATA in what:
        _confirm(f"Replace all data of {name} by those of {parent}?", yes)
    if What.CODE in what:
        merged(chosen, parent, name, _progress(output))
    if What.DATA in what:
        with acting("sync", chosen, name, _progress(output)) as say:
            integration.synchronize(chosen, name, say)
    _show(output, integration.registry.get(chosen, name))


@snapshots.command("create")
def create_snapshot(name: Branch, snapshot: SnapshotName, project: ProjectName = "", json: Json = False) -> None:
    """Keep all data of a branch under a name: database, caches, search index and files of one moment.

    Example: trivet environment snapshot create feature/checkout before-the-import
    """
    output = output_for(json)
    integration, chosen, name = _place(name, project)
    with acting("snapshot", chosen, name, lambda line: None) as say:
        seconds = integration.snapshot(chosen, name, snapshot)
        say(f"{name} is kept as {snapshot}")
    if json:
        output.data({"event": "done", "snapshot": snapshot, "still_seconds": round(seconds, 2)})
        return
    output.print(f"{name} is kept as {snapshot}; it stood still for {seconds:.1f} s")


@snapshots.command("list")
def list_snapshots(name: Branch, project: ProjectName = "", json: Json = False) -> None:
    """Show the snapshots of a branch.

    Example: trivet environment snapshot list feature/checkout
    """
    output = output_for(json)
    integration, chosen, name = _place(name, project)
    found = integration.snapshots(chosen, name)
    if json:
        output.data({"snapshots": found})
        return
    table = Table("snapshot", "made")
    for snapshot, made in found.items():
        table.add_row(snapshot, made)
    output.print(table)


@snapshots.command("restore")
def restore_snapshot(
    name: Branch, snapshot: SnapshotName, project: ProjectName = "", yes: Yes = False, json: Json = False
) -> None:
    """Have all data of a branch as a snapshot has them. Its release is brought live on them, with its hooks.

    Example: trivet environment snapshot restore feature/checkout before-the-import
    """
    output = output_for(json)
    integration, chosen, name = _place(name, project)
    integration.registry.get(chosen, name)
    _confirm(f"Replace all data of {name} by those of {snapshot}?", yes)
    with acting("restore", chosen, name, _progress(output)) as say:
        made = integration.restore(chosen, name, snapshot, say)
    _show(output, made)


@app.command("sleep")
def sleep(name: Branch, project: ProjectName = "") -> None:
    """Stop the containers of a branch; what is in them stays. The next request, or `wake`, starts them.

    Example: trivet environment sleep feature/checkout
    """
    integration, chosen, name = _place(name, project)
    integration.sleeping.sleep(chosen, name)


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
        woken = here().sleeping.wake_all(_progress(output))
    else:
        integration, chosen, name = _place(name, project)
        woken = [integration.sleeping.wake(chosen, name)]
    if json:
        output.data({"event": "done", "environments": [item.to_dict() for item in woken]})


@app.command("serve", hidden=True)
def serve(
    port: Annotated[int, typer.Option(help="Of this machine itself, where the router finds it.")],
    idle_minutes: Annotated[int, typer.Option(help="After so long one sleeps; 0 for never.", min=0)] = 0,
    cron_minutes: Annotated[
        int, typer.Option(help="One sleeps at least so long before its crons wake it; 0 for never.", min=0)
    ] = 0,
) -> None:
    """Wake environments that are asked for or have crons, and put idle ones to sleep. A service runs this."""
    serve_waker(here(), idle_minutes * 60.0, cron_minutes * 60.0, port)


@app.command("deactivate")
def deactivate(name: Branch, project: ProjectName = "", yes: Yes = False) -> None:
    """Remove the containers of a branch with all their data. `activate` makes them anew, and so does a push.

    Example: trivet environment deactivate feature/checkout
    """
    integration, chosen, name = _place(name, project)
    _confirm(f"Remove the containers and all data of {name}?", yes)
    with acting("deactivate", chosen, name, lambda line: None):
        integration.deactivate(chosen, name)


@app.command("delete")
def delete(name: Branch, project: ProjectName = "", yes: Yes = False) -> None:
    """Remove the environment of a branch: containers, data, network. The branch itself stays in Git.

    Example: trivet environment delete feature/checkout
    """
    integration, chosen, name = _place(name, project)
    integration.registry.get(chosen, name)
    _confirm(f"Remove the environment {name} with all its data?", yes)
    with acting("delete", chosen, name, lambda line: None):
        integration.delete(chosen, name)


def _moment(seconds: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(seconds))


def _place(name: str, project: str) -> tuple[Integration, str, str]:
    """The environments of this machine, with the project and the branch that are meant.

    Does not return on the controller: the grid machine does there what was typed here.
    """
    done_there(name, project)
    integration = here()
    return integration, *named(integration, name, project)


def _confirm(question: str, yes: bool) -> None:
    if yes:
        return
    if not sys.stdin.isatty():
        raise InputError("nobody can be asked here", "add --yes")
    typer.confirm(question, abort=True)


def _progress(output: Output) -> Callable[[str], None]:
    return lambda line: output.event("line", text=line)


def _show(output: Output, found: BranchEnvironment) -> None:
    if output.json:
        output.data({"event": "done", **found.to_dict(), "url": found.url})
        return
    output.print(f"{found.branch} serves {found.release}: {found.url} (Host: {found.host})")
