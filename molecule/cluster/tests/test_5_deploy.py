# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploys under load with and without schema changes, failing deploys, and rollbacks."""

from __future__ import annotations

import shutil
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from testinfra.host import Host

from tests.deploying import RATE, answered, deploy, edit, leaves_nothing, serving, under_load
from trivet.api import measured
from trivet.changes.deploy import DeployReport, Deploys
from trivet.errors import TrivetError
from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.model import Environment
from trivet.node.specs.debian import Release

LONGEST_MS = 2000.0
"""Maximum latency of a request if there is no hold. The typical slowdown is only measured (docs/promises.md)."""
SCHEMA = "        4 => 'CREATE INDEX"
NEXT_STEP = "        6 => 'ALTER TABLE store_order ADD COLUMN IF NOT EXISTS remark VARCHAR(32) NULL',\n"


@pytest.fixture
def environment(lab: LabState) -> Environment:
    return load_environment(lab.name)


@pytest.mark.core
@pytest.mark.every_piece
def test_the_first_release_takes_over_under_load(
    environment: Environment, shop: Path, nodes: list[Host], release: Release
) -> None:
    """The release replaces the inventory's PHP-FPM pool and upgrades its schema."""
    _, done = under_load(environment, shop, "first")
    assert serving(nodes) == {done.plan.instance}
    assert len(answered(nodes)) == 1
    for node in nodes:
        assert not node.service(f"php{release.php}-fpm").is_running
    leaves_nothing(nodes)


@pytest.mark.piece(number=1)
def test_release_without_a_schema_change_holds_no_requests(
    environment: Environment, shop: Path, nodes: list[Host]
) -> None:
    page = shop / "templates" / "home.phtml"
    page.write_text(page.read_text(encoding="utf-8") + "<!-- second -->\n", encoding="utf-8")
    before = answered(nodes)
    report, done = under_load(environment, shop, "plain")
    assert done.held_seconds is None
    assert serving(nodes) == {done.plan.instance}
    assert len(answered(nodes)) == 1 and answered(nodes) != before
    assert report.phases["during"].latency_ms.maximum <= LONGEST_MS
    leaves_nothing(nodes)


@pytest.mark.piece(number=1)
def test_schema_change_holds_requests_and_loses_none(environment: Environment, shop: Path, nodes: list[Host]) -> None:
    edit(shop / "src" / "Setup" / "Schema.php", SCHEMA, NEXT_STEP + SCHEMA)
    report, done = under_load(environment, shop, "schema")
    assert done.held_seconds is not None
    longest = max(phase.latency_ms.maximum for phase in report.phases.values()) / 1000
    assert longest <= done.held_seconds + 2.0
    columns = nodes[0].check_output("mariadb -N -e 'SHOW COLUMNS FROM store.store_order LIKE \"remark\"'")
    assert columns.startswith("remark")
    leaves_nothing(nodes)


@pytest.mark.parametrize(
    ("file", "before", "after", "words"),
    [
        (".magento.app.yaml", "php bin/store deploy", "exit 3", "deploy hook failed with status code 3"),
        (".magento.app.yaml", "php bin/store build", "exit 4", "build hook failed with status code 4"),
        (".magento.app.yaml", "type: php:8.", "type: php:9.", "php:9."),
        (".magento.app.yaml", '"mysql:mysql"', '"mysqll:mysql"', "Invalid configuration files"),
        (".magento.app.yaml", '"shared:files/var"', '"shared:files/other"', "would no longer use the active release"),
        ("pub/health_check.php", "declare(strict_types=1);", "http_response_code(500); exit;", "/health_check.php"),
    ],
)
def test_broken_release_leaves_the_shop_unchanged(
    environment: Environment, shop: Path, nodes: list[Host], tmp_path: Path,
    file: str, before: str, after: str, words: str,
) -> None:  # fmt: skip
    was = serving(nodes)
    broken = Path(shutil.copytree(shop, tmp_path / "broken"))
    edit(broken / file, before, after)
    with pytest.raises(TrivetError, match=words):
        deploy(environment, broken)
    assert serving(nodes) == was
    leaves_nothing(nodes)


@pytest.mark.long
def test_rollback_under_load(environment: Environment, nodes: list[Host]) -> None:
    was = serving(nodes)

    def work(heard: Callable[[Any], None]) -> DeployReport:
        with Deploys(environment, heard) as deploys:
            return deploys.rollback()

    report, done = measured(environment, RATE, work, before=5.0, listener=print)
    assert report.total.failures == 0, report.failures
    assert report.orders.found == report.orders.acknowledged > 0
    assert serving(nodes) == {done.plan.instance} != was
    leaves_nothing(nodes)


@pytest.mark.long
def test_failed_post_deploy_hook_is_reported_and_the_release_is_active(
    environment: Environment, shop: Path, nodes: list[Host], tmp_path: Path
) -> None:
    was = serving(nodes)
    broken = Path(shutil.copytree(shop, tmp_path / "broken"))
    edit(broken / ".magento.app.yaml", "php bin/store index:ensure", "exit 5")
    with pytest.raises(TrivetError, match="post_deploy hook failed with status code 5"):
        deploy(environment, broken)
    assert len(serving(nodes)) == 1 and serving(nodes) != was
    leaves_nothing(nodes)


PRICES = """\
name: prices
type: php:VERSION
build: {flavor: none}
relationships: {database: "mysql:mysql", shop: "store:http"}
disk: 128
mounts: {"log": {source: local, source_path: log}}
crons: {look: {spec: "* * * * *", cmd: "true"}}
web: {locations: {"/": {root: pub, passthru: /index.php, index: [index.php], scripts: true}}}
"""
PRICES_PAGE = """\
<?php
$related = json_decode(base64_decode((string) getenv('MAGENTO_CLOUD_RELATIONSHIPS')), true);
$shop = $related['shop'][0];
$health = file_get_contents("http://{$shop['host']}:{$shop['port']}/health_check.php");
echo 'prices of release ONE; the shop is ', $health === false ? 'away' : 'there';
"""


@pytest.mark.long
def test_two_applications_are_deployed_together(
    environment: Environment, shop: Path, nodes: list[Host], tmp_path: Path, release: Release
) -> None:
    """The second application serves a path prefix, reaches the first one, and is removed by a rollback."""
    (was,) = serving(nodes)
    both = Path(shutil.copytree(shop, tmp_path / "both"))
    (both / "prices" / "pub").mkdir(parents=True)
    (both / "prices" / ".magento.app.yaml").write_text(PRICES.replace("VERSION", release.php), encoding="utf-8")
    (both / "prices" / "pub" / "index.php").write_text(PRICES_PAGE, encoding="utf-8")
    with (both / ".magento" / "routes.yaml").open("a", encoding="utf-8") as routes:
        routes.write('"http://{default}/prices/":\n    type: upstream\n    upstream: "prices:http"\n')
    ask = "curl -sf -H 'Host: shop.example' http://127.0.0.1:8080/prices/"
    under_load(environment, both, "two")
    assert {node.check_output(ask) for node in nodes} == {"prices of release ONE; the shop is there"}
    edit(both / "prices" / "pub" / "index.php", "ONE", "TWO")
    deploy(environment, both)
    assert {node.check_output(ask) for node in nodes} == {"prices of release TWO; the shop is there"}
    with Deploys(environment, print) as deploys:
        deploys.rollback(was)
    assert serving(nodes) == {was}
    leaves_nothing(nodes)
