# SPDX-License-Identifier: GPL-3.0-or-later
"""Security advisories for Magento."""

from __future__ import annotations

from dataclasses import asdict, dataclass
from typing import Any

from trivet.errors import InputError


@dataclass(frozen=True, kw_only=True)
class Advisory:
    """A published vulnerability.

    Attributes:
        routes: ``METHOD /pattern``: what ``trivet guard advisory`` denies. Empty if no path rule helps.
        disables: The feature that denying them disables.
        remedy: What fixes the vulnerability.
    """

    id: str
    summary: str
    routes: tuple[str, ...]
    disables: str
    remedy: str

    def to_dict(self) -> dict[str, Any]:
        """Return a JSON-serializable dict."""
        return asdict(self)


ADVISORIES: tuple[Advisory, ...] = ()


def find_advisory(name: str) -> Advisory:
    for advisory in ADVISORIES:
        if advisory.id == name:
            return advisory
    raise InputError(f"unknown advisory {name[:40]!r}")
