# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups under load: verification, detection of damage, and point-in-time restore."""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from testinfra.host import Host

from tests.deploying import RATE
from trivet.api import measured
from trivet.changes.backup.backups import create
from trivet.changes.backup.restore import Restore, RestoreScope, RestoreTarget, plan
from trivet.changes.backup.verify import verify_backup
from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.node.services.backup.catalogue import Backup
from trivet.paths import state_directory

LOG_SECONDS = 180.0
LARGE_BYTES = 500_000


@pytest.fixture
def environment(lab: LabState) -> Environment:
    return load_environment(lab.name)


@pytest.fixture(scope="module")
def created(lab: LabState) -> Backup:
    """A backup that was created while clients placed orders."""
    environment = load_environment(lab.name)
    report, backup = measured(
        environment,
        RATE,
        lambda _heard: create(environment, "", anywhere=False, log=print),
        before=5.0,
        listener=print,
    )
    (state_directory() / lab.name / "backup-report.json").write_text(json.dumps(report.to_json()))
    assert report.total.failures == 0, report.failures
    assert report.orders.verified
    assert report.orders.found == report.orders.acknowledged > 0
    return backup


@pytest.fixture
def damaged(lab: LabState, created: Backup) -> Iterator[None]:
    """Temporarily flip one byte in each large file. Those contain data, but no manifest."""
    store = Path(os.environ.get("TRIVET_LABS", "/var/lib/trivet/labs")) / f"backups-of-{lab.name}" / "store" / "data"
    content = {
        path: path.read_bytes() for path in store.rglob("*") if path.is_file() and path.stat().st_size > LARGE_BYTES
    }
    for path, whole in content.items():
        middle = len(whole) // 2
        path.write_bytes(whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1 :])
    yield
    for path, whole in content.items():
        path.write_bytes(whole)


def sql(node: Host, statement: str) -> str:
    return node.check_output(f'mariadb --skip-column-names --execute "{statement}"').strip()


def test_backup_has_exact_row_counts(created: Backup, nodes: list[Host]) -> None:
    assert created.database.exact
    assert created.database.counts["store.store_product"] > 0
    for node in nodes:
        assert sql(node, "SELECT @@global.wsrep_desync") == "0"
        assert json.loads(node.check_output("trivet-agent flags list"))["flags"] == []


def test_damaged_repository_fails_verification(environment: Environment, damaged: None) -> None:
    _, proof = verify_backup(environment, "", print)
    assert not proof.good
    assert proof.problems


def test_intact_repository_passes_verification(environment: Environment, created: Backup) -> None:
    backup, proof = verify_backup(environment, created.id, print)
    assert (backup.id, proof.problems, proof.good) == (created.id, (), True)
    assert "health_check.php" in proof.page


def test_restores_deleted_rows_to_a_point_in_time(environment: Environment, created: Backup, nodes: list[Host]) -> None:
    sql(nodes[0], "CREATE TABLE store.keepsake AS SELECT seq AS id FROM store.seq_1_to_500")
    sql(nodes[0], "ALTER TABLE store.keepsake ADD PRIMARY KEY (id)")
    time.sleep(2)
    moment = float(int(time.time()))
    time.sleep(2)
    sql(nodes[0], "DELETE FROM store.keepsake WHERE id > 10")
    until = time.monotonic() + LOG_SECONDS
    while not _shipped(nodes, moment):
        assert time.monotonic() < until, "no binary log was uploaded"
        time.sleep(2)
    target = RestoreTarget(RestoreScope.BESIDE, created.id, moment, "store", ("keepsake",), into="store_before")
    report = Restore(environment, plan(environment, target), print).apply()
    assert report.result["rows"]["keepsake"] == 500
    assert sql(nodes[0], "SELECT COUNT(*) FROM store_before.keepsake") == "500"
    assert sql(nodes[0], "SELECT COUNT(*) FROM store.keepsake") == "10"


def _shipped(nodes: list[Host], moment: float) -> bool:
    note = nodes[0].run("cat /srv/shared/.trivet/backup/shipped.json").stdout
    return bool(note) and json.loads(note)["at"] > moment
