# SPDX-License-Identifier: GPL-3.0-or-later
"""Read an application's files as a build sees them: files that Git ignores count as missing."""

from __future__ import annotations

import json
import os
import posixpath
import subprocess
from pathlib import Path
from typing import Any

from trivet.release.project.findings import Report

MAX_FILE_BYTES = 32 * 2**20
GIT_SECONDS = 60


class Files:
    """Read-only access to the application at ``root`` in a repository. Read errors are added to ``report``."""

    def __init__(self, directory: Path, root: str, report: Report) -> None:
        self._directory = directory
        self._root = root.strip("/")
        self._report = report
        self._documents: dict[str, dict[str, Any]] = {}
        self.folder = directory / self._root

    def name(self, path: str) -> str:
        """Return a file's path relative to the repository, for messages."""
        return posixpath.join(self._root, path)

    def has(self, path: str) -> bool:
        """Return whether the build will include this file."""
        file = self.folder / path
        # A link in a pushed repository must not expose files of this machine.
        return file.is_file() and file.resolve().is_relative_to(self.folder.resolve()) and not self._is_ignored(path)

    def text(self, path: str) -> str:
        """Return a file's content; empty if it is missing or unreadable."""
        if not self.has(path):
            return ""
        file = self.folder / path
        try:
            if file.stat().st_size <= MAX_FILE_BYTES:
                return file.read_text(encoding="utf-8-sig", errors="replace")
            problem = f"is larger than {MAX_FILE_BYTES // 2**20} MiB"
        except OSError as error:
            problem = f"cannot be read: {error.strerror}"
        self._report.error(self.name(path), 0, "", problem)
        return ""

    def document(self, path: str) -> dict[str, Any]:
        """Return the JSON object in a file; empty if the file is missing or invalid."""
        if path not in self._documents:
            self._documents[path] = self._parsed(path)
        return self._documents[path]

    def _parsed(self, path: str) -> dict[str, Any]:
        try:
            content = json.loads(self.text(path).strip() or "{}")
        except (ValueError, RecursionError) as error:
            reason = getattr(error, "msg", "it is nested too deeply, or contains a number that is too long")
            self._report.error(self.name(path), getattr(error, "lineno", 0), "", f"is not valid JSON: {reason}")
            return {}
        if not isinstance(content, dict):
            self._report.error(self.name(path), 0, "", "must contain a JSON object")
            return {}
        return content

    def _is_ignored(self, path: str) -> bool:
        # If the project directory itself is ignored by an enclosing repository, all of its files are built.
        return self._git_ignores(path) and not self._git_ignores(str(self._directory.resolve()))

    def _git_ignores(self, path: str) -> bool:
        # Exit code 1 means "not ignored", 128 "not a work tree". A tracked file is never reported.
        argv = ["git", "-c", "core.fsmonitor=false", "check-ignore", "--quiet", "--", path]
        # In a push hook, the GIT_* variables would point to the bare repository.
        environ = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
        result = subprocess.run(
            argv, cwd=self.folder, env=environ, capture_output=True, check=False, timeout=GIT_SECONDS
        )
        return result.returncode == 0


def as_dict(value: object) -> dict[str, Any]:
    """Return ``value`` if it is a JSON object, otherwise an empty dict. PHP writes an empty object as ``[]``."""
    return value if isinstance(value, dict) else {}


def child_objects(value: object) -> list[dict[str, Any]]:
    items = value.values() if isinstance(value, dict) else value if isinstance(value, list) else ()
    return [item for item in items if isinstance(item, dict)]
