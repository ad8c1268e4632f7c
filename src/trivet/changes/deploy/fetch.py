# SPDX-License-Identifier: GPL-3.0-or-later
"""Fetch a release that was built by a push from the grid machine."""

from __future__ import annotations

import os

from trivet.changes.deploy.source import PROJECT_DIRECTORY, LogFunction, Source, companion_releases, release_store
from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.streams import extract_archive, stream_output
from trivet.machines.remote import node_command
from trivet.model import Environment, Node
from trivet.paths import RELEASES_DIRECTORY


def built_source(environment: Environment, name: str, log: LogFunction) -> Source:
    """Return a built release as a source. It and the releases deployed with it are fetched if they are not local."""
    # The name becomes a path on both machines.
    if environment.grid is not None and "/" not in name and not name.startswith("."):
        _fetch(environment.grid, name, log)
        for other in companion_releases(release_store().directory / name / PROJECT_DIRECTORY):
            _fetch(environment.grid, other, log)
    return Source.built(name)


def _fetch(grid: Node, name: str, log: LogFunction) -> None:
    store = release_store()
    if store.has(name):
        return
    log(f"Fetching {name} from {grid.name}")
    argv = ["tar", "--create", "--directory", str(RELEASES_DIRECTORY / name), "."]
    with store.staged(f"{name}-{os.getpid()}") as directory:
        try:
            with stream_output(node_command(grid, argv, terminal=False), grid.name) as stream:
                extract_archive(stream, directory, lambda _file: None)
        except RemoteError as error:
            raise InputError(
                f"release {name} is not in {store.directory} and could not be fetched from {error.message}",
                "run the command on the machine that built the release, or deploy the project directory",
            ) from error
        store.adopt(directory, name)
