# SPDX-License-Identifier: GPL-3.0-or-later
"""A new administrator, script tag and script file are each reported once, whichever node checks."""

from __future__ import annotations

import json
import time
import uuid
from collections.abc import Callable, Iterator

import pytest
from testinfra.host import Host

from tests.watched_tables import COLUMNS, create_tables
from trivet.api import Environment
from trivet.machines.lab import LabState
from trivet.node.services.application.instance import Instance
from trivet.node.services.guard.watched_tables import databases_of

pytestmark = pytest.mark.piece(number=1)

PREFIX, MARKER = "watched_", f"marker-{uuid.uuid4().hex[:8]}"
FILE = f"/srv/shared/pub/media/{MARKER}.php"
CHECK = "trivet-agent integrity check"


@pytest.fixture
def sql(nodes: list[Host]) -> Iterator[Callable[[str], object]]:
    """A function that runs SQL in the demo shop's database, which has Magento's tables during the test."""
    description = nodes[0].check_output("cat /etc/trivet/application/current/instance.json")
    database = databases_of(Instance.from_dict(json.loads(description)))[0]

    def run(statements: str) -> object:
        return nodes[0].check_output("mariadb --defaults-file=/dev/null %s --execute %s", database.name, statements)

    try:
        run(create_tables(PREFIX))
        yield run
    finally:
        run(f"DROP TABLE IF EXISTS {', '.join(PREFIX + name for name in COLUMNS)}")
        nodes[0].check_output(f"rm --force {FILE} && trivet-agent integrity accept --all")


def test_each_marker_is_reported_once(lab: LabState, nodes: list[Host], sql: Callable[[str], object]) -> None:
    integrity, since = Environment.load(lab.name).integrity, time.time()
    nodes[0].check_output(f"{CHECK} && trivet-agent integrity accept --all")
    sql(
        f"INSERT INTO {PREFIX}admin_user VALUES (1, '{MARKER}', NULL, 1);"
        f"INSERT INTO {PREFIX}cms_block VALUES (1, 'footer', '<script src=\"//{MARKER}.example/a.js\"></script>')"
    )
    nodes[0].check_output(f"echo marker >{FILE}")
    for node in nodes[1:]:
        node.check_output(CHECK)
    report = integrity.changes()
    assert sorted(change.kind for change in report.changes) == ["administrator", "file", "script"]
    assert all(MARKER in change.description for change in report.changes) and not report.problems
    events = [json.loads(node.check_output(f"trivet-agent events --since {since}"))["events"] for node in nodes]
    assert sum(MARKER in event.get("reason", "") for own in events for event in own) == 3
    assert integrity.accept(*(change.id for change in report.changes)) == report.changes
    # The unit ignores the exit code, so look for the response.
    nodes[0].check_output("systemctl is-active trivet-integrity.timer && systemctl start trivet-integrity.service")
    assert "{}" in nodes[0].check_output(f"journalctl -u trivet-integrity -o cat --since @{since:.0f}").split()
