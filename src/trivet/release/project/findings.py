# SPDX-License-Identifier: GPL-3.0-or-later
"""Findings about project files, each with a file, line, key and message."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import asdict, dataclass, field
from typing import Any

from trivet.user_input import did_you_mean as did_you_mean


@dataclass(frozen=True, order=True)
class ProjectFinding:
    """An error, warning or note. Sorts by file and line.

    Attributes:
        file: POSIX path within the project.
        line: Line number, starting at 1; 0 for the whole file.
        key: Dotted key path; empty if the finding is not about a key.
    """

    file: str
    line: int
    key: str
    message: str

    @property
    def text(self) -> str:
        """The finding as one line: ``file:line: key: message``."""
        location = f"{self.file}:{self.line}" if self.line else self.file
        return f"{location}: {self.key}: {self.message}" if self.key else f"{location}: {self.message}"

    def to_dict(self) -> dict[str, Any]:
        return asdict(self)


@dataclass
class Report:
    """Collects findings so that they can all be reported at once. Only errors prevent a deploy."""

    errors: list[ProjectFinding] = field(default_factory=list)
    warnings: list[ProjectFinding] = field(default_factory=list)
    notes: list[ProjectFinding] = field(default_factory=list)

    def error(self, file: str, line: int, key: str, message: str) -> None:
        self.errors.append(ProjectFinding(file, line, key, message))

    def warning(self, file: str, line: int, key: str, message: str) -> None:
        self.warnings.append(ProjectFinding(file, line, key, message))

    def note(self, file: str, line: int, key: str, message: str) -> None:
        self.notes.append(ProjectFinding(file, line, key, message))


def unknown(noun: str, name: str, known: Iterable[str]) -> str:
    """Return the message for an undefined name, with the most similar known one."""
    return f"unknown {noun} `{name}`{did_you_mean(name, known)}"
