# SPDX-License-Identifier: GPL-3.0-or-later
"""``trivet console ENV``. The tests named ``reads`` change nothing."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.console.browsing import Visitor, chromium, visiting
from tests.console.stage import free_port
from tests.failures.commands import healthy, on, sizes, trivet
from tests.failures.store import back_up, backed_up_here
from trivet.machines.lab import LabState

CHANGE_SECONDS = 2400


class Console:
    def __init__(self, name: str) -> None:
        self.name, self.port = name, free_port()

    def start(self) -> str:
        words = ["trivet", "console", self.name, "--port", str(self.port)]
        self.process = subprocess.Popen(words, stdout=subprocess.PIPE, text=True, start_new_session=True)
        return self.process.stdout.readline().strip()

    def end(self, by: signal.Signals) -> int:
        os.killpg(self.process.pid, by)
        return self.process.wait(60)


@pytest.fixture
def console(standing: LabState) -> Console:
    return Console(standing.name)


@pytest.fixture
def operator(console: Console) -> Iterator[Visitor]:
    link = console.start()
    try:
        with chromium() as browser, visiting(browser, link) as visitor:
            expect(visitor.page.locator("#services")).to_contain_text("database")
            yield visitor
    finally:
        code = console.end(signal.SIGINT)
    assert code == 0


def plan_upscale(operator: Visitor, name: str) -> None:
    """To TRIVET_CONSOLE_SIZE; by default from 6 to 12, and from any other size to 6."""
    size = os.environ.get("TRIVET_CONSOLE_SIZE") or ("12" if LabState.load(name).size == "6" else "6")
    operator.press("Changes")
    operator.press("Upscale")
    operator.enter("Size", size)
    operator.press("Show the plan", "button")
    assert f"Plan: resize to size {size}" in operator.page.inner_text("main")


def serving(name: str) -> str:
    return next(iter(json.loads(trivet("releases", name, "--json").stdout)["nodes"].values()))["current"]


def test_it_reads_health_history_and_plans_of_the_nodes(operator: Visitor, console: Console) -> None:
    expect(operator.page.locator("#verdict")).to_contain_text(serving(console.name))
    expect(operator.page.locator("#verdict")).not_to_contain_text("Unknown")
    operator.inspect("controller-health")
    operator.press("Activities")
    operator.press(re.compile("^Deploy of"))
    expect(operator.page.locator("#chart")).to_contain_text("ship")
    expect(operator.page.locator("#log")).to_contain_text("ship begin")
    operator.inspect("controller-deploy")
    for verb in ("restart", "patch", "recover"):
        operator.open(f"/environments/{console.name}/{verb}")
        operator.press("Show the plan", "button")
        assert "Plan: " in operator.page.inner_text("main")
    plan_upscale(operator, console.name)
    assert "holds the database writer" in operator.page.inner_text("main")
    operator.inspect("controller-plan")


def test_an_upscale_survives_the_death_of_the_console(operator: Visitor, console: Console) -> None:
    before, page = sizes(console.name), operator.page
    plan_upscale(operator, console.name)
    assert not page.locator(".notice.bad").all_inner_texts()
    operator.press("Upscale as planned", "button")
    assert "/activities/" in page.url, page.inner_text("main")
    expect(page.locator("#chart")).to_contain_text("drain", timeout=300_000)
    console.end(signal.SIGKILL)
    expect(page.locator("#stale")).to_be_visible()
    console.start()
    expect(page.locator("#stale")).to_be_hidden()
    assert page.inner_text("h1 .state") == "running"
    log = operator.sees_done(CHANGE_SECONDS)
    assert log.count("resize done") == 3 and log == page.request.get(f"{page.url}/log").text()
    assert len(after := sizes(console.name)) == 1 and after != before and healthy(console.name)
    operator.inspect("controller-upscale")


@pytest.fixture
def backed_up(standing: LabState, tmp_path: Path) -> Iterator[None]:
    with backed_up_here(standing, tmp_path):
        back_up(standing)
        yield
    trivet("converge", standing.name, timeout=1800)


@pytest.mark.piece(number=4)
def test_a_backup_is_made_and_restored_beside_the_shop(backed_up: None, operator: Visitor, console: Console) -> None:
    node = f"{console.name}-1"
    on(node, "mariadb -e 'CREATE OR REPLACE DATABASE kept; CREATE TABLE kept.t (a INT KEY); INSERT kept.t VALUES (7)'")
    operator.press("Backups")
    operator.press("Back up now")
    operator.press("Back up now", "button")
    made = re.search(r"backup (\d+-\d+)", operator.sees_done(CHANGE_SECONDS))[1]
    operator.press("Backups")
    expect(operator.page.locator("main")).to_contain_text(made)
    operator.press("Restore")
    for label, text in (("Backup", made), ("A database", "kept"), ("Into", "restored")):
        operator.enter(label, text)
    operator.press("Show the plan", "button")
    operator.enter(f"Type {console.name} to confirm", console.name)
    operator.press("Restore as planned", "button")
    operator.sees_done(CHANGE_SECONDS)
    assert on(node, "mariadb -Ne 'SELECT a FROM restored.t; DROP DATABASE restored; DROP DATABASE kept'") == "7\n"
