# SPDX-License-Identifier: GPL-3.0-or-later
"""Console backend configuration: for the projects of a grid machine, or for one environment on a controller."""

from __future__ import annotations

import re
import sys
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from trivet.branches.state import Registry
from trivet.changes.run.directories import environment_directory
from trivet.console_backend.credentials import hashed
from trivet.console_backend.wire import origin
from trivet.errors import InputError
from trivet.model import Environment
from trivet.paths import environments_directory, state_directory
from trivet.push.settings import ACTIVITIES, CONVERGE_HINT, FILE, Project, Settings, read_settings

KEYS = FILE.with_name("git-keys")
OPENID_SECRET = FILE.with_name("openid-secret")


@dataclass(frozen=True, slots=True)
class Site:
    """What a console backend serves, and where it stores its data.

    Attributes:
        address: The console's URL.
        settings: Reads the current projects and their members.
        registry: The branch environments; None on a controller.
        keys: The authorized keys file of the ``git`` account; None on a controller.
        inventory: On a controller, the inventory path of its only environment.
        scoped: Run each activity in its own systemd scope, so that it survives a stop of the backend's unit.
        program: The command line that runs ``trivet``.
    """

    address: str
    folder: Path
    activities: Path
    settings: Callable[[], Settings]
    registry: Registry | None = None
    keys: Path | None = None
    inventory: str = ""
    scoped: bool = False
    openid_secret: Path = OPENID_SECRET
    program: tuple[str, ...] = (sys.executable, "-P", "-m", "trivet.cli.main")

    @property
    def sign_in(self) -> str:
        """The command that prints a sign-in link."""
        return "trivet console ENV" if self.inventory else f"ssh git@{self.host} console"

    @property
    def host(self) -> str:
        return self.address.partition("//")[2].partition(":")[0]

    def keys_of(self, person: str) -> list[str]:
        """Return the hashes of a user's current SSH keys."""
        lines = self.keys.read_text(encoding="utf-8").splitlines() if self.keys else []
        return [hashed(line.split()[-2]) for line in lines if line.endswith(f" {person}") and line[0] != "#"]


def grid_site() -> Site:
    """Return this grid machine's configuration, or raise ``InputError`` if its console is disabled."""
    if not (address := origin(read_settings().console)):
        raise InputError("the console is not enabled on this machine: set grid_console: true", CONVERGE_HINT)
    registry = Registry(environments_directory())
    return Site(address, state_directory() / ".console", ACTIVITIES, read_settings, registry, KEYS, scoped=True)


def controller_site(environment: Environment, port: int) -> Site:
    """Return the configuration for ``trivet console ENV``: one project, with one environment and no members."""
    name = re.sub(r"[^A-Za-z0-9._-]+", "-", environment.label).strip("-")
    settings = Settings({name: Project(name, {name: name}, ())}, 0.0)
    directory = environment_directory(environment.label) / "console"
    return Site(
        f"http://localhost:{port}",
        directory,
        directory / "activities",
        lambda: settings,
        inventory=str(environment.inventory),
    )
