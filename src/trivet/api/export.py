# SPDX-License-Identifier: GPL-3.0-or-later
"""Sanitized data for developers."""

from __future__ import annotations

import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import IO, Any

from trivet.changes.run.events import Listener, ignore_event, log_to
from trivet.operations import export
from trivet.operations.grid_proxy import copy_from_grid, on_grid


@dataclass(frozen=True, slots=True)
class Exports:
    """A cluster's data, sanitized on its grid machine by the rules in its branch. Each call is an activity.

    A target is a stream, or a new file that appears only when it is complete.

    Attributes:
        environment: ENV. On the grid machine, also PROJECT:BRANCH.
    """

    environment: str

    def database(self, target: str | os.PathLike[str] | IO[bytes], *, listener: Listener = ignore_event) -> None:
        """Write the database that ``refresh`` has stored, as gzipped SQL."""
        self._write(["db"], target, export.LocalExports.database, listener)

    def media(
        self, target: str | os.PathLike[str] | IO[bytes], *, mount: str = "", listener: Listener = ignore_event
    ) -> None:
        """Write a mount's current public files as a gzipped tar archive; by default the first of ``media.mounts``."""
        self._write(["media", f"--mount={mount}"], target, lambda local, out: local.media(out, mount), listener)

    def refresh(self, *, due: bool = False, listener: Listener = ignore_event) -> dict[str, Any]:
        """Sanitize and store the newest backup. With ``due``, an environment without a stored export is skipped."""
        name, log = self.environment, log_to(listener)
        argv = ["export", "refresh", "--json", *["--due"] * due, "--", name]
        return on_grid(name, name, argv, lambda: export.refresh(name, log, due=due), log)

    def _write(
        self,
        command: list[str],
        target: str | os.PathLike[str] | IO[bytes],
        write: Callable[[export.LocalExports, IO[bytes]], None],
        listener: Listener,
    ) -> None:
        name = self.environment
        with export.download_target(Path(target) if isinstance(target, str | os.PathLike) else target) as out:
            if not copy_from_grid(name, ["export", *command, "--file=-", "--", name], out):
                write(export.LocalExports.of(name, log_to(listener)), out)
