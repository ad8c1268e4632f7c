# SPDX-License-Identifier: GPL-3.0-or-later
"""Template containers of branch environments."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

from trivet.branches import images
from trivet.model.grid import FIRST


def template(name, days):
    created_at = (datetime.now(UTC) - timedelta(days=days)).isoformat()
    return {"name": name, "status": "Stopped", "created_at": created_at, "config": {images.COMPLETE_KEY: "true"}}


def test_only_expired_templates_are_deleted(monkeypatch):
    # Incus 6.0 lists a container like this after its init process has exited, until the stop is complete.
    stopping = {"name": "stopping", "status": "Error", "created_at": "0001-01-01T00:00:00Z", "config": None}
    listing = json.dumps([template("new", 0), stopping, template("expired", 40)])
    deleted = []
    monkeypatch.setattr(images, "run", lambda _command: listing)
    monkeypatch.setattr(images, "_delete", lambda name, _member: deleted.append(name))
    images._mark_complete("new", FIRST)
    assert deleted == ["expired"]
