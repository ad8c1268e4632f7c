# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet console ENV``. The tests named ``reads`` change nothing."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator

import pytest
from playwright.sync_api import expect

from tests.console.browsing import Visitor
from tests.console_lab.controller import CHANGE_SECONDS, Console, plan_upscale
from tests.failures.commands import on, trivet
from tests.failures.store import back_up
from trivet.machines.lab import LabState


@pytest.fixture
def console(standing: LabState) -> Console:
    return Console(standing.name)


@pytest.fixture
def operator(console: Console) -> Iterator[Visitor]:
    with console.visited() as visitor:
        yield visitor


def serving(name: str) -> str:
    return next(iter(json.loads(trivet("release", "list", name, "--json").stdout)["nodes"].values()))["current"]


def test_reads_health_history_and_plans(operator: Visitor, console: Console) -> None:
    expect(operator.page.locator("#verdict")).to_contain_text(serving(console.name))
    expect(operator.page.locator("#verdict")).not_to_contain_text("Unknown")
    operator.inspect("controller-health")
    operator.press("Activities")
    operator.press(re.compile("^Deploy of"))
    expect(operator.page.locator("#chart")).to_contain_text("upload")
    expect(operator.page.locator("#log")).to_contain_text("upload begin")
    operator.inspect("controller-deploy")
    for verb in ("restart", "patch", "recover"):
        operator.open(f"/environments/{console.name}/{verb}")
        operator.press("Show the plan", "button")
        assert "Plan: " in operator.page.inner_text("main")
    plan_upscale(operator, console.name)
    assert "holds the database writer" in operator.page.inner_text("main")
    operator.inspect("controller-plan")


def test_backs_up_and_restores_into_a_new_database(standing: LabState, operator: Visitor, console: Console) -> None:
    back_up(standing)
    node = f"{console.name}-1"
    on(node, "mariadb -e 'CREATE OR REPLACE DATABASE kept; CREATE TABLE kept.t (a INT KEY); INSERT kept.t VALUES (7)'")
    operator.press("Backups")
    operator.press("Back up now")
    operator.press("Back up now", "button")
    backup_id = re.search(r"backup (\d+-\d+)", operator.sees_done(CHANGE_SECONDS))[1]
    operator.press("Backups")
    expect(operator.page.locator("main")).to_contain_text(backup_id)
    operator.press("Restore")
    for label, text in (("Backup", backup_id), ("Database", "kept"), ("Into", "restored")):
        operator.enter(label, text)
    operator.press("Show the plan", "button")
    operator.enter(f"Type {console.name} to confirm", console.name)
    operator.press("Restore as planned", "button")
    operator.sees_done(CHANGE_SECONDS)
    assert on(node, "mariadb -Ne 'SELECT a FROM restored.t; DROP DATABASE restored; DROP DATABASE kept'") == "7\n"
