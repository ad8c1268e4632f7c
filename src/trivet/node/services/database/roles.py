# SPDX-License-Identifier: GPL-3.0-or-later
"""Determine the database writer from the state of HAProxy, which chooses it. Pure."""

from __future__ import annotations

from trivet.node.health.facts import ClusterFacts, reachable_nodes
from trivet.node.services.proxy.facts import WRITER_BACKEND, ProxiesFacts


def proxy_writer(proxies: ProxiesFacts) -> str | None:
    """Return the node to which one HAProxy sends the next write connection, or None.

    HAProxy prefers the server in the stick table unless it is down or in maintenance (a draining server keeps its
    sticky traffic), then the first usable active server, then the first usable backup.
    """
    if _has_sticky_writer(proxies):
        return proxies.sticky_writer
    usable = sorted(proxies.usable_servers(WRITER_BACKEND), key=lambda item: item.backup)
    return usable[0].server if usable else None


def _has_sticky_writer(proxies: ProxiesFacts) -> bool:
    return any(
        server.server == proxies.sticky_writer and (server.usable or server.status.startswith("DRAIN"))
        for server in proxies.backend(WRITER_BACKEND)
    )


def writers(facts: ClusterFacts) -> dict[str, str]:
    """Map each proxy's node to its sticky writer, omitting proxies that have not chosen one."""
    return {
        name: proxies.sticky_writer
        for name, node in reachable_nodes(facts).items()
        if (proxies := node.of(ProxiesFacts)).error is None
        and proxies.sticky_writer is not None
        and _has_sticky_writer(proxies)
    }


def writer(facts: ClusterFacts) -> str | None:
    """Return the writer that the proxies agree on, or None if they disagree or none is available.

    If no proxy has chosen one yet, return the node that all of them would choose next.
    """
    proxies = [node.of(ProxiesFacts) for node in reachable_nodes(facts).values()]
    candidates: set[str | None] = set(writers(facts).values())
    candidates = candidates or {proxy_writer(item) for item in proxies if item.error is None}
    return candidates.pop() if len(candidates) == 1 else None
