# SPDX-License-Identifier: GPL-3.0-or-later
"""A new administrator, script tag and script file are each reported once, whichever node checks."""

from __future__ import annotations

import json
import time

import pytest
from testinfra.host import Host

from tests.watched_tables import CHECK, watched_shop
from trivet.api import Environment
from trivet.machines.lab import LabState

pytestmark = pytest.mark.piece(number=1)


def test_each_marker_is_reported_once(lab: LabState, nodes: list[Host]) -> None:
    integrity, since = Environment.load(lab.name).integrity, time.time()
    with watched_shop(lab.nodes[0].name) as add_markers:
        marker = add_markers()
        for node in nodes[1:]:
            node.check_output(CHECK)
        report = integrity.changes()
        assert sorted(change.kind for change in report.changes) == ["administrator", "file", "script"]
        assert all(marker in change.description for change in report.changes) and not report.problems
        events = [json.loads(node.check_output(f"trivet-agent events --since {since}"))["events"] for node in nodes]
        assert sum(marker in event.get("reason", "") for own in events for event in own) == 3
        assert integrity.accept(*(change.id for change in report.changes)) == report.changes
    # The unit ignores the exit code, so look for the response.
    nodes[0].check_output("systemctl is-active trivet-integrity.timer && systemctl start trivet-integrity.service")
    assert "{}" in nodes[0].check_output(f"journalctl -u trivet-integrity -o cat --since @{since:.0f}").split()
