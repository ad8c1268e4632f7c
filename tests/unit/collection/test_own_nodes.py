# SPDX-License-Identifier: GPL-3.0-or-later
"""HTTP requests from roles to the environment's own nodes."""

from __future__ import annotations

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def test_requests_to_nodes_bypass_http_proxies() -> None:
    """A proxy in /etc/environment would intercept requests to the search engine and block its start."""
    tasks = list((ROOT / "roles").glob("*/tasks/*.yml"))
    lines = [line for path in tasks for line in path.read_text(encoding="utf-8").splitlines()]
    calls = [line for line in lines if re.search(r"\bcurl\b.*http|\bcurl\b.*url|ansible\.builtin\.uri", line, re.I)]
    assert len(calls) >= 3
    assert [line for line in calls if "--noproxy" not in line] == []
