# SPDX-License-Identifier: GPL-3.0-or-later
"""Three nodes of Debian 13 run MariaDB 10.11 from a package source: `bin/test versions`.

The lab is the one that TRIVET_VERSIONS_LAB names, by default ``versions``. It is created, and removed at the end.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests import package_repository
from tests.failures.commands import healthy, on, trivet
from tests.failures.store import back_up, backed_up_here
from trivet.machines.lab import LabState
from trivet.node.specs.debian import TRIXIE
from trivet.operations.demo_project import copy_demo_shop

SERIES = package_repository.SERIES
SETTINGS_FILE = "group_vars/all/sources.yml"
HEALTHY_SECONDS = 300
PACKAGE_STATE = "dpkg-query --show | sha256sum; sha256sum /etc/apt/*/trivet-*"


@pytest.fixture(scope="module")
def lab(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LabState]:
    """Yield the converged lab, with both package sources and a backup repository."""
    name = os.environ.get("TRIVET_VERSIONS_LAB", "versions")
    trivet("lab", "down", name)
    with package_repository.serve() as settings:
        trivet("lab", "up", name, "--like", "production", "--release", TRIXIE.name, timeout=1800)
        try:
            state = LabState.load(name)
            shutil.copy(settings["database_source"]["key_file"], state.inventory / "key.asc")
            settings["database_source"]["key_file"] = "key.asc"
            (state.inventory / SETTINGS_FILE).write_text(yaml.safe_dump(settings))
            with backed_up_here(state, tmp_path_factory.mktemp("store")):
                yield state
        finally:
            trivet("lab", "down", name)


def sql(node: str, statement: str) -> str:
    return on(node, f'mariadb --batch --skip-column-names --execute "{statement}"').strip()


def wait_until_healthy(lab: LabState) -> None:
    deadline = time.monotonic() + HEALTHY_SECONDS
    while not healthy(lab.name):
        if time.monotonic() > deadline:
            trivet("status", lab.name)
        time.sleep(5)


def refusal(lab: LabState, settings: dict[str, Any], *command: str) -> str:
    """Return the error of a command that must fail with these settings without changing packages or apt's files."""
    file = lab.inventory / SETTINGS_FILE
    original, before = file.read_text(), [on(node.name, PACKAGE_STATE) for node in lab.nodes]
    file.write_text(yaml.safe_dump(settings))
    try:
        result = subprocess.run(["trivet", *command], capture_output=True, text=True, timeout=900, check=False)
    finally:
        file.write_text(original)
    assert result.returncode != 0, result.stdout
    assert [on(node.name, PACKAGE_STATE) for node in lab.nodes] == before
    return " ".join((result.stdout + result.stderr).split())


def settings_of(lab: LabState) -> Any:
    return yaml.safe_load((lab.inventory / SETTINGS_FILE).read_text())


def test_galera_forms_a_cluster_of_the_series(lab: LabState) -> None:
    for node in lab.nodes:
        assert sql(node.name, "SELECT VERSION()").startswith(f"{SERIES}.")
        assert sql(node.name, "SHOW STATUS LIKE 'wsrep_cluster_size'").split()[1] == "3"
        assert on(node.name, '. /etc/os-release; printf %s "$VERSION_ID"') == TRIXIE.version
        assert "Inst mariadb" not in on(node.name, "apt-get --simulate dist-upgrade")
    wait_until_healthy(lab)


def test_a_node_without_data_rejoins_by_a_state_transfer(lab: LabState) -> None:
    first, last = lab.nodes[0].name, lab.nodes[-1].name
    sql(first, "CREATE DATABASE joined; CREATE TABLE joined.t (id INT PRIMARY KEY)")
    trivet("agent", "pause", lab.name, "--for", "15m")
    try:
        on(last, "systemctl stop mariadb && find /var/lib/mysql -mindepth 1 -delete")
        sql(first, "INSERT INTO joined.t VALUES (52)")
        on(last, "systemctl start --no-block mariadb")
        wait_until_healthy(lab)
    finally:
        trivet("agent", "resume", lab.name)
    assert sql(last, "SELECT id FROM joined.t") == "52"


def test_a_wrong_fingerprint_changes_nothing(lab: LabState) -> None:
    settings = settings_of(lab)
    settings["database_source"]["fingerprint"] = "AB" * 20
    assert "has the fingerprint" in refusal(lab, settings, "converge", lab.name)


def test_a_source_that_another_key_signed_changes_nothing(lab: LabState, tmp_path: Path) -> None:
    settings = settings_of(lab)
    fingerprint = package_repository.create_key(tmp_path / "gnupg")
    settings["database_source"] |= {"fingerprint": fingerprint, "key_file": str(tmp_path / "key.asc")}
    assert "cannot be used for Debian trixie" in refusal(lab, settings, "converge", lab.name)


@pytest.mark.parametrize("command", ["converge", "node patch --yes"])
def test_removing_the_series_does_not_upgrade_the_database(lab: LabState, command: str) -> None:
    settings = {"php_source": settings_of(lab)["php_source"]}
    error = refusal(lab, settings, *command.split(), lab.name)
    assert "database_series" in error and SERIES in error


def test_a_backup_is_verified_and_restored(lab: LabState, tmp_path: Path) -> None:
    node = lab.nodes[0].name
    trivet("deploy", lab.name, str(copy_demo_shop(TRIXIE.name, tmp_path / "shop")), "--yes", timeout=1800)
    sql(node, "CREATE DATABASE saved; CREATE TABLE saved.t (id INT PRIMARY KEY); INSERT INTO saved.t VALUES (1), (2)")
    back_up(lab)
    trivet("backup", "verify", lab.name, timeout=1800)
    backups = json.loads(on(node, "trivet-agent backup list"))["backups"]
    newest = max(backups, key=lambda backup: backup["began"])
    assert newest["database"]["version"].startswith(f"{SERIES}.") and newest["php"] == TRIXIE.php
    assert newest["proof"]["good"] and newest["proof"]["page"]
    sql(node, "DELETE FROM saved.t")
    trivet("restore", lab.name, "--database", "saved", "--yes", timeout=1800)
    assert [sql(each.name, "SELECT COUNT(*) FROM saved.t") for each in lab.nodes] == ["2"] * 3
