# SPDX-License-Identifier: GPL-3.0-or-later
"""Format versions of stored files, and how files from a newer Trivet are handled.

A file without the key ``format`` has format 1. Most kinds must not write that key: agents from commit 0ffdd6b, which
run on a node until it is converged, treat unknown keys as corruption.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any

FIRST = 1


class LaterFormat(ValueError):
    """A newer Trivet wrote the file. It is not corrupt, and must not be removed or replaced."""


@dataclass(frozen=True)
class Format:
    """The current format of a kind of file. Increment it only if older readers would misread the file."""

    number: int = FIRST

    def checked(self, data: Any) -> Any:
        """Return a file's JSON data if its format is supported.

        Raises:
            LaterFormat: The format is too new.
            ValueError: The format is not a positive integer.
        """
        written = data.get("format", FIRST) if isinstance(data, Mapping) else FIRST
        if not isinstance(written, int) or written < FIRST:
            raise ValueError(f"{written!r} is not a valid format number")
        if written > self.number:
            raise LaterFormat(
                f"written by a newer Trivet (format {written}, this version supports {self.number}): upgrade Trivet"
            )
        return data


ACME_STATE = Format()
ACTIVITY = Format()
ADDITIONS = Format()
BACKUP_MANIFEST = Format()
BACKUP_VERIFICATION = Format()
BRANCH = Format()
BUILD_SOURCES = Format()
EVACUATED = Format()
FAILURE_TABLE = Format()
GRID_SETTINGS = Format()
GUARD_RULES = Format()
INSTANCE = Format()
INTEGRITY_BASELINE = Format()
JOURNAL = Format()
LAB = Format()
METRICS_DETAILS = Format()
NODE_SETTINGS = Format()
"""For all files that a converge writes for the agent."""
PREVIEW = Format()
PREVIOUS_DATABASE = Format()
RELEASE = Format()
SERVED_INSTANCE = Format()
STATIC_SOURCES = Format()


def known_keys(kind: type, data: Mapping[str, Any]) -> dict[str, Any]:
    """Return the dataclass's fields from JSON data, dropping keys that a newer Trivet added."""
    return {item.name: data[item.name] for item in fields(kind) if item.name in data}
