# SPDX-License-Identifier: GPL-3.0-or-later
"""Detect nginx and PHP-FPM that are stopped, or that hang although their dependencies respond."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.common.repair import Repair, UpServers
from trivet.node.common.symptom import Symptom, View, hung, stopped
from trivet.node.health.config import NodeConfig
from trivet.node.services.files.facts import FilesFacts
from trivet.node.services.proxy.facts import WRITER_BACKEND, ProxiesFacts
from trivet.node.services.web.facts import WebFacts

GATEWAY_TIMEOUTS = (0, 502, 504)
"""Statuses with a local cause: no response from nginx, or none from PHP-FPM. A 500 can have any cause."""
PHP_DEPENDENCIES = (WRITER_BACKEND, "redis_session_primary")
"""The HAProxy backends that a page request depends on."""


def _is_available(view: View, backend: str) -> bool:
    """Return whether this node's HAProxy responds and has a usable server in the backend."""
    if view.own.of(ProxiesFacts).error is not None:
        return False
    servers = view.own.of(ProxiesFacts).backend(backend)
    return not servers or any(server.status.startswith(("UP", "DRAIN")) for server in servers)


def symptoms(view: View) -> Iterator[Symptom]:
    web, files = view.own.of(WebFacts), view.own.of(FilesFacts)
    yield from stopped(view, "web", ("nginx", "php-fpm"))
    if web.error is not None or web.direct.status not in GATEWAY_TIMEOUTS:
        return
    # A restart does not help PHP that is waiting for an unavailable dependency.
    if not files.mounted or files.mount_error or not all(_is_available(view, backend) for backend in PHP_DEPENDENCIES):
        return
    error = web.direct.error or f"no answer in time (status {web.direct.status})"
    yield from hung(view, "web", ("php-fpm", "nginx"), error, lambda facts: facts.of(WebFacts).direct.status == 200)


def _failing_backends(config: NodeConfig, up: UpServers) -> tuple[str, ...]:
    return up.misses(config.name, "web")


REPAIR = Repair(symptoms=symptoms, unserved=_failing_backends)
