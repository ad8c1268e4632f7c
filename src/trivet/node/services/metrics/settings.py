# SPDX-License-Identifier: GPL-3.0-or-later
"""``metrics.json`` of the role ``metrics``."""

from __future__ import annotations

import json
from dataclasses import dataclass, field

from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.specs.metrics import SETTINGS_FILE


@dataclass(frozen=True, kw_only=True)
class Settings:
    """What the recorder needs beside ``node.json``."""

    password: str
    workers: int
    """Of PHP-FPM on this machine."""
    slow_seconds: float
    """A request that takes so long is kept, and its path is profiled."""
    muted: tuple[str, ...] = ()
    """Names of alert rules."""
    otlp_url: str = ""
    otlp_headers: dict[str, str] = field(default_factory=dict)

    @classmethod
    def load(cls) -> Settings:
        """Read the file.

        Raises:
            AgentError: this machine has none.
        """
        try:
            data = formats.NODE_SETTINGS.checked(json.loads(SETTINGS_FILE.default.read_text(encoding="utf-8")))
        except FileNotFoundError as problem:
            raise AgentError("this machine records no metrics yet: converge it") from problem
        return cls(**{**formats.known_keys(cls, data), "muted": tuple(data.get("muted", ()))})
