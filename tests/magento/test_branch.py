# SPDX-License-Identifier: GPL-3.0-or-later
"""The built-in recipe in branch environments, with the stand-in shop."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.branches.conftest import asked
from tests.magento.lab import trivet
from trivet.branches.lifecycle import Integration
from trivet.branches.settings import Settings
from trivet.branches.state import BranchEnvironment
from trivet.changes.deploy.source import Source
from trivet.containers.machine import prepare
from trivet.errors import ChangeHalted

PROJECT = "plain"
STYLES = "/static/version1/frontend/shop.css"

pytestmark = pytest.mark.piece(number=2)


@pytest.fixture
def integration(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Integration]:
    prepare(print)
    monkeypatch.setenv("TRIVET_RELEASES", str(tmp_path / "releases"))
    monkeypatch.setenv("TRIVET_ENVIRONMENTS", str(tmp_path / "environments"))
    branches = Integration(tmp_path / "environments", Settings(domain="branches.test", outbound=False))
    yield branches
    for environment in branches.registry.list(PROJECT):
        branches.delete(PROJECT, environment.branch)


def page(environment: BranchEnvironment) -> dict[str, Any]:
    status, body = asked(environment.address(1), environment.host)
    assert status == 200, body
    return json.loads(body)


def test_a_dump_replaces_the_database_of_a_branch_and_is_undone(integration: Integration, stand_in: Path) -> None:
    branch = integration.push(PROJECT, "main", Source(stand_in), print)
    dump = trivet("db", "dump", branch.id, "--file", "-").stdout.replace(f"https://{branch.host}/", "https://loaded/")
    trivet("db", "load", branch.id, "--replace", "--yes", stdin=dump)
    assert page(branch)["base_url"] == "https://loaded/"
    trivet("db", "previous", branch.id, "--restore", "--yes")
    assert page(branch)["base_url"] == f"https://{branch.host}/"


def test_a_branch_has_the_data_and_key_of_its_parent_and_its_own_base_url(
    integration: Integration, stand_in: Path
) -> None:
    main = integration.push(PROJECT, "main", Source(stand_in), print)
    parent = page(main)
    assert (parent["base_url"], parent["secret"]) == (f"https://{main.host}/", "set by the installation")

    feature = integration.branch(PROJECT, "feature", "main", print)
    child = page(feature)
    assert feature.host != main.host
    assert (child["base_url"], child["secret"]) == (f"https://{feature.host}/", parent["secret"])
    assert child["calls"].count("setup:install") == 1
    assert page(main)["base_url"] == parent["base_url"]

    (stand_in / "app/code/Acme/Shop/view/frontend/templates/page.phtml").write_text("second\n")
    child = page(integration.push(PROJECT, "feature", Source(stand_in), print))
    assert (child["template"], child["base_url"]) == ("second", f"https://{feature.host}/")
    assert asked(feature.address(1), feature.host, STYLES)[0] == 200

    (stand_in / "app/code/Acme/Shop/view/frontend/web/shop.css").unlink()
    with pytest.raises(ChangeHalted, match="setup:static-content:deploy failed"):
        integration.push(PROJECT, "feature", Source(stand_in), print)
    assert page(feature)["template"] == "second"
    assert asked(feature.address(1), feature.host, STYLES)[0] == 200
