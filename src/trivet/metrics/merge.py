# SPDX-License-Identifier: GPL-3.0-or-later
"""Merge the metric details of several machines."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

Data = dict[str, Any]
Responses = Mapping[str, Data]
"""Responses by machine name."""
MAX_ROWS = 20
TOLERANCE_SECONDS = 1.0
"""Timing tolerance, because the slow log has whole seconds."""


def requests(responses: Responses) -> list[Data]:
    """Return all requests, newest first, each with its machine."""
    merged = [{**item, "node": node} for node, response in responses.items() for item in response["requests"]]
    return sorted(merged, key=lambda item: -item["at"])


def statements(responses: Responses, during: Sequence[Data] | None = None) -> list[Data]:
    """Return the statements with the highest total time.

    Args:
        during: Include only statements that ran during one of these requests. The slow log has no request IDs.
    """
    groups: dict[str, list[Data]] = {}
    for item in (item for response in responses.values() for item in response["statements"]):
        if during is None or any(_within(run, request) for run in item["runs"] for request in during):
            groups.setdefault(item["text"], []).append(item)
    merged = [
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
    return sorted(merged, key=lambda item: -item["seconds"])[:MAX_ROWS]


def _within(timestamp: float, request: Data) -> bool:
    return bool(request["at"] - TOLERANCE_SECONDS <= timestamp <= request["at"] + request["seconds"])


def errors(responses: Responses) -> list[Data]:
    """Return the error groups: those new since the last deploy first, then the most recent."""
    deployed = min((response["deployed"] for response in responses.values() if response["deployed"]), default=None)
    groups: dict[tuple[str, str], list[Data]] = {}
    for item in (item for response in responses.values() for item in response["errors"]):
        groups.setdefault((item["kind"], item["place"]), []).append(item)
    merged = []
    for items in groups.values():
        last, first = max(items, key=lambda item: item["at"]), min(item["first"] for item in items)
        # Every service node counts the same entries in a log on the shared volume.
        shared = max((item["count"] for item in items if item["shared"]), default=0)
        merged.append(
            {
                **{key: last[key] for key in ("kind", "place", "message", "request")},
                "stack": last["stack"].splitlines(),
                "count": shared + sum(item["count"] for item in items if not item["shared"]),
                "first": first,
                "last": last["at"],
                "new": deployed is not None and first >= deployed,
            }
        )
    return sorted(merged, key=lambda item: (not item["new"], -item["last"]))


def profile(profiles: Iterable[Data]) -> Data:
    """Sum profiles into a request count and milliseconds by stack."""
    stacks: Counter[str] = Counter()
    count = 0
    for item in profiles:
        count += item["requests"]
        stacks.update(item["stacks"])
    return {"requests": count, "stacks": dict(+stacks)}
