# SPDX-License-Identifier: GPL-3.0-or-later
"""Template filters that format the backend's data."""

from __future__ import annotations

import time
from collections.abc import Iterable
from urllib.parse import quote

from trivet.console_backend.wire import Data
from trivet.model.deprecated_commands import current_spelling
from trivet.text import format_time

_TONES = {
    **dict.fromkeys(("healthy", "done", "active", "proven"), "good"),
    **dict.fromkeys(("broken", "failed", "halted", "broken off", "damaged"), "bad"),
    **dict.fromkeys(("running", "making"), "moving"),
    **dict.fromkeys(("asleep", "inactive", "not proven"), "quiet"),
}
_SENTENCES = {
    "healthy": "{} is healthy.",
    "busy": "{} is busy.",
    "broken": "{} needs attention.",
    "unknown": "{} is in an unknown state.",
}


def tone(state: str) -> str:
    """Return the CSS class that sets a state's color and symbol."""
    return _TONES.get(state, "warning")


def sentence(cluster: Data, subject: str) -> str:
    """Return a one-sentence summary of a cluster's health."""
    return _SENTENCES[cluster["state"]].format(subject) if cluster["looked"] else "Checking the nodes …"


def problems(cluster: Data) -> list[Data]:
    """Return a cluster's unhealthy findings, broken ones first.

    Each finding gets a ``slug``: the console action that runs its suggested command, or empty if there is none.
    """
    findings = []
    for item in (cluster["status"] or {}).get("findings", ()):
        command = current_spelling((item["next_command"] or "").removeprefix("trivet "))
        if item["state"] != "healthy":
            slugs = (
                slug for slug, name in cluster["verbs"].items() if command.startswith(f"{current_spelling(name)} ")
            )
            findings.append({**item, "slug": next(slugs, "")})
    return sorted(findings, key=lambda item: item["state"] != "broken")


def proof(backup: Data) -> str:
    """Return a backup's verification state."""
    return "not proven" if not backup["proof"] else "proven" if backup["proof"]["good"] else "damaged"


def tree(environments: Iterable[Data]) -> list[Data]:
    """Nest a project's environments under their parents, as ``children``. A cycle is broken by making one a root."""
    items = list(environments)
    remaining = {item["id"]: item for item in items}

    def subtree(item: Data) -> Data:
        del remaining[item["id"]]
        return {
            **item,
            "children": [subtree(one) for one in items if one["parent"] == item["branch"] and one["id"] in remaining],
        }

    branches = {item["branch"] for item in items}
    return [
        subtree(item) for item in sorted(items, key=lambda item: item["parent"] in branches) if item["id"] in remaining
    ]


def ago(timestamp: float) -> str:
    """Format a timestamp as an approximate age, such as "5 min ago"."""
    minutes = int(time.time() - timestamp) // 60
    if minutes < 60:
        return f"{minutes} min ago" if minutes > 0 else "just now"
    return f"{minutes // 60} h ago" if minutes < 2880 else f"{minutes // 1440} days ago"


def utc(timestamp: float) -> str:
    return format_time(timestamp)


def segment(text: str) -> str:
    """Quote text as one URL path segment."""
    return quote(text, safe="")
