# SPDX-License-Identifier: GPL-3.0-or-later
"""Recorder settings, read from the ``metrics.json`` file that the ``metrics`` role writes."""

from __future__ import annotations

import json
from dataclasses import dataclass, field

from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.specs.metrics import SETTINGS_FILE


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The recorder's settings, in addition to ``node.json``."""

    password: str
    workers: int
    """Number of PHP-FPM workers on this machine."""
    slow_seconds: float
    """A request that takes this long is stored, and its path is profiled."""
    muted: tuple[str, ...] = ()
    """Names of muted alert rules."""
    otlp_url: str = ""
    otlp_headers: dict[str, str] = field(default_factory=dict)

    @classmethod
    def load(cls) -> Settings:
        try:
            data = formats.NODE_SETTINGS.checked(json.loads(SETTINGS_FILE.default.read_text(encoding="utf-8")))
        except FileNotFoundError as error:
            raise AgentError("metrics are not configured on this machine yet: run trivet converge") from error
        return cls(**{**formats.known_keys(cls, data), "muted": tuple(data.get("muted", ()))})
