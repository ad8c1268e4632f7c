# SPDX-License-Identifier: GPL-3.0-or-later
"""The versions of the services, by release of Debian."""

from __future__ import annotations

from trivet.node.specs.debian import RELEASES

SERVICES = (
    *("PHP", "MariaDB", "Galera", "Redis", "Valkey", "RabbitMQ", "OpenSearch", "Java"),
    *("HAProxy", "keepalived", "nginx", "GlusterFS", "restic"),
)
"""In small letters each is a fact of a release."""


def table() -> str:
    """A row for each service."""
    releases = RELEASES.values()
    rows = [["", *(f"Debian {item.version}, `{item.name}`" for item in releases)], ["---"] * (len(releases) + 1)]
    rows += [[name, *(getattr(item, name.lower()) or "none" for item in releases)] for name in SERVICES]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
