# SPDX-License-Identifier: GPL-3.0-or-later
"""The current readers return the values of the kinds that commit a2ba64ba added."""

from __future__ import annotations

import json
import re
import shutil
from types import SimpleNamespace as Stub

import pytest

from tests.unit.earlier.fixtures import NOW, OWNER, SECRET, STORED, is_whole, opens
from trivet.changes.deploy.source import companion_releases
from trivet.changes.load import previous
from trivet.machines.ansible import load_environment
from trivet.node.health.external import Deadline
from trivet.node.magento import deploy, env_php
from trivet.node.magento.database import ShopDatabase, State
from trivet.node.magento.inputs import Inputs
from trivet.node.services.application import collect, php
from trivet.node.services.application.cron.state import CronState, LastRun
from trivet.node.services.application.facts import ApplicationFacts
from trivet.node.specs.registry import SettingValues
from trivet.release.project import check

ENCRYPTION_KEY = "eb661493a4604b31d60f06ff9c6e617c"
"""Derived from SECRET."""


@opens("shop", "config")
def test_backup_repository_secrets(stored) -> None:
    shutil.copytree(STORED / "260d6c55/rented", stored / "shop", dirs_exist_ok=True)
    variables = load_environment(str(stored / "shop")).variables
    assert variables["backup_repository"] == f"rest:https://anna:{SECRET}@backup.example/"
    assert variables["backup_variables"] == {"KEY": SECRET}


@opens("node/php-fpm")
def test_php_settings(stored, monkeypatch) -> None:
    monkeypatch.setattr(php, "INVENTORY_FILE", path := stored / "node/php-fpm/inventory.json")
    assert is_whole(php.InventoryPhp.read(Stub(terms=SettingValues())), path)


@opens("volume")
def test_cron_state(stored) -> None:
    folder = stored / "volume/.trivet"
    assert CronState(folder).paused_by() == OWNER
    assert CronState(folder).unfinished("shop-1") == {"tick": LastRun(int(NOW) // 60, "shop-1", NOW, 2)}
    facts = collect._with_crons(ApplicationFacts(), folder, Deadline(60))
    assert is_whole(facts.crons, folder / "crons/status") and facts.cron_pause.owner == OWNER


@opens("database/trivet_previous.sql")
def test_record_of_a_previous_database(stored) -> None:
    table, text = re.search(
        r"INTO (\S+) VALUES \(1, '(.*)'\)", (stored / "database/trivet_previous.sql").read_text()
    ).groups()
    document = text.replace("''", "'")
    server = Stub(rows=lambda column, source: {("document", table): [[document]]}[column, source])
    record = previous.Previous(previous.previous_name("main"), ("sales_order",), json.loads(document)["replaced_at"], 0)
    read = previous._read_record(server, record)
    assert (read["incoming"], read["definitions"]) == (["sales_order", "note"], "CREATE VIEW paid AS SELECT 'yes';")


@opens("database/trivet_installing.sql")
def test_interrupted_installation(stored) -> None:
    (table,) = re.findall(r"EXISTS (\w+)", (stored / "database/trivet_installing.sql").read_text())
    assert ShopDatabase(Stub(name="main", ask=lambda query: f"{table}\tBASE TABLE"), "").state() is State.INTERRUPTED


@opens("database/trivet_key.sql")
def test_encryption_key_is_derived_again_without_env_php(stored) -> None:
    flag, checksum = re.findall("'(.*?)'", (stored / "database/trivet_key.sql").read_text())
    shop = ShopDatabase(Stub(ask=lambda query: checksum if f"'{flag}'" in query else ""), "")
    inputs = Inputs({"MAGENTO_CLOUD_PROJECT_ENTROPY": SECRET, "MAGENTO_CLOUD_VARIABLES": "e30="})
    assert deploy._encryption_key(inputs, {}, shop, State.INSTALLED) == ENCRYPTION_KEY


@opens("env.php")
@pytest.mark.skipif(not shutil.which("php"), reason="needs php")
def test_env_php(stored) -> None:
    values = env_php.read(str(stored / "env.php"))
    assert deploy._encryption_key(Inputs({}), values, None, State.INSTALLED) == ENCRYPTION_KEY
    assert values["trivet"] == {"hosts": {"{default}": "shop.example"}}


@opens("release")
def test_files_of_the_built_in_recipe(stored) -> None:
    project = check(stored / "release/project", environment="production", domains=["shop.example"])
    assert project.errors == () and project.generated == {}
    assert "trivet-magento deploy" in project.applications[0].hooks["deploy"]
    assert project.routes and project.services
    assert companion_releases(stored / "release/project") == []
