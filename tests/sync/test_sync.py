# SPDX-License-Identifier: GPL-3.0-or-later
"""Sync data from production to staging: `bin/test sync`."""

from __future__ import annotations

import gzip
import re
import time
from pathlib import Path

import pytest
import yaml

from tests.failures.commands import describe_failures, healthy, on, record, trivet
from tests.labs import converged
from trivet.api import Environment, measured
from trivet.machines.lab import LabState
from trivet.operations.demo_project import copy_demo_shop
from trivet.paths import shop_directory
from trivet.probe.failures import FailureKind

STAGING = "sync-to"
RATE = 25.0
LOAD_SECONDS = 20
ADDRESS = re.compile(r"[\w.+-]+@[\w-]+\.\w+")
PERSONS = """
CREATE OR REPLACE TABLE person (id INT PRIMARY KEY, email VARCHAR(99), note TEXT);
INSERT INTO person SELECT seq, CONCAT('person', seq, '@secret.de'), CONCAT('asked as p', seq, '@secret.de')
  FROM seq_1_to_5000;
"""
RULE = {"columns": {"email": "email", "note": "text"}}


@pytest.fixture(scope="module")
def production() -> LabState:
    """Three nodes."""
    return with_shop(converged().name)


@pytest.fixture(scope="module")
def staging() -> LabState:
    """One node, since any non-production environment can be the target."""
    trivet("lab", "up", STAGING, "--like", "integration", timeout=1800)
    trivet("converge", STAGING, timeout=1800)
    return with_shop(STAGING)


@pytest.fixture(scope="module")
def project(staging: LabState, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The shop, with a sanitization rule for the table ``person``."""
    folder = copy_demo_shop(staging.release, tmp_path_factory.mktemp("project") / "shop")
    file = folder / ".trivet" / "cleaning.yaml"
    rules = yaml.safe_load(file.read_text(encoding="utf-8"))
    rules["tables"]["person"] = RULE
    file.write_text(yaml.safe_dump(rules), encoding="utf-8")
    return folder


def with_shop(name: str) -> LabState:
    trivet("deploy", name, str(shop_directory()), "--yes", timeout=1800)
    return LabState.load(name)


def database(lab: LabState, statement: str) -> str:
    return on(lab.nodes[0].name, f'mariadb --skip-column-names store -e "{statement}"').strip()


def shop_log(lab: LabState) -> str:
    """Return the end of the shop's log, which has the cause of each 5xx response."""
    return on(lab.nodes[0].name, "find /srv/local -name store.log -exec tail --lines=40 {} +")


def test_staging_gets_productions_orders_with_sanitized_addresses(
    production: LabState, staging: LabState, project: Path, tmp_path: Path
) -> None:
    # Staging continues with these IDs after the sync. They must be above those that it has already assigned.
    database(production, "ALTER TABLE store_order AUTO_INCREMENT = 1000000")
    source = Environment.load(production.name).description
    bought, _ = measured(source, RATE, lambda _heard: time.sleep(LOAD_SECONDS), before=1.0)
    assert bought.orders is not None and bought.orders.acknowledged > 0
    database(production, PERSONS)
    command = ("sync", staging.name, "--from", production.name, "--database", "--media", "--project", str(project))
    # Staging is under load too.
    report, _ = measured(Environment.load(staging.name).description, RATE, lambda _heard: trivet(*command, "--yes"))
    record("Staging gets the data of production", report)
    # No request fails. Staging's own orders are replaced with its database.
    assert set(report.total.failures_by_kind) <= {FailureKind.ORDER_LOST}, (
        f"{describe_failures(report)}\n{shop_log(staging)}"
    )

    orders = "SELECT COUNT(*) FROM store_order"
    assert int(database(staging, orders)) >= int(database(production, orders)) > 0
    dump = tmp_path / "staging.sql.gz"
    trivet("db", "dump", staging.name, "--file", str(dump))
    addresses = set(ADDRESS.findall(gzip.decompress(dump.read_bytes()).decode()))
    assert len(addresses) >= 5000 and {address.rpartition("@")[2] for address in addresses} == {"example.com"}
    assert healthy(staging.name)


def test_address_without_a_rule_aborts_the_sync(production: LabState, staging: LabState, project: Path) -> None:
    before = database(staging, "SELECT COUNT(*) FROM person")
    database(production, "CREATE OR REPLACE TABLE guest AS SELECT 'somebody@secret.de' AS said")
    with pytest.raises(AssertionError, match=r"still contains e-mail addresses.*guest\.said"):
        trivet("sync", staging.name, "--from", production.name, "--project", str(project), "--yes")
    assert database(staging, "SELECT COUNT(*) FROM person") == before
    assert "guest" not in database(staging, "SHOW TABLES")
    database(production, "DROP TABLE guest")
