# SPDX-License-Identifier: GPL-3.0-or-later
"""Match the hosts under ``stores`` in ``.trivet.yaml`` with the routes."""

from __future__ import annotations

from collections.abc import Sequence
from urllib.parse import urlsplit

from trivet.release.project.routes import Route, normalize_url


def resolve_store_hosts(configured_host: str, routes: Sequence[Route]) -> list[str]:
    """Return the actual host names for a host in ``.trivet.yaml``, given the environment's resolved routes.

    Outside production, a literal domain becomes a subdomain.
    """
    pairs = ((urlsplit(normalize_url(route.original_url)).netloc, urlsplit(route.url).netloc) for route in routes)
    return sorted({host for original, host in pairs if configured_host in (original, host)})
