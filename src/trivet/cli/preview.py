# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet environment preview``: environments for pull requests."""

from __future__ import annotations

import sys
from typing import Annotated, Any

import typer

from trivet.api import Previews
from trivet.cli.arguments import Json
from trivet.cli.grid_proxy import forward_to_grid
from trivet.cli.output import FAILED, Output, Parts, table_of
from trivet.cli.progress import log_listener

app = typer.Typer(no_args_is_help=True, help="List, update and approve the previews of pull requests.")

ProjectName = Annotated[str, typer.Option("--project", "-p", metavar="NAME", help="Project or ENV, if ambiguous.")]


@app.command("connect")
def connect(project: ProjectName = "", json: Json = False) -> None:
    """Store the API token of GitHub or GitLab.

    Prompts for the token, or reads it from standard input.

    Example: trivet environment preview connect --project production
    """
    forward_to_grid("", project)
    token = typer.prompt("Token", hide_input=True, err=True) if sys.stdin.isatty() else sys.stdin.read()
    result = Previews(project).connect(token)
    Output(json).data(result, f"connected to {result['repository']}; open requests: {result['open_requests']}")


@app.command("list")
def list_previews(project: ProjectName = "", json: Json = False) -> None:
    """List the open pull requests and their previews.

    Example: trivet environment preview list --project production
    """
    forward_to_grid("", project)
    result = Previews(project).list()
    Output(json).data(result, _format(result["previews"], []))


@app.command("update")
def update(
    project: ProjectName = "",
    retry: Annotated[bool, typer.Option("--retry", help="Also deploy the commits that failed.")] = False,
    json: Json = False,
) -> None:
    """Make the previews match the open pull requests now.

    Also removes the branches that were deleted upstream. The grid machine runs this for each webhook, and every five
    minutes. Exits with 1 if a fetch, a removal or a commit status failed, and with --retry also if a deploy failed.

    Example: trivet environment preview update --project production
    """
    forward_to_grid("", project)
    output = Output(json)
    result = Previews(project).update(retry=retry, listener=log_listener(output, "line"))
    output.data({"event": "done", **result}, _format(result["previews"], result["problems"]))
    has_failed = retry and any(item["state"] == "failed" for item in result["previews"])
    raise typer.Exit(FAILED if result["problems"] or has_failed else 0)


@app.command("approve")
def approve(
    name: Annotated[str, typer.Argument(metavar="PREVIEW", help="pr-N or PROJECT:pr-N.")],
    commit: Annotated[str, typer.Argument(metavar="COMMIT", help="Full ID of the commit that you reviewed.")],
    project: ProjectName = "",
    json: Json = False,
) -> None:
    """Build and deploy one commit of a fork's pull request.

    Its code runs on the grid machine, without the project's variables, build credentials and data.

    Example: trivet environment preview approve production:pr-12 COMMIT
    """
    forward_to_grid(name, project)
    output = Output(json)
    result = Previews(project).approve(name, commit, listener=log_listener(output, "line"))
    output.data({"event": "done", **result}, _format([result], result["problems"]))
    raise typer.Exit(FAILED if result["problems"] or result["state"] == "failed" else 0)


def _format(previews: list[dict[str, Any]], problems: list[str]) -> Parts:
    rows = [(item["name"], item["target"], item["commit"][:7], item["state"], item["message"]) for item in previews]
    yield table_of(("preview", "target", "commit", "state", "details"), rows) if rows else "no open pull requests"
    for problem in problems:
        yield f"W: {problem}"
