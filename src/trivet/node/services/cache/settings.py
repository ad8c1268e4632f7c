# SPDX-License-Identifier: GPL-3.0-or-later
"""Relay settings, written by the ``cache`` role."""

from __future__ import annotations

import json
from dataclasses import dataclass, field

from trivet.node.health import formats
from trivet.node.specs.cache import SETTINGS_FILE


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The relay's settings, identical on all nodes.

    Attributes:
        cdn: The CDN provider that receives purges; empty for none.
    """

    warm_pages: int = 0
    cdn: str = ""
    cdn_api: str = ""
    cdn_id: str = ""
    cdn_token: str = field(default="", repr=False)

    @classmethod
    def load(cls) -> Settings:
        """Read the settings. Returns the defaults if the role has not run since the agent was installed."""
        try:
            data = formats.NODE_SETTINGS.checked(json.loads(SETTINGS_FILE.default.read_text(encoding="utf-8")))
        except FileNotFoundError:
            return cls()
        return cls(**formats.known_keys(cls, data))
