# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups combined with Solr and the alert rules."""

from __future__ import annotations

import json
import time
import uuid
from pathlib import Path

import pytest

from tests.failures.commands import on, trivet
from tests.failures.store import PORT, back_up, serving_store
from tests.features import solr
from tests.metrics.traffic import alerts, clear_alerts, customers, eventually
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.node.services.metrics.alert_rules import ALERT_RULES
from trivet.node.specs.solr import COPY

pytestmark = pytest.mark.piece(number=4)

SLOW_STORE_KIB = 200


def test_restore_includes_solr_documents(lab: LabState, environment: Environment) -> None:
    node = lab.nodes[0].name
    solr.add(node, uuid.uuid4().hex)
    back_up(lab)
    before = solr.found(node)
    solr.add(node, uuid.uuid4().hex, commit=True)
    assert solr.found(node) > before
    trivet("restore", lab.name, "--files", COPY, "--yes")
    assert solr.found(node) == before


def test_long_backup_raises_no_alert(lab: LabState, environment: Environment, tmp_path: Path) -> None:
    """Back up an incompressible table to a slow repository, for longer than any rule's duration."""
    longest, node = max(rule.seconds for rule in ALERT_RULES), lab.nodes[0].name
    rows = f"SELECT seq, RANDOM_BYTES(1024) AS noise FROM seq_1_to_{(longest + 60) * SLOW_STORE_KIB}"
    # Ansible reads this file after the lab's own.
    setting, address = lab.inventory / "group_vars/all/slow-store.yml", f"{lab.host_address}:{PORT}"

    def backups() -> list[dict[str, float]]:
        return json.loads(trivet("backup", "list", lab.name, "--json").stdout)["backups"]

    clear_alerts(environment)
    on(node, f"mariadb -e 'CREATE DATABASE slow; USE slow; CREATE TABLE slow (PRIMARY KEY (seq)) {rows}'")
    try:
        with serving_store(address, tmp_path, "--bwlimit", f"{SLOW_STORE_KIB}K"):
            setting.write_text(f"backup_repository: rest:http://{address}/\n")
            trivet("converge", lab.name, "--tags", "backup")
            with customers(environment, "/", 10) as answers:
                # The first backup to a new repository starts automatically.
                eventually(lambda: backups() or time.sleep(20), 1200)
            (backup,) = backups()
            assert alerts(environment) == []
    finally:
        on(node, "mariadb -e 'DROP DATABASE slow'")
        setting.unlink()
        trivet("converge", lab.name, "--tags", "backup")
    print(f"{backup['ended'] - backup['began']:.0f} s, {len(answers)} requests")
    assert backup["ended"] - backup["began"] > longest and {status for status, _, _ in answers} == {200}
