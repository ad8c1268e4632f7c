# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet status``: text output and exit codes."""

from __future__ import annotations

import io
import re
from pathlib import Path
from types import SimpleNamespace

from rich.console import Console
from typer.testing import CliRunner

from trivet.cli.main import app
from trivet.cli.status import format_health
from trivet.errors import InputError
from trivet.model import Environment, Node
from trivet.node.health.findings import HEALTHY_REASON, Finding, State
from trivet.node.status.assess import HealthReport

ENVIRONMENT = Environment(
    name="shop",
    inventory=Path("inventories/shop"),
    nodes=(Node("shop-1", 1, "192.0.2.11"),),
    gateways=("192.0.2.21",),
    size="6",
    domains=("shop.example",),
)
WELL = Finding("web", "shop-1", State.HEALTHY, HEALTHY_REASON)
WAITS = Finding("host", "shop-1", State.HEALTHY, "mariadb waits for a restart by the next rotation")
HELD = Finding("gateway", None, State.HEALTHY, "192.0.2.21 of shop-1 is held by shop-2")
PAUSED = Finding("host", "shop-1", State.HEALTHY, "its agent repairs nothing: paused", "trivet agent resume shop")
BROKEN = Finding("search", "shop-1", State.BROKEN, "opensearch does not run", "journalctl -u opensearch")


def lines_of(*findings: Finding, colours: bool = False) -> list[str]:
    """Return the lines below the table."""
    console = Console(file=io.StringIO(), width=200, color_system="standard" if colours else None)
    console.print(format_health(ENVIRONMENT, HealthReport("shop", ("shop-1",), (), findings)))
    text = console.file.getvalue()  # type: ignore[attr-defined]
    return [line.rstrip() for line in text.splitlines()][text[: text.rindex("\u2518")].count("\n") + 1 :]


def test_omits_healthy_findings() -> None:
    assert lines_of(WELL) == []


def test_prints_notes_after_problems() -> None:
    assert lines_of(HELD, WAITS, PAUSED, BROKEN, WELL) == [
        "broken: shop-1: search: opensearch does not run",
        "  next: journalctl -u opensearch",
        "note: cluster: gateway: 192.0.2.21 of shop-1 is held by shop-2",
        "note: shop-1: host: mariadb waits for a restart by the next rotation",
        "note: shop-1: host: its agent repairs nothing: paused",
        "  next: trivet agent resume shop",
    ]


def test_prints_the_age_of_cached_facts() -> None:
    report = HealthReport("shop", ("shop-1",), (), (WELL,), age_seconds=41.2)
    assert str(format_health(ENVIRONMENT, report).renderables[-1]).startswith("facts are up to 42 s old; --fresh")


def test_dims_notes_but_not_problems() -> None:
    dim = "\x1b[2m"
    assert [line.startswith(dim) for line in lines_of(BROKEN, PAUSED, colours=True)] == [False, False, True, True]


def test_notes_keep_an_environment_healthy() -> None:
    assert HealthReport("shop", ("shop-1",), (), (WELL, WAITS)).state is State.HEALTHY


def test_missing_environment_exits_as_unknown() -> None:
    result = CliRunner().invoke(app, ["status", "no-such-environment"])
    assert isinstance(result.exception, InputError)
    assert result.exception.exit_code == 3


def test_watch_prints_each_change_to_a_pipe_at_once(monkeypatch) -> None:
    def watch(interval, fresh):
        for finding in (WELL, WELL, BROKEN, BROKEN, WELL):
            yield HealthReport("shop", ("shop-1",), (), (finding,))
        raise KeyboardInterrupt

    environment = SimpleNamespace(description=ENVIRONMENT, watch=watch)
    monkeypatch.setattr("trivet.cli.status.Environment.load", lambda name: environment)
    output = CliRunner().invoke(app, ["status", "shop", "--watch"]).stdout
    assert re.findall(r"shop: (\w+)", output) == ["healthy", "broken", "healthy"]


def test_nodes_with_the_same_problem_share_a_line() -> None:
    same = [Finding("search", node, State.BROKEN, BROKEN.reason, BROKEN.next_command) for node in ("shop-1", "shop-2")]
    assert lines_of(BROKEN, *same) == [
        "broken: shop-1, shop-2: search: opensearch does not run",
        "  next: journalctl -u opensearch",
    ]
