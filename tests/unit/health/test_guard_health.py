# SPDX-License-Identifier: GPL-3.0-or-later
"""What the health report says about the guard."""

from __future__ import annotations

import pytest

from tests.unit.health.clusters import change, expectation, healthy
from trivet.node.health.facts import NOT_COLLECTED
from trivet.node.health.findings import State
from trivet.node.status.assess import assess


@pytest.mark.parametrize(
    ("field", "value", "state", "notes"),
    [
        ("version", 3, State.HEALTHY, ["applies version 0 of the rules instead of 3"] * 2),
        ("maintenance", True, State.HEALTHY, ["customers get the maintenance page"]),
        ("unit", "failed", State.BROKEN, []),
        ("error", NOT_COLLECTED, State.HEALTHY, []),
    ],
)
def test_findings(field, value, state, notes):
    report = assess(expectation(), change(healthy(), f"node-1.guard.{field}", value))
    assert (report.state, [note.reason for note in report.notes]) == (state, notes)
