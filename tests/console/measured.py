# SPDX-License-Identifier: GPL-3.0-or-later
"""Fake metrics for a test cluster."""

from __future__ import annotations

import math
import time
from typing import Any

from trivet.metrics.flame import hot_spots
from trivet.node.services.metrics.charts import CHARTS

REQUEST = "ab" * 16


def measured(environment: str, hostile: str, question: str, *arguments: Any) -> dict[str, Any]:
    """Return a response like ``Reader``'s, with hostile text in every field that the shop controls."""
    now, stacks = time.time(), {f"/app/pub/index.php;Acme\\Feed::load;{hostile}": 900, "/app/pub/index.php;usleep": 100}
    line = [None if 40 < number < 45 else 0.5 + math.sin(number / 9) / 3 for number in range(121)]
    figures = {"requests": 40, "failures": 1, "seconds": 50, "median_seconds": 1.2, "cpu_seconds": 2}
    times = {"seconds": 2.5, "longest_seconds": 1.4, "cpu_seconds": 0.1, "at": now, "first": now, "last": now}
    times |= {"route": "kept", "request": REQUEST}
    return {
        "environment": environment,
        "problems": [hostile],
        "id": REQUEST,
        "route": arguments[0],
        "start": now - 3600,
        "step": 30,
        "seconds": 3600,
        "routes_seconds": 3600,
        "charts": [{**vars(chart), "lines": {"a": line, hostile: line[::-1]}} for chart in CHARTS],
        "marks": [{"began": now - 900, "seconds": 120, "what": hostile}],
        "routes": [
            {**figures, "route": route, "p95_seconds": p95, "mean_memory_bytes": 2**25}
            for route, p95 in (("cms_index_index", 0.2), ("rest/V1/carts/*/totals", 2.4))
        ],
        "statements": [{**times, "text": f"SELECT {hostile}", "count": 2, "rows_examined": 90000, "full_scan": True}],
        "errors": [
            {**times, "kind": "E", "message": hostile, "place": hostile, "stack": [hostile], "count": 3, "new": True}
        ],
        "requests": [
            {**times, "id": REQUEST, "path": f"/{hostile}", "status": 200, "memory_bytes": 2**25, "node": "n"}
        ],
        "lines": [{"log": "nginx", "node": "n", "line": hostile}],
        "profile": {"requests": 2, "stacks": stacks, "hot_spots": hot_spots(stacks)},
    }
