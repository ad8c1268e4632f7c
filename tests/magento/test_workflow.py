# SPDX-License-Identifier: GPL-3.0-or-later
"""The stand-in shop on three nodes with a grid machine: pushes that change PHP, a replaced node, and a sync.

The tests run in order, and each keeps its changes.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tests.deploying import edit
from tests.failures.commands import on
from tests.magento.lab import DOMAIN, ShopLab, shop_lab, trivet
from tests.push.clones import Clone
from trivet.api import load_environment, measured
from trivet.containers.power import power_off
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS
from trivet.operations.new_inventory import EnvironmentKind

pytestmark = pytest.mark.piece(number=3)

RATE = 10.0
PACKAGE_FILES = ("composer.lock", "packages/magento2-base/composer.json")


def require_php(project: Path, old: str, new: str) -> None:
    for name in PACKAGE_FILES:
        edit(project / name, f'"php": {old}', f'"php": {new}')


@pytest.fixture(scope="module")
def lab(stand_in: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[ShopLab]:
    """Debian 13, for a shop whose lock file requires PHP 8.2 and the extension gmp."""
    require_php(stand_in, '"~8.3.0||~8.4.0"', '"~8.2.0", "ext-gmp": "*"')
    with shop_lab(
        "workflow", stand_in, EnvironmentKind.PRODUCTION, tmp_path_factory.mktemp("inventory"), grid=True
    ) as created:
        yield created


@pytest.fixture(scope="module")
def clone(lab: ShopLab) -> Clone:
    clone = Clone(lab.state, lab.project)
    clone.git("init", "--quiet", "--initial-branch=production")
    return clone


def push(clone: Clone) -> None:
    clone.commit()
    code, output = clone.push()
    print(output)
    assert code == 0, output


def assert_every_node_runs(lab: ShopLab, version: str) -> None:
    for node in lab.state.nodes:
        page = json.loads(on(node.name, f"curl --silent --fail -H 'Host: {DOMAIN}' http://127.0.0.1:8080/"))
        assert (page["php"], page["gmp"]) == (version, True), node.name


def assert_no_request_fails(lab: ShopLab, change: Callable[[], object]) -> None:
    environment = load_environment(lab.name)
    report, _ = measured(
        environment, RATE, lambda _listener: change(), contract="pages", patience=DEPLOY_TIMEOUT_SECONDS, before=5.0
    )
    print(f"{report.total.failures} of {report.total.requests} requests failed")
    assert report.total.requests > 0 and report.total.failures == 0, report.failures


def test_the_first_push_installs_the_shop(lab: ShopLab, clone: Clone) -> None:
    push(clone)
    assert lab.request("/").json()["calls"].count("setup:install") == 1
    assert_every_node_runs(lab, "8.2")


def test_a_push_upgrades_php(lab: ShopLab, clone: Clone) -> None:
    require_php(lab.project, '"~8.2.0"', '"~8.4.0"')
    assert_no_request_fails(lab, lambda: push(clone))
    assert_every_node_runs(lab, "8.4")


def test_a_rollback_returns_to_the_previous_php(lab: ShopLab) -> None:
    assert_no_request_fails(lab, lambda: lab.change("rollback"))
    assert_every_node_runs(lab, "8.2")


def test_a_replaced_node_gets_the_php_and_extensions_of_the_release(lab: ShopLab) -> None:
    node = lab.state.nodes[0].name
    power_off(node)
    lab.change("node replace", "--node", node)
    assert_every_node_runs(lab, "8.2")


def test_a_sync_brings_the_data_and_imports_the_configuration_of_the_target(lab: ShopLab, tmp_path: Path) -> None:
    (lab.project / ".trivet").mkdir()
    (lab.project / ".trivet/cleaning.yaml").write_text("like: magento\n")
    lab.sql("INSERT INTO sales_order VALUES (4711)")
    with shop_lab("workflow", lab.project, EnvironmentKind.INTEGRATION, tmp_path, suffix="-to") as target:
        target.deploy()
        before = target.request("/").json()
        trivet("sync", target.name, "--from", lab.name, "--database", "--media", "--project", lab.project, "--yes")
        after = target.request("/").json()
        assert target.sql("SELECT entity_id FROM sales_order") == ["4711"]
        assert "app:config:import" in after["calls"][len(before["calls"]) :]
        # The target keeps its payment settings, and can decrypt them with its own key.
        assert after["secret"] == before["secret"] == "set by the installation"
        target.change("redeploy")
        assert target.request("/").json()["secret"] == before["secret"]
