# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup settings, read from the ``backup.json`` file that the ``backup`` role writes."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.node.common.errors import AgentError
from trivet.node.specs.backup import SETTINGS_FILE


@dataclass(frozen=True)
class Settings:
    """An environment's backup settings.

    Attributes:
        repository: restic repository location.
        password: restic repository password.
        variables: Environment variables for restic, such as S3 credentials.
        options: Values for restic's ``--option``.
        hours: Interval between backups.
        database_mib: Maximum database read rate in MiB/s; 0 for no limit.
        excluded: restic exclude patterns.
        append_only: The repository rejects deletions, so its owner must prune it.
        point_in_time_days: Window for point-in-time restores.
        proof_hours: Maximum age of the newest verified backup.
    """

    environment: str
    repository: str
    password: str
    variables: Mapping[str, str] = field(default_factory=dict)
    options: tuple[str, ...] = ()
    hours: float = 6.0
    database_mib: int = 0
    excluded: tuple[str, ...] = ()
    append_only: bool = False
    point_in_time_days: float = 7.0
    proof_hours: float = 24.0

    @classmethod
    def from_mapping(cls, data: Mapping[str, Any]) -> Settings:
        try:
            return cls(
                environment=str(data["environment"]),
                repository=str(data["repository"]),
                password=str(data["password"]),
                variables={str(name): str(value) for name, value in data["variables"].items()},
                options=tuple(map(str, data["options"])),
                hours=float(data["hours"]),
                database_mib=int(data["database_mib"]),
                excluded=tuple(map(str, data["excluded"])),
                append_only=data["append_only"] is True,
                point_in_time_days=float(data["point_in_time_days"]),
                proof_hours=float(data["proof_hours"]),
            )
        except (KeyError, TypeError, ValueError, AttributeError) as error:
            raise ValueError(f"{SETTINGS_FILE.default} is invalid: {error!r}") from error


def load(path: Path = SETTINGS_FILE.default) -> Settings:
    """Read the node's backup settings.

    Raises:
        AgentError: Backups are not enabled.
        ValueError: The file is invalid.
    """
    try:
        text = path.read_text(encoding="utf-8")
    except FileNotFoundError as error:
        raise AgentError("backups are not enabled: set backup_enabled and run trivet converge") from error
    return Settings.from_mapping(json.loads(text))
