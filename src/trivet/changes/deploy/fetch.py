# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings a release that a push built from the grid machine to this one."""

from __future__ import annotations

import os

from trivet.changes.deploy.source import PROJECT, Say, Source, beside_of, release_store
from trivet.errors import InputError, RemoteError
from trivet.machines.app_access.streams import output_of, unpacked
from trivet.machines.remote import node_command
from trivet.model import Environment, Node
from trivet.paths import RELEASES_DIRECTORY


def built_source(environment: Environment, name: str, say: Say) -> Source:
    """A release of this machine, or of the environment's grid machine, with those that went live beside it.

    Raises:
        TrivetError: neither has it, or it is damaged.
    """
    # The name becomes a path on both machines.
    if environment.grid is not None and "/" not in name and not name.startswith("."):
        _fetch(environment.grid, name, say)
        for other in beside_of(release_store().directory / name / PROJECT):
            _fetch(environment.grid, other, say)
    return Source.built(name)


def _fetch(grid: Node, name: str, say: Say) -> None:
    store = release_store()
    if store.has(name):
        return
    say(f"Fetching {name} from {grid.name}")
    words = ["tar", "--create", "--directory", str(RELEASES_DIRECTORY / name), "."]
    with store.staged(f"{name}-{os.getpid()}") as folder:
        try:
            with output_of(node_command(grid, words, terminal=False), grid.name) as stream:
                unpacked(stream, folder, lambda _file: None)
        except RemoteError as error:
            raise InputError(
                f"there is no release {name} in {store.directory}, and none came from {error.message}",
                "run the command on the machine that built the release, or deploy the project's folder",
            ) from error
        store.adopt(folder, name)
