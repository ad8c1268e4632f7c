# SPDX-License-Identifier: GPL-3.0-or-later
"""Listing nodes while Incus cannot query a container."""

import json

from trivet.containers import instances

UNREADABLE = {"name": "lab-1", "status": "Error", "config": None}
STOPPED = {"name": "lab-1", "status": "Stopped", "config": {instances.GRID_KEY: "lab"}}


def test_stopping_node_is_not_missing(monkeypatch):
    listings = iter([[UNREADABLE], [UNREADABLE], [STOPPED]])
    monkeypatch.setattr(instances, "run", lambda _argv: json.dumps(next(listings)))
    assert instances.list_instances()["lab-1"].state == "Stopped"


def test_broken_container_does_not_prevent_the_listing(monkeypatch):
    monkeypatch.setattr(instances, "UNREADABLE_SECONDS", 0.1)
    monkeypatch.setattr(instances, "run", lambda _argv: json.dumps([UNREADABLE | {"name": "other"}, STOPPED]))
    assert list(instances.list_instances()) == ["lab-1"]
