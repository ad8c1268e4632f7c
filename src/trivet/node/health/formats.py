# SPDX-License-Identifier: GPL-3.0-or-later
"""The format of each kind of stored file, and how a file of a later Trivet is read.

A file without the key ``format`` has format 1. Most kinds must not write that 1: to the readers of 0ffdd6b, which run
on a node until it is converged, a key that they do not know is damage.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, fields
from typing import Any

FIRST = 1


class LaterFormat(ValueError):
    """A later Trivet wrote it. It is whole: nobody is to remove or replace it."""


@dataclass(frozen=True)
class Format:
    """The newest format of a kind of file. It rises when an earlier reader would misread it, not for a further key."""

    number: int = FIRST

    def checked(self, data: Any) -> Any:
        """The JSON data of a file, when this Trivet can read them.

        Raises:
            LaterFormat: it cannot.
            ValueError: their format is no number.
        """
        written = data.get("format", FIRST) if isinstance(data, Mapping) else FIRST
        if not isinstance(written, int) or written < FIRST:
            raise ValueError(f"{written!r} is no number of a format")
        if written > self.number:
            raise LaterFormat(f"a later Trivet made it (format {written}, this one reads {self.number}): use that one")
        return data


ACME_STATE = Format()
ACTIVITY = Format()
ADDITIONS = Format()
BACKUP_MANIFEST = Format()
BACKUP_PROOF = Format()
BRANCH = Format()
BUILD_SOURCES = Format()
EVACUATED = Format()
FAILURE_TABLE = Format()
GRID_SETTINGS = Format()
INSTANCE = Format()
JOURNAL = Format()
LAB = Format()
METRICS_DETAILS = Format()
NODE_SETTINGS = Format()
"""Of all that a converge writes for the agent."""
PREVIOUS_DATABASE = Format()
RELEASE = Format()
SERVED_INSTANCE = Format()
STATIC_SOURCES = Format()


def known_keys(kind: type, data: Mapping[str, Any]) -> dict[str, Any]:
    """The arguments of a dataclass in JSON data, without the keys that a later Trivet added."""
    return {item.name: data[item.name] for item in fields(kind) if item.name in data}
