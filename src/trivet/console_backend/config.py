# SPDX-License-Identifier: GPL-3.0-or-later
"""Where a desk stands: on the grid machine for its projects, or on a controller for one environment."""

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
from trivet.push.settings import ACTIVITIES, CONVERGE, FILE, Project, Settings, read_settings

KEYS = FILE.with_name("git-keys")
OPENID_SECRET = FILE.with_name("openid-secret")


@dataclass(frozen=True, slots=True)
class Site:
    """What a desk serves, and where it keeps things.

    Attributes:
        address: of the console, as a browser has it.
        settings: reads the projects and their people as they are now.
        registry: of branch environments; None on a controller.
        keys: the authorized keys of the account ``git``; None on a controller.
        inventory: on a controller, the path of its one environment.
        scoped: each activity gets a unit of systemd, since the desk's own ends with all its processes.
        program: the command ``trivet``.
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
        """The command that prints a link."""
        return "trivet console ENV" if self.inventory else f"ssh git@{self.host} console"

    @property
    def host(self) -> str:
        """That of the console's address."""
        return self.address.partition("//")[2].partition(":")[0]

    def keys_of(self, person: str) -> list[str]:
        """Hashes of the SSH keys that somebody has now."""
        lines = self.keys.read_text(encoding="utf-8").splitlines() if self.keys else []
        return [hashed(line.split()[-2]) for line in lines if line.endswith(f" {person}") and line[0] != "#"]


def of_grid() -> Site:
    """That of this grid machine.

    Raises:
        InputError: it has no console.
    """
    if not (address := origin(read_settings().console)):
        raise InputError("this machine has no console: set grid_console: true", CONVERGE)
    registry = Registry(environments_directory())
    return Site(address, state_directory() / ".console", ACTIVITIES, read_settings, registry, KEYS, scoped=True)


def of_controller(environment: Environment, port: int) -> Site:
    """That of ``trivet console ENV``: a project without people, which has this environment alone."""
    name = re.sub(r"[^A-Za-z0-9._-]+", "-", environment.label).strip("-")
    settings = Settings({name: Project(name, {name: name}, ())}, 0.0)
    folder = environment_directory(environment.label) / "console"
    return Site(
        f"http://localhost:{port}",
        folder,
        folder / "activities",
        lambda: settings,
        inventory=str(environment.inventory),
    )
