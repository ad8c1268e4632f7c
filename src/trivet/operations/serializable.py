# SPDX-License-Identifier: GPL-3.0-or-later
"""The base class of results whose fields are their JSON keys."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Serializable:
    def to_dict(self) -> dict[str, Any]:
        """Return a JSON-serializable dict."""
        return asdict(self)
