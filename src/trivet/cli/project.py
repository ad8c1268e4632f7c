# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet project``: a shop's repository, before anything is built of it."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Annotated

import typer
from rich.console import Group
from rich.table import Table
from rich.text import Text

from trivet import model
from trivet.api import Grid, Project, ProjectFinding, check_project, init_project, load_environment, recipe_files
from trivet.api._cli import own_environment
from trivet.cli.grid_proxy import done_there
from trivet.cli.output import output_for

app = typer.Typer(no_args_is_help=True, help="Check a repository, write its project files, or show its webhook.")


@app.callback()
def project() -> None:
    """Check a repository, write its project files, or show its webhook."""


@app.command()
def webhook(
    name: Annotated[
        str,
        typer.Argument(metavar="[PROJECT]", help="Its name, or an environment that it goes to."),
    ] = "",
    json: Annotated[bool, typer.Option("--json", help="Print one JSON document.")] = False,
) -> None:
    """Show what GitHub or GitLab need so that pushes there are deployed: address, secret, deploy key.

    Example: trivet project webhook production
    """
    done_there("", name)
    found = Grid(name).webhook()
    output = output_for(json)
    if json:
        output.data(found)
        return
    table = Table(show_header=False, title=f"webhook of {found['project']}, for {found['origin']}")
    table.add_row("address", found["address"])
    table.add_row("content type", "application/json")
    table.add_row("events", "pushes alone")
    table.add_row("secret", found["secret"])
    table.add_row("deploy key, to read", found["deploy_key"])
    output.print(table)


@app.command()
def check(
    context: typer.Context,
    directory: Annotated[Path, typer.Argument(metavar="DIR", help="The root of the repository.")] = Path(),
    environment: Annotated[
        str,
        typer.Option(
            help="Check against this environment of yours, as a deploy does. Any other name only resolves the routes."
        ),
    ] = "production",
    domain: Annotated[
        list[str] | None,
        typer.Option(metavar="HOST", help="Host name of the environment, the main one first. Repeat it."),
    ] = None,
    json: Annotated[bool, typer.Option("--json", help="Print one JSON document.")] = False,
) -> None:
    """Check a repository, and report every error at once with its file, line and key.

    Accepts a plain Magento or Mage-OS repository, or a project with .magento.app.yaml or .platform.app.yaml. Shows the
    PHP and MariaDB that it needs. With --environment, also runs every check that a deploy runs before its build, and
    may query the nodes for the active release. Writes nothing.

    Exit code 0: the project can be deployed. 2: it cannot, or DIR cannot be read.

    Examples:

      trivet project check

      trivet project check ~/project --environment shop

      trivet project check ~/project --domain shop.example.com --domain shop.example.de --json
    """
    checked = check_project(directory, environment=_environment(context, environment), domains=domain or ())
    output = output_for(json)
    if json:
        output.data(checked.to_dict())
    else:
        output.print(shown(checked))
    raise typer.Exit(0 if checked.ok else 2)


@app.command()
def init(
    directory: Annotated[Path, typer.Argument(metavar="DIR", help="The root of the repository.")] = Path(),
    environment: Annotated[str, typer.Option(help="Write the PHP version that a deploy to it would choose.")] = "",
    show: Annotated[bool, typer.Option("--print", help="Print the files and write nothing.")] = False,
    json: Annotated[bool, typer.Option("--json", help="Print one JSON document.")] = False,
) -> None:
    """Write the built-in recipe into a plain Magento repository, as files that you can edit.

    You need them only to change hooks, crons, workers, extensions, routes or the PHP version. Overwrites nothing.

    Example: trivet project init ~/project --environment shop
    """
    output = output_for(json)
    target = load_environment(environment) if environment else "production"
    if show:
        files = recipe_files(directory, environment=target)
        if json:
            output.data({"files": files})
        else:
            typer.echo("\n".join(f"# ---- {name} ----\n{text}" for name, text in files.items()), nl=False)
        return
    written = init_project(directory, environment=target)
    if json:
        output.data({"written": written})
    else:
        output.print(Text(f"wrote {', '.join(written)} in {directory}\nnext: commit them"))


def _environment(context: typer.Context, name: str) -> str | model.Environment:
    """Only a name that the user has typed refers to an inventory."""
    source = context.get_parameter_source("environment")
    return name if source is None or source.name == "DEFAULT" else own_environment(name)


def shown(checked: Project) -> Group:
    """Errors, warnings and notes, what the project has, and the verdict as the last line."""
    findings = [
        *_lines(checked.errors, "error", "bold red"),
        *_lines(checked.warnings, "warning", "yellow"),
        *_lines(checked.notes, "note", "dim"),
    ]
    if not checked.ok:
        return Group(
            *findings, Text(f"rejected: {_count(checked.errors, 'error')}; nothing was changed", style="bold red")
        )
    summary = f"accepted: {_count(checked.warnings, 'warning')}" if checked.warnings else "accepted"
    return Group(*findings, _contents(checked), Text(summary, style="green"))


def _count(findings: tuple[ProjectFinding, ...], word: str) -> str:
    return f"{len(findings)} {word}{'s' if len(findings) != 1 else ''}"


def _lines(findings: Iterable[ProjectFinding], word: str, style: str) -> list[Text]:
    lines = []
    for finding in findings:
        place = f"{finding.file}:{finding.line}" if finding.line else finding.file
        key = f" {finding.key}:" if finding.key else ""
        lines.append(Text.assemble((f"{word}: ", style), f"{place}:{key} {finding.message}"))
    return lines


def _contents(checked: Project) -> Table:
    table = Table("what", "name", "", box=None, pad_edge=False)
    for application in checked.applications:
        table.add_row(
            "application", application.name, f"{application.runtime}:{application.version}, root {application.root}"
        )
        own = checked.own(application.name)
        told = f"health page {own.health_page}, warm-up {' '.join(own.warm_up)}, hold {own.hold}"
        table.add_row("", "", told)
        needs = checked.requirements.get(application.name)
        if needs is not None and checked.generated:
            table.add_row("", "", f"{needs.product}, by the built-in recipe; `trivet project init` writes it out")
        for line in needs.lines if needs is not None else ():
            table.add_row("needs", "", Text(line))
    for service in checked.services:
        disk = f", disk {service.disk_mb} MB" if service.disk_mb else ""
        table.add_row("service", service.id, f"{service.label}{disk}")
    for route in checked.routes:
        target = f"redirects to {route.to}" if route.type == "redirect" else f"is served by {route.upstream}"
        table.add_row("route", route.url, target)
    return table
