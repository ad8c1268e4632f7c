# SPDX-License-Identifier: GPL-3.0-or-later
"""A deploy hook that enables maintenance mode, rewrites settings and builds static content fails no request."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from testinfra.host import Host

from tests.deploying import deploy, edit, leaves_nothing, serving, under_load
from trivet.changes.deploy import Deploys
from trivet.errors import TrivetError
from trivet.machines.ansible import load_environment
from trivet.machines.lab import LabState
from trivet.model import Environment

RUDE = Path(__file__).parents[3] / "tests" / "applications" / "rude"
CLOSED = "if (file_exists('/app/var/.maintenance.flag')) { http_response_code(503); exit; }"
BUILT = "mkdir -p init/app/etc; echo \"<?php return ['modules' => ['Store_Shop' => 1]];\" >init/app/etc/config.php"
FAILS_AT = "/srv/shared/var/fails-at"
SHARED = "/srv/shared"
LONG = pytest.mark.long


@pytest.fixture
def environment(lab: LabState) -> Environment:
    return load_environment(lab.name)


@pytest.fixture(scope="module")
def rude(shop: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The demo shop, changed to return 503 while the maintenance flag exists, as Magento does."""
    folder = Path(shutil.copytree(shop, tmp_path_factory.mktemp("rude") / "shop"))
    shutil.copytree(RUDE, folder, dirs_exist_ok=True)
    for page in ("index.php", "health_check.php"):
        edit(folder / "pub" / page, "declare(strict_types=1);", f"declare(strict_types=1);\n{CLOSED}")
    app = folder / ".magento.app.yaml"
    edit(app, "php bin/store build", f"php bin/store build\n        {BUILT}")
    edit(app, "php bin/store deploy", "vendor/bin/ece-tools run scenario/deploy.xml")
    edit(app, "php bin/store index:ensure", "vendor/bin/ece-tools post-deploy")
    edit(folder / ".trivet.yaml", "        hold: php bin/store setup:db:status\n", "")
    return folder


@pytest.fixture
def fails_at(nodes: list[Host]) -> Iterator[Host]:
    """The first node, on which a test selects the hook step that fails."""
    yield nodes[0]
    nodes[0].check_output(f"rm -f {FAILS_AT}")


def page(node: Host, path: str) -> str:
    return node.check_output(
        f"curl -s -o /dev/null -w '%{{http_code}}' -H 'Host: shop.example' http://127.0.0.1:8080{path}"
    )


def assert_shop_is_open(nodes: list[Host]) -> None:
    """Assert that pages load, crons run, and the hook left no flag and no file owned by root."""
    for node in nodes:
        assert [page(node, path) for path in ("/", "/health_check.php")] == ["200", "200"]
        assert "cron" not in node.check_output(
            "trivet-agent release run current -- cat app/etc/env.php 2>&1 >/dev/null"
        )
    left = f"find {SHARED} -path {SHARED}/.trivet -prune -o -path {SHARED}/.glusterfs -prune -o"
    assert nodes[0].check_output(f"{left} -mindepth 2 -user root -not -path '{SHARED}/.*' -print") == ""
    assert nodes[0].check_output(f"{left} '(' -name '.maintenance.flag' -o -name '.deploy_is_failed' ')' -print") == ""


def static(nodes: list[Host]) -> set[str]:
    return {
        node.check_output("curl -sf -H 'Host: shop.example' http://127.0.0.1:8080/static/build.txt") for node in nodes
    }


@pytest.mark.piece(number=2)
def test_deploy_fails_no_request(environment: Environment, rude: Path, nodes: list[Host]) -> None:
    _, done = under_load(environment, rude, "rude")
    assert serving(nodes) == {done.plan.instance}
    assert len(static(nodes)) == 1
    assert_shop_is_open(nodes)
    leaves_nothing(nodes)


def orders_have_note(node: Host) -> bool:
    where = "TABLE_NAME = 'store_order' AND COLUMN_NAME = 'note'"
    return node.check_output("mariadb -Ne %s", f"SELECT 1 FROM information_schema.COLUMNS WHERE {where}") == "1"


@pytest.mark.piece(number=2)
def test_a_new_column_needs_neither_upgrade_nor_static_content(
    environment: Environment, rude: Path, nodes: list[Host]
) -> None:
    before = static(nodes), nodes[0].check_output(f"cat {SHARED}/var/upgraded")
    nodes[0].check_output(f"cp -p {SHARED}/var/upgraded {SHARED}/var/wants-note")
    _, done = under_load(environment, rude, "rude-column")
    assert "extend" in done.steps and "hold" not in done.steps
    assert all(map(orders_have_note, nodes))
    assert (static(nodes), nodes[0].check_output(f"cat {SHARED}/var/upgraded")) == before
    assert_shop_is_open(nodes)
    leaves_nothing(nodes)


@pytest.mark.piece(number=2)
@LONG
def test_dropping_a_column_holds_requests(environment: Environment, rude: Path, nodes: list[Host]) -> None:
    """The hold is announced first. The hook also creates a store, so static content is regenerated."""
    before, messages = static(nodes), []
    nodes[0].check_output(f"mv {SHARED}/var/wants-note {SHARED}/var/wants-store")
    done = deploy(environment, rude, lambda event: messages.append(getattr(event, "text", "")))
    nodes[0].check_output(f"rm {SHARED}/var/wants-store")
    decided = messages.index("requests are held during the hook: store_order changes or drops the column note")
    assert messages[decided + 1].startswith("expect requests to be held for about")
    assert "hold" in done.steps and not any(map(orders_have_note, nodes))
    assert len(static(nodes)) == 1 and static(nodes) != before
    assert_shop_is_open(nodes)


@pytest.mark.piece(number=2)
@pytest.mark.parametrize(
    "step",
    ["static", "cleaned", *(pytest.param(step, marks=LONG) for step in ("closed", "crons", "settings", "schema"))],
)
def test_failed_hook_leaves_the_shop_open(
    environment: Environment, rude: Path, nodes: list[Host], fails_at: Host, step: str
) -> None:
    was = serving(nodes), static(nodes)
    if step == "static":
        (rude / "pub" / "more.css").write_text("p { color: red }")
    fails_at.check_output(f"echo {step} >{FAILS_AT}; chmod 644 {FAILS_AT}")
    with pytest.raises(TrivetError, match=r"deploy hook failed with status code 1: .*\[error\] the step"):
        deploy(environment, rude)
    fails_at.check_output(f"rm {FAILS_AT}")
    assert (serving(nodes), static(nodes)) == was
    assert_shop_is_open(nodes)
    leaves_nothing(nodes)


def test_next_deploy_and_its_rollback_succeed(environment: Environment, rude: Path, nodes: list[Host]) -> None:
    """Each release serves its own static content."""
    before = static(nodes)
    edit(rude / "templates" / "home.phtml", "<", "<!-- rude --><")
    _, done = under_load(environment, rude, "rude-again")
    assert done.held_seconds is None
    assert static(nodes) != before
    with Deploys(environment, print) as deploys:
        deploys.rollback()
    assert static(nodes) == before
    assert_shop_is_open(nodes)
    leaves_nothing(nodes)
