# SPDX-License-Identifier: GPL-3.0-or-later
"""State shared by the steps of a build."""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from trivet.release.build.builder import RUN_DIRECTORY, Builder
from trivet.release.build.log import Log
from trivet.release.build.recipe import BuilderSpec
from trivet.release.build.settings import BuildSettings
from trivet.release.build.tree import Contents
from trivet.release.project.application import Application

ENVIRONMENT_SCRIPT = f"{RUN_DIRECTORY}/environment"
"""Script that exports the build's variables, including secrets. Readable only by the build user."""


@dataclass(frozen=True)
class BuildContext:
    """A running build. The application's files are in ``folder`` on the host and in /app in the builder."""

    builder: Builder
    application: Application
    settings: BuildSettings
    needs: BuilderSpec
    contents: Contents
    folder: Path
    log: Log

    def run(self, command: Sequence[str]) -> int:
        """Run a command with the build's variables, log its output and return its exit code.

        Raises:
            BuildError: The command timed out.
        """
        return self.builder.execute(
            ["sh", "-c", f". {ENVIRONMENT_SCRIPT} && exec {shlex.join(command)}"],
            out=self.log.stdout,
            err=self.log.warning,
            seconds=self.settings.hook_seconds,
        )

    def capture(self, command: Sequence[str], stdin: str = "") -> subprocess.CompletedProcess[str]:
        """Run a command with the build's variables and capture its output instead of logging it."""
        return self.builder.run_script(f". {ENVIRONMENT_SCRIPT} && exec {shlex.join(command)}", stdin)

    def read_source(self, name: str) -> str:
        """Return the text of a source file; empty if it is missing.

        Symlinks count as missing, because they could expose host files to the build user.
        """
        path = self.folder / name
        if name not in self.contents.files or path.is_symlink():
            return ""
        return path.read_text(encoding="utf-8", errors="replace")
