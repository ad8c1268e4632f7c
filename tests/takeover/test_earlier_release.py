# SPDX-License-Identifier: GPL-3.0-or-later
"""Take over, under load, a lab that an earlier release has created: `bin/test takeover`. The tests run in order."""

from __future__ import annotations

import json

import pytest

from tests.failures.commands import healthy, trivet, trivet_json
from tests.failures.store import back_up
from tests.labs import wait_until_healthy
from tests.push.clones import shown
from tests.push.developer import Desk, changed
from tests.takeover.data import BACKUP, BRANCH, LAB, MEDIA_FILE, SNAPSHOT
from trivet.api import Environment, measured
from trivet.paths import shop_directory

RELEASES = ["260d6c55", pytest.param("0ffdd6b4", marks=pytest.mark.piece(number=2))]
RATE = 10.0
DEPLOY_REQUEST_TIMEOUT_SECONDS = 310.0

pytestmark = [
    pytest.mark.parametrize("release", RELEASES, indirect=True, scope="session"),
    pytest.mark.usefixtures("desk"),
]


def active_instance() -> str:
    return trivet("ssh", LAB, "--machine", "--", "readlink", "/etc/trivet/application/current").stdout.strip()


def data(target: str) -> tuple[str, str]:
    """Return the text of the test's table, and that of its media file."""
    row = trivet("db", "sql", target, "SELECT text FROM takeover").stdout.split()[-1]
    return row, trivet("ssh", target, "--", "cat", MEDIA_FILE).stdout.strip()


def overwrite_data(target: str) -> None:
    trivet("db", "sql", target, "UPDATE takeover SET text = 'later'")
    trivet("ssh", target, "--", "sh", "-c", f"echo later > {MEDIA_FILE}")
    assert data(target) == ("later", "later")


def test_converge_resize_deploy_and_rollback_fail_no_request() -> None:
    wait_until_healthy(LAB)
    earlier_instance = active_instance()
    assert "deploy" in trivet("rollout", "history", LAB).stdout, "the earlier release's journal is readable"

    def take_over(_listener: object) -> None:
        trivet("converge", LAB, timeout=1800)
        print(trivet("upscale", LAB, "--size", "12", "--yes", timeout=1800).stdout)
        trivet("deploy", LAB, str(shop_directory()), "--yes")
        assert active_instance() != earlier_instance
        trivet("rollback", LAB, "--yes")

    report, _ = measured(Environment.load(LAB).description, RATE, take_over, patience=DEPLOY_REQUEST_TIMEOUT_SECONDS)
    print(f"{report.total.failures} of {report.total.requests} requests failed")
    assert report.total.failures == 0, report.failures
    assert report.orders.verified and report.orders.found == report.orders.acknowledged > 0
    assert active_instance() == earlier_instance
    assert data(LAB) == ("earlier", "earlier")


def test_the_lab_is_healthy_and_converged() -> None:
    assert healthy(LAB)
    events = map(json.loads, trivet("converge", LAB, "--full", "--json", timeout=1800).stdout.splitlines())
    assert [event["task"] for event in events if event.get("state") == "changed"] == []


def test_a_push_deploys_the_branch_and_production(desk: Desk) -> None:
    assert desk.page("main") == (200, "earlier")
    changed(desk, "later")
    for branch in ("main", "production"):
        code, output = desk.clone.push(f"HEAD:refs/heads/{branch}")
        assert code == 0, output
    assert desk.page("main") == (200, "later")
    assert shown(desk.clone) == {"later"}
    assert data(BRANCH) == ("earlier", "earlier")


def test_the_earlier_snapshot_is_restored() -> None:
    overwrite_data(BRANCH)
    trivet("environment", "snapshot", "restore", BRANCH, SNAPSHOT, "--yes")
    assert data(BRANCH) == ("earlier", "earlier")


def test_the_earlier_backup_is_verified_and_restored(desk: Desk) -> None:
    overwrite_data(LAB)
    back_up(desk.clone.lab)
    assert len(trivet_json("backup", "list", LAB)["backups"]) >= 2
    trivet("backup", "verify", LAB, BACKUP)
    trivet("restore", LAB, "--everything", "--backup", BACKUP, "--yes", timeout=1800)
    assert data(LAB) == ("earlier", "earlier")
    wait_until_healthy(LAB)
