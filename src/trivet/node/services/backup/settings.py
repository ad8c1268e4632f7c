# SPDX-License-Identifier: GPL-3.0-or-later
"""Where backups go, when, and for how long they are kept: ``backup.json`` of role ``backup``."""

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
    """How an environment is backed up.

    Attributes:
        repository: of restic.
        password: that opens it.
        variables: of restic's environment, such as the keys of an S3 store.
        options: of restic, by its ``--option``.
        hours: between two backups.
        database_mib: per second that are read of the database at most; 0 for no limit.
        excluded: patterns of files that are not backed up, as restic has them.
        append_only: the store takes nothing away: it is pruned by its owner.
        point_in_time_days: how long any moment can be restored.
        proof_hours: how old the newest proven backup may be.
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
        """Read the content of ``backup.json``.

        Raises:
            ValueError: a value is missing or does not fit.
        """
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
        except (KeyError, TypeError, ValueError, AttributeError) as problem:
            raise ValueError(f"{SETTINGS_FILE.default} does not fit: {problem!r}") from problem


def load(path: Path = SETTINGS_FILE.default) -> Settings:
    """Read the node's settings.

    Raises:
        AgentError: the environment is not backed up.
        ValueError: the file does not fit.
    """
    try:
        text = path.read_text(encoding="utf-8")
    except FileNotFoundError as problem:
        raise AgentError("this environment is not backed up: set backup_enabled and converge") from problem
    return Settings.from_mapping(json.loads(text))
