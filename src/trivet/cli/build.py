# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet release build``."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Annotated

import typer

from trivet.api import (
    BuildSettings,
    build_release,
    check_project,
    clear_build_cache,
    prepare_for_builds,
    tree_of_directory,
)
from trivet.cli.arguments import Json, Repository
from trivet.cli.output import Output
from trivet.cli.project import format_project
from trivet.errors import InputError
from trivet.text import escape_controls


def build(
    directory: Repository = Path(),
    application: Annotated[str | None, typer.Option(metavar="NAME", help="Application, if there are several.")] = None,
    project: Annotated[
        str, typer.Option(metavar="NAME", help="MAGENTO_CLOUD_PROJECT. Builds of a project share a cache.")
    ] = BuildSettings.project,
    variable: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME=VALUE", help="Build variable: NAME, env:NAME or php:NAME. Repeatable."),
    ] = None,
    secret: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME", help="Pass $NAME, and keep it out of the log and the release. Repeatable."),
    ] = None,
    network: Annotated[
        bool, typer.Option("--network/--no-network", help="Allow network access.")
    ] = BuildSettings.network,
    rebuild: Annotated[bool, typer.Option("--rebuild", help="Build even if the release exists.")] = False,
    clear_cache: Annotated[
        bool, typer.Option("--clear-cache", help="Clear the Composer and npm caches first.")
    ] = False,
    prepare: Annotated[bool, typer.Option("--prepare", help="Only install the build prerequisites.")] = False,
    json: Json = False,
) -> None:
    """Build a release in an ephemeral, unprivileged container.

    Copies the files that Git tracks, including uncommitted changes, installs the dependencies and runs the build hook.
    Relationships and routes are not available to the build. Requires root on Debian.

    Writes the archive, manifest, SBOM and log to /var/lib/trivet/releases ($TRIVET_RELEASES). The log of a failed
    build is kept in its subdirectory "failed".

    Examples:

      trivet release build ~/shop --variable env:BUILD_MODE=fast

      COMPOSER_AUTH="$(cat auth.json)" trivet release build ~/shop --secret COMPOSER_AUTH --json
    """
    output = Output(json)
    if prepare:
        prepare_for_builds(lambda line: output.event("prepare", text=line))
        return
    checked = check_project(directory)
    if not checked.ok:
        output.data(checked.to_dict(), format_project(checked))
        raise typer.Exit(2)
    settings = BuildSettings(
        project=project,
        variables=_parse_variables(variable or []),
        secrets=_read_secrets(secret or []),
        network=network,
        rebuild=rebuild,
    )
    if clear_cache:
        cleared = clear_build_cache(project, application)
        output.event("cleared", text=f"cleared caches: {', '.join(cleared) or 'none'}")
    release = build_release(
        checked,
        tree_of_directory(directory),
        application=application,
        settings=settings,
        output=lambda line: _print_log_line(output, line),
    )
    archive = f"archive of {release.size_bytes} bytes in {release.directory}"
    output.data(
        {**release.manifest, "directory": str(release.directory)},
        f"release {release.name}: {release.manifest['files']} files, {archive}",
    )


def _print_log_line(output: Output, line: str) -> None:
    if output.json:
        output.event("log", text=line)
    else:
        typer.echo(escape_controls(line), err=True)


def _parse_variables(assignments: list[str]) -> dict[str, str]:
    variables = {}
    for text in assignments:
        name, equals, value = text.partition("=")
        if not equals or not name:
            raise InputError(f"--variable {text}: must be NAME=VALUE")
        variables[name] = value
    return variables


def _read_secrets(names: list[str]) -> dict[str, str]:
    missing = [name for name in names if name.removeprefix("env:") not in os.environ]
    if missing:
        raise InputError(f"--secret {missing[0]}: the environment variable is not set")
    return {name: os.environ[name.removeprefix("env:")] for name in names}
