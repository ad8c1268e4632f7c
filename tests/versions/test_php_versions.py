# SPDX-License-Identifier: GPL-3.0-or-later
"""A deploy changes PHP and a rollback changes it back, on Debian 13 with PHP 8.2 from a local repository.

The tests of the lab build on one another. The lab is named by TRIVET_PHP_LAB; it is created if it is missing.
"""

from __future__ import annotations

import json
import os
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import pytest
import yaml

from tests.branches.conftest import asked
from tests.deploying import deploy, edit
from tests.failures.commands import on, trivet
from tests.package_repository import serve
from trivet.api import Environment, measured
from trivet.branches.containers import Containers
from trivet.branches.lifecycle import Integration
from trivet.branches.settings import Settings
from trivet.branches.state import BranchEnvironment
from trivet.changes.deploy import DeployReport, Deploys, Source
from trivet.changes.deploy.steps import DeploySteps
from trivet.errors import ChangeHalted
from trivet.machines.lab import LabState
from trivet.machines.remote import Nodes
from trivet.node.services.application.instance import Instance
from trivet.operations.build_settings import build_settings
from trivet.operations.deploy import DEPLOY_TIMEOUT_SECONDS
from trivet.paths import collection_root

pytestmark = pytest.mark.piece(number=2)

RATE = 10.0
CRON_SECONDS = 150.0
SHARED = "/srv/shared/var"
Listener = Callable[[Any], None]


class Repository:
    """The test repository, which can be stopped and started again at the same address."""

    def __init__(self) -> None:
        self._stack = ExitStack()
        self.php_source: dict[str, Any] = self._stack.enter_context(serve())["php_source"]

    def stop(self) -> None:
        self._stack.close()

    def start(self) -> None:
        self._stack.enter_context(serve(urlsplit(self.php_source["address"]).port or 0))


@pytest.fixture(scope="module")
def repository() -> Iterator[Repository]:
    repository = Repository()
    yield repository
    repository.stop()


@pytest.fixture(scope="module")
def lab(repository: Repository) -> LabState:
    name = os.environ.get("TRIVET_PHP_LAB", "runtime")
    trivet("lab", "up", name, "--like", str(Path(__file__).with_name("php_inventory")), timeout=1800)
    lab = LabState.load(name)
    converge(lab, php_source=repository.php_source)
    return lab


def converge(lab: LabState, **variables: Any) -> None:
    (lab.inventory / "group_vars" / "all" / "php.yml").write_text(yaml.safe_dump(variables), encoding="utf-8")
    trivet("converge", lab.name, timeout=1800)


def project(folder: Path, version: str, extensions: str = "gmp") -> Path:
    copy = Path(shutil.copytree(collection_root() / "tests" / "applications" / "runtime", folder / version))
    edit(copy / ".magento.app.yaml", "type: php:8.2", f"type: php:{version}")
    edit(copy / ".magento.app.yaml", "[gmp]", f"[{extensions}]")
    return copy


def page(lab: LabState, path: str = "/?child") -> dict[str, Any]:
    return dict(json.loads(on(lab.nodes[0].name, f"curl -sf -H 'Host: runtime.example' 'http://127.0.0.1:8080{path}'")))


def shell(lab: LabState) -> dict[str, Any]:
    return dict(json.loads(trivet("ssh", lab.name, "--", "php", "pub/index.php").stdout))


def assert_runs(lab: LabState, version: str, loaded: set[str], absent: set[str]) -> None:
    """Assert that the page, shell, build, worker and next cron run all have this version and these extensions."""
    node = lab.nodes[0].name
    on(node, f"rm -f {SHARED}/cron.json")
    deadline = time.monotonic() + CRON_SECONDS
    while not on(node, f"cat {SHARED}/cron.json 2>/dev/null || :"):
        assert time.monotonic() < deadline, "the cron did not run"
        time.sleep(2)
    reports = {name: json.loads(on(node, f"cat {SHARED}/{name}.json")) for name in ("cron", "worker")}
    reports |= {"page": page(lab), "shell": shell(lab), "build": page(lab, "/build.json")}
    for name, report in reports.items():
        assert (report["version"], report["child"]) == (version, version), name
        assert {"pdo_mysql", "redis", "intl", *loaded} <= set(report["extensions"]), name
        assert not {"soap", *absent} & set(report["extensions"]), name
    assert json.loads(on(node, "trivet-agent release list"))["php"] == version


def under_probe(lab: LabState, work: Callable[[Listener], DeployReport]) -> DeployReport:
    description = Environment.load(lab.name).description
    report, result = measured(description, RATE, work, patience=DEPLOY_TIMEOUT_SECONDS, listener=print)
    assert report.total.failures == 0, report.failures
    assert report.total.requests > 0
    return result


def roll_back(lab: LabState, listener: Listener) -> DeployReport:
    with Deploys(Environment.load(lab.name).description, listener) as deploys:
        return deploys.rollback()


def test_a_release_runs_on_a_php_that_debian_lacks(lab: LabState, tmp_path: Path) -> None:
    deploy(Environment.load(lab.name).description, project(tmp_path, "8.2"))
    assert_runs(lab, "8.2", {"gmp"}, set())
    node = lab.nodes[0].name
    assert json.loads(on(node, f"cat {SHARED}/hook.json"))["version"] == "8.2"
    assert page(lab)["max_input_vars"] == shell(lab)["max_input_vars"] == "10000"
    assert "apcu" in page(lab)["extensions"]
    assert on(node, "readlink -f /usr/bin/php").strip() == "/usr/bin/php8.4"
    assert on(node, "systemctl is-enabled php8.2-fpm.service || :").strip() == "masked"


def test_a_deploy_changes_php_under_load(lab: LabState, tmp_path: Path) -> None:
    description = Environment.load(lab.name).description
    source = project(tmp_path, "8.4", "bz2")
    # Build first: the probe would only slow the build down.
    with Source(source).opened(description, print) as opened:
        opened.release(build_settings(description), print)
    under_probe(lab, partial(deploy, description, source))
    assert_runs(lab, "8.4", {"bz2"}, {"gmp"})
    assert "bz2" not in on(lab.nodes[0].name, "php -m").split()


def test_a_rollback_needs_no_source(lab: LabState, repository: Repository) -> None:
    repository.stop()
    try:
        report = under_probe(lab, partial(roll_back, lab))
    finally:
        repository.start()
    assert report.steps["runtime"] < 5
    assert_runs(lab, "8.2", {"gmp"}, {"bz2"})


def test_a_returning_node_installs_what_the_kept_releases_need(lab: LabState) -> None:
    node = lab.nodes[0].name
    on(node, "trivet-agent release stop && apt-get --yes purge php8.2-gmp php8.4-bz2")
    on(node, "systemctl restart trivet-release.service")
    assert "gmp" in page(lab)["extensions"]
    assert on(node, "dpkg-query --show --showformat='${db:Status-Status}' php8.4-bz2") == "installed"


def test_a_package_that_the_source_lacks_changes_nothing(lab: LabState) -> None:
    node = lab.nodes[0].name
    instance = json.loads(on(node, "cat /etc/trivet/application/current/instance.json"))
    packages = on(node, "dpkg-query --show")
    description = Environment.load(lab.name).description
    with Nodes(description) as nodes, pytest.raises(ChangeHalted, match=r"cannot install php8\.2-imagick.*php_source"):
        steps = DeploySteps(description, nodes, "test", print)
        steps.runtime(Instance.from_dict({**instance, "extensions": ["imagick"]}))
    assert on(node, "dpkg-query --show") == packages


def test_a_converge_reaches_the_running_instance(lab: LabState, repository: Repository) -> None:
    converge(
        lab,
        php_source=repository.php_source,
        php_fpm_ini={"max_input_vars": 4321},
        php_fpm_extensions=["apcu", "bz2", "soap"],
        metrics_enabled=True,
    )
    for report in (page(lab), shell(lab)):
        assert (report["version"], report["max_input_vars"]) == ("8.2", "4321")
        assert {"bz2", "excimer", "gmp"} <= set(report["extensions"])
        assert "soap" not in report["extensions"]
    assert "bz2" in on(lab.nodes[0].name, "php -m").split()


@pytest.fixture
def integration(repository: Repository, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Integration]:
    monkeypatch.setenv("TRIVET_ENVIRONMENTS", str(tmp_path / "environments"))
    inherited = {"php_source": repository.php_source, "database_series": "10.11"}
    settings = Settings(domain="php.example", outbound=False)
    integration = Integration(tmp_path / "environments", settings, inherited=lambda project: inherited)
    yield integration
    for branch in integration.registry.list():
        integration.delete(branch.project, branch.branch)


def test_a_branch_changes_php_and_keeps_its_data(integration: Integration, tmp_path: Path) -> None:
    def push(version: str, extension: str) -> BranchEnvironment:
        branch = integration.push("runtime", "main", Source(project(tmp_path, version, extension)), print)
        report = json.loads(asked(branch.address(1), branch.host, "/?child")[1])
        assert (report["version"], report["child"]) == (version, version)
        assert {"gmp", "bz2", "soap"} & set(report["extensions"]) == {extension}
        return branch

    def query(statement: str) -> str:
        return containers.run_command("mysql", ["mariadb", "--skip-column-names", "--execute", statement]).strip()

    branch = push("8.2", "gmp")
    containers = Containers(branch)
    assert branch.debian == "trixie"
    assert query("SELECT VERSION()").startswith("10.11.")
    query("CREATE DATABASE kept; CREATE TABLE kept.answer AS SELECT 42")
    containers.run_command("app", ["sh", "-c", "echo kept >$(dirname $(find /srv/shared -name hook.json))/mark"])

    push("8.4", "bz2")
    assert query("SELECT * FROM kept.answer") == "42"
    assert containers.run_command("app", ["trivet-agent", "application", "shell", "cat", "var/mark"]).strip() == "kept"
