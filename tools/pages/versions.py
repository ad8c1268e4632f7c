# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the table of service versions by Debian release."""

from __future__ import annotations

from trivet.node.specs.debian import RELEASES

SERVICES = (
    *("PHP", "MariaDB", "Galera", "Redis", "Valkey", "RabbitMQ", "OpenSearch", "Java"),
    *("HAProxy", "keepalived", "nginx", "GlusterFS", "restic"),
)
"""In lower case, each name is an attribute of a Debian release."""


def table() -> str:
    """Return a table with one row per service and one column per Debian release."""
    releases = RELEASES.values()
    rows = [["", *(f"Debian {item.version}, `{item.name}`" for item in releases)], ["---"] * (len(releases) + 1)]
    rows += [[name, *(getattr(item, name.lower()) or "none" for item in releases)] for name in SERVICES]
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
