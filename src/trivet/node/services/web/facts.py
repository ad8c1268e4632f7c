# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's nginx and PHP-FPM."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class Page:
    """The result of a page request. ``status`` is 0 if there was no response."""

    status: int = 0
    seconds: float = 0.0
    error: str | None = None
    late: bool = False
    """Whether the request was accepted but timed out."""


@dataclass(frozen=True, kw_only=True)
class WebFacts(ServiceFacts):
    NAME = "web"

    nginx: str = "unknown"
    php_fpm: str = "unknown"
    direct: Page = Page()
    """The application's health page from the node's own nginx."""
    proxied: Page = Page()
    """``/`` through the node's own HAProxy."""


FACTS = WebFacts
