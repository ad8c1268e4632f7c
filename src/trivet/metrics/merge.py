# SPDX-License-Identifier: GPL-3.0-or-later
"""The details of all machines as one answer. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

Data = dict[str, Any]
Answers = Mapping[str, Data]
"""By machine."""
SHOWN = 20
CLOCK_SECONDS = 1.0
"""The slow log has whole seconds."""


def requests(answers: Answers) -> list[Data]:
    """The newest first, each with its machine."""
    found = [{**item, "node": node} for node, said in answers.items() for item in said["requests"]]
    return sorted(found, key=lambda item: -item["at"])


def statements(answers: Answers, during: Sequence[Data] | None = None) -> list[Data]:
    """The one that took the most time first.

    Args:
        during: requests. Only statements that ran within one count then; the slow log has no id of a request.
    """
    groups: dict[str, list[Data]] = {}
    for item in (item for said in answers.values() for item in said["statements"]):
        if during is None or any(_within(run, request) for run in item["runs"] for request in during):
            groups.setdefault(item["text"], []).append(item)
    found = [
        {
            "text": text,
            "count": sum(item["count"] for item in items),
            "seconds": round(sum(item["seconds"] for item in items), 3),
            "longest_seconds": max(item["longest_seconds"] for item in items),
            "rows_examined": max(item["rows_examined"] for item in items),
            "full_scan": any(item["full_scan"] for item in items),
        }
        for text, items in groups.items()
    ]
    return sorted(found, key=lambda item: -item["seconds"])[:SHOWN]


def _within(moment: float, request: Data) -> bool:
    return bool(request["at"] - CLOCK_SECONDS <= moment <= request["at"] + request["seconds"])


def errors(answers: Answers) -> list[Data]:
    """Those that are new since the last deploy first, then the latest."""
    deployed = min((said["deployed"] for said in answers.values() if said["deployed"]), default=None)
    groups: dict[tuple[str, str], list[Data]] = {}
    for item in (item for said in answers.values() for item in said["errors"]):
        groups.setdefault((item["kind"], item["place"]), []).append(item)
    found = []
    for items in groups.values():
        last, first = max(items, key=lambda item: item["at"]), min(item["first"] for item in items)
        # Every service node counts what stands in a log on the shared volume.
        shared = max((item["count"] for item in items if item["shared"]), default=0)
        found.append(
            {
                **{key: last[key] for key in ("kind", "place", "message", "request")},
                "stack": last["stack"].splitlines(),
                "count": shared + sum(item["count"] for item in items if not item["shared"]),
                "first": first,
                "last": last["at"],
                "new": deployed is not None and first >= deployed,
            }
        )
    return sorted(found, key=lambda item: (not item["new"], -item["last"]))


def profile(profiles: Iterable[Data]) -> Data:
    """How many requests, and their milliseconds by stack."""
    stacks: Counter[str] = Counter()
    count = 0
    for item in profiles:
        count += item["requests"]
        stacks.update(item["stacks"])
    return {"requests": count, "stacks": dict(+stacks)}
