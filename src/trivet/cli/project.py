# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet project``: check and set up a shop's repository."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Group
from rich.table import Table
from rich.text import Text

from trivet import model
from trivet.api import (
    Grid,
    Project,
    ProjectFinding,
    check_project,
    ddev_files,
    init_ddev,
    init_project,
    load_environment,
    recipe_files,
)
from trivet.api._cli import load_user_environment
from trivet.cli.arguments import Json, Repository
from trivet.cli.grid_proxy import forward_to_grid
from trivet.cli.output import Output, table_of
from trivet.errors import InputError

app = typer.Typer(no_args_is_help=True, help="Check a repository, write its project files, or show its webhook.")


@app.command()
def webhook(
    name: Annotated[
        str,
        typer.Argument(metavar="[PROJECT]", help="Project, or one of its environments."),
    ] = "",
    json: Json = False,
) -> None:
    """Show the webhook settings for GitHub or GitLab.

    Example: trivet project webhook production
    """
    forward_to_grid("", name)
    settings = Grid(name).webhook()
    rows = {
        "URL": settings["address"],
        "content type": "application/json",
        "events": "push; with previews, also pull or merge request events",
        "secret": settings["secret"],
        "deploy key (read-only)": settings["deploy_key"],
    }
    title = f"webhook of {settings['project']}, for {settings['origin']}"
    Output(json).data(settings, table_of((), rows.items(), show_header=False, title=title))


@app.command()
def check(
    context: typer.Context,
    directory: Repository = Path(),
    environment: Annotated[
        str,
        typer.Option(help="Also run the pre-build checks of a deploy to it. An unknown name only resolves the routes."),
    ] = "production",
    domain: Annotated[
        list[str] | None,
        typer.Option(metavar="HOST", help="Domain, the main one first. Repeatable."),
    ] = None,
    json: Json = False,
) -> None:
    """Check a repository and report all errors.

    Accepts a plain Magento or Mage-OS repository, or a project with .magento.app.yaml or .platform.app.yaml.

    Example: trivet project check ~/project --environment shop
    """
    checked = check_project(directory, environment=_resolve_environment(context, environment), domains=domain or ())
    Output(json).data(checked.to_dict(), format_project(checked))
    raise typer.Exit(0 if checked.ok else 2)


@app.command()
def init(
    directory: Repository = Path(),
    environment: Annotated[str, typer.Option(help="Choose the PHP version for this environment.")] = "",
    show: Annotated[bool, typer.Option("--print", help="Only print the files.")] = False,
    ddev: Annotated[bool, typer.Option("--ddev", help="Write only the provider for `ddev pull trivet`.")] = False,
    grid: Annotated[str, typer.Option(metavar="git@HOST", help="For --ddev. Default: the Git remote trivet.")] = "",
    branch: Annotated[str, typer.Option(help="For --ddev. Default: production.")] = "",
    json: Json = False,
) -> None:
    """Write the built-in recipe into a repository as editable files.

    Needed only to change hooks, crons, workers, extensions, routes or the PHP version. Overwrites nothing.

    Example: trivet project init ~/project --environment shop
    """
    output = Output(json)
    if environment if ddev else grid or branch:
        raise InputError("--ddev takes --grid and --branch; the recipe takes --environment", "trivet project init -h")
    target, branch = load_environment(environment) if environment else "production", branch or "production"
    if show:
        files = ddev_files(directory, grid=grid, branch=branch) if ddev else recipe_files(directory, environment=target)
        if json:
            output.data({"files": files})
        else:
            typer.echo("\n".join(f"# ---- {name} ----\n{text}" for name, text in files.items()), nl=False)
        return
    written = init_ddev(directory, grid=grid, branch=branch) if ddev else init_project(directory, environment=target)
    output.data({"written": written}, Text(f"wrote {', '.join(written)} in {directory}\nnext: commit them"))


def _resolve_environment(context: typer.Context, name: str) -> str | model.Environment:
    """Look up an inventory only if the user passed ``--environment``."""
    source = context.get_parameter_source("environment")
    return name if source is None or source.name == "DEFAULT" else load_user_environment(name)


def format_project(checked: Project) -> Group:
    """Format the findings, the project's contents, and a last line that accepts or rejects it."""
    findings = [
        *_format_findings(checked.errors, "error", "bold red"),
        *_format_findings(checked.warnings, "warning", "yellow"),
        *_format_findings(checked.notes, "note", "dim"),
    ]
    if not checked.ok:
        return Group(
            *findings,
            Text(f"rejected: {_format_count(checked.errors, 'error')}; nothing was changed", style="bold red"),
        )
    summary = f"accepted: {_format_count(checked.warnings, 'warning')}" if checked.warnings else "accepted"
    return Group(*findings, _contents_table(checked), Text(summary, style="green"))


def _format_count(findings: tuple[ProjectFinding, ...], noun: str) -> str:
    return f"{len(findings)} {noun}{'s' if len(findings) != 1 else ''}"


def _format_findings(findings: Iterable[ProjectFinding], severity: str, style: str) -> Iterator[Text]:
    for finding in findings:
        location = f"{finding.file}:{finding.line}" if finding.line else finding.file
        key = f" {finding.key}:" if finding.key else ""
        yield Text.assemble((f"{severity}: ", style), f"{location}:{key} {finding.message}")


def _contents_table(checked: Project) -> Table:
    table = Table("type", "name", "", box=None, pad_edge=False)
    for application in checked.applications:
        table.add_row(
            "application", application.name, f"{application.runtime}:{application.version}, root {application.root}"
        )
        settings = checked.own(application.name)
        summary = f"health page {settings.health_page}, warm-up {' '.join(settings.warm_up)}, hold {settings.hold}"
        table.add_row("", "", summary)
        requirements = checked.requirements.get(application.name)
        if requirements is not None and checked.generated:
            table.add_row(
                "", "", f"{requirements.product}, using the built-in recipe; `trivet project init` writes it out"
            )
        for line in requirements.lines if requirements is not None else ():
            table.add_row("needs", "", Text(line))
    for service in checked.services:
        disk = f", disk {service.disk_mb} MB" if service.disk_mb else ""
        table.add_row("service", service.id, f"{service.label}{disk}")
    for route in checked.routes:
        target = f"redirects to {route.to}" if route.type == "redirect" else f"is served by {route.upstream}"
        table.add_row("route", route.url, target)
    return table
