# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet logs``: merging the logs of several nodes."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest
from typer.testing import CliRunner

from tests.unit.environments import environment
from trivet.cli.main import app

LINES = {
    "node-1": ["2026-12-01T10:00:00+0000 first", "2026-12-01T10:00:09+0000 fourth", "  its stack trace"],
    "node-2": ["[2026-12-01T10:00:03+00:00] second", "2026/12/01 10:00:05 third"],
}


@pytest.fixture
def errors(monkeypatch: pytest.MonkeyPatch) -> dict[str, str]:
    """Return the errors to simulate, by node."""
    problems: dict[str, str] = {}

    def read_log(*_given: Any, on_line: Callable[[str, str], None], **_options: Any) -> dict[str, str]:
        for node, lines in LINES.items():
            for line in lines:
                on_line(node, line)
        return problems

    monkeypatch.setattr("trivet.operations.application.locate_environment", lambda _name: environment())
    monkeypatch.setattr("trivet.operations.application.read_log", read_log)
    return problems


def test_merges_lines_by_time(errors: dict[str, str]) -> None:
    shown = CliRunner().invoke(app, ["logs", "test", "php"])
    words = [line.split()[-1] for line in shown.output.splitlines()]
    assert (shown.exit_code, words) == (0, ["first", "second", "third", "fourth", "trace"])


def test_reports_a_failed_node_and_exits_with_1(errors: dict[str, str]) -> None:
    errors["node-3"] = "no route to host"
    shown = CliRunner().invoke(app, ["logs", "test", "php", "--json"])
    rows = [json.loads(line) for line in shown.output.splitlines()]
    assert shown.exit_code == 1 and "node-3: cannot read the log php: no route to host" in rows[-1]["text"]
    assert [row["node"] for row in rows[:-1]] == ["node-1", "node-2", "node-2", "node-1", "node-1"]
