# SPDX-License-Identifier: GPL-3.0-or-later
"""What the pages say of the desk's data. Pure, but for the clock."""

from __future__ import annotations

import time
from collections.abc import Iterable
from urllib.parse import quote

from trivet.console_backend.wire import Data
from trivet.model.deprecated_commands import current_spelling

_TONES = {
    **dict.fromkeys(("healthy", "done", "active", "proven"), "good"),
    **dict.fromkeys(("broken", "failed", "halted", "broken off", "damaged"), "bad"),
    **dict.fromkeys(("running", "making"), "moving"),
    **dict.fromkeys(("asleep", "inactive", "not proven"), "quiet"),
}
_SENTENCES = {
    "healthy": "{} is healthy.",
    "busy": "{} is busy.",
    "broken": "{} needs you.",
    "unknown": "{} cannot be judged.",
}


def tone(state: str) -> str:
    """The class that gives a state its colour and its sign."""
    return _TONES.get(state, "warning")


def sentence(cluster: Data, subject: str) -> str:
    """How it stands with a cluster."""
    return _SENTENCES[cluster["state"]].format(subject) if cluster["looked"] else "Looking at the nodes …"


def problems(cluster: Data) -> list[Data]:
    """What is wrong, the broken first; with the ``slug`` of its next command where that is a button."""
    found = []
    for item in (cluster["status"] or {}).get("findings", ()):
        command = current_spelling((item["next_command"] or "").removeprefix("trivet "))
        if item["state"] != "healthy":
            slugs = (
                slug for slug, name in cluster["verbs"].items() if command.startswith(f"{current_spelling(name)} ")
            )
            found.append({**item, "slug": next(slugs, "")})
    return sorted(found, key=lambda item: item["state"] != "broken")


def proof(backup: Data) -> str:
    """The state of a backup."""
    return "not proven" if not backup["proof"] else "proven" if backup["proof"]["good"] else "damaged"


def tree(environments: Iterable[Data]) -> list[Data]:
    """Those of a project, each with its ``children``. Of a circle of parents, one is a root."""
    every = list(environments)
    left = {item["id"]: item for item in every}

    def grown(item: Data) -> Data:
        del left[item["id"]]
        return {
            **item,
            "children": [grown(one) for one in every if one["parent"] == item["branch"] and one["id"] in left],
        }

    branches = {item["branch"] for item in every}
    return [grown(item) for item in sorted(every, key=lambda item: item["parent"] in branches) if item["id"] in left]


def ago(moment: float) -> str:
    """How long ago, roughly."""
    minutes = int(time.time() - moment) // 60
    if minutes < 60:
        return f"{minutes} min ago" if minutes > 0 else "just now"
    return f"{minutes // 60} h ago" if minutes < 2880 else f"{minutes // 1440} days ago"


def utc(moment: float) -> str:
    """A moment to the minute."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(moment))


def capital(text: str) -> str:
    """With a capital first letter; names in it stay as they are."""
    return text[:1].upper() + text[1:]


def segment(text: str) -> str:
    """As one part of a path."""
    return quote(text, safe="")
