# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

import shutil
from pathlib import Path

import pytest

from trivet.branches.deploy import (
    as_environment,
    hosts_file,
    open_project,
    redis_settings,
    service_endpoint,
    services_file,
)
from trivet.branches.images import DATABASE, REDIS, SEARCH, image_of
from trivet.branches.isolation import rules
from trivet.branches.state import BranchEnvironment, Registry
from trivet.branches.versions import debian_of
from trivet.changes.deploy.source import Source
from trivet.errors import InputError
from trivet.paths import collection_root
from trivet.release.project.application import Relationship
from trivet.release.project.services import Service
from trivet.release.runtime.routes import host_names


@pytest.fixture
def branch(tmp_path: Path) -> BranchEnvironment:
    made = Registry(tmp_path).new("shop", "feature/x", "shops.example", None)
    made.services = {"mysql": "mysql", "cache": "redis", "sessions": "redis-persistent"}
    return made


def service(kind: str) -> Service:
    return Service(id="it", type=kind, version="1", disk_mb=None, endpoints=(kind,), configuration={}, line=1)


def test_hosts_file_lists_each_service(branch: BranchEnvironment) -> None:
    lines = dict(reversed(line.split()[:2]) for line in hosts_file(branch).splitlines())
    assert lines["mysql.internal"] == branch.address(2)
    assert lines["sessions.internal"] == branch.address(4)
    assert f" {branch.host}\n" in hosts_file(branch)


def test_services_file_lists_hosts_and_ports(branch: BranchEnvironment) -> None:
    assert f"mysql.internal {DATABASE.port}\n" in services_file(branch)
    assert len(services_file(branch).splitlines()) == 3


def test_branch_never_serves_production_domains(tmp_path: Path) -> None:
    project = tmp_path / "project"
    shutil.copytree(collection_root() / "tests" / "applications" / "note", project)
    routes = '"https://shop.example.com/":\n    type: upstream\n    upstream: "note:http"\n'
    (project / ".magento" / "routes.yaml").write_text(routes, encoding="utf-8")
    main = Registry(tmp_path / "environments").new("shop", "main", "shops.example", None)
    with open_project(Source(project), main, lambda line: None) as opened:
        assert set(host_names(opened.project.routes)) == {f"shop.example.com.{main.host}"}


@pytest.mark.parametrize(("php", "debian"), [("8.2", "bookworm"), ("8.4", "trixie"), ("8.1", None)])
def test_debian_release_follows_the_php_version(tmp_path: Path, php: str, debian: str | None) -> None:
    project = tmp_path / "project"
    shutil.copytree(collection_root() / "tests" / "applications" / "note", project)
    file = project / ".magento.app.yaml"
    file.write_text(file.read_text().replace("type: php:8.2", f"type: php:{php}"), encoding="utf-8")
    main = Registry(tmp_path / "environments").new("shop", "main", "shops.example", None)
    with open_project(Source(project), main, lambda line: None) as opened:
        if debian:
            assert debian_of(opened.application, {}).name == debian
        else:
            with pytest.raises(InputError, match=r"php:8\.1, but branch environments support PHP 8\.2 or 8\.4"):
                debian_of(opened.application, {})


def test_relationship_points_to_the_service_container() -> None:
    item = Relationship("database", "it", "mysql", 1)
    assert service_endpoint(item, service("mysql")) == ("it.internal", DATABASE.port)


def test_redis_persists_sessions_and_evicts_cache_entries(branch: BranchEnvironment) -> None:
    assert "appendonly yes" in redis_settings(branch, persistent=True)
    assert "allkeys-lru" in redis_settings(branch, persistent=False)
    assert branch.secrets["redis_password"] in redis_settings(branch, persistent=False)


def test_branch_is_an_environment_with_one_node(branch: BranchEnvironment) -> None:
    found = as_environment(branch)
    assert [node.address for node in found.nodes] == [branch.address(1)]
    assert found.domain == branch.host
    assert found.variables["trivet_secrets"]["application_key"] == branch.secrets["application_key"]


@pytest.mark.parametrize(("kind", "image"), [("mysql", DATABASE), ("redis-persistent", REDIS), ("opensearch", SEARCH)])
def test_service_type_selects_the_image(kind: str, image: object) -> None:
    assert image_of(service(kind)) is image


def test_rejects_an_unsupported_service() -> None:
    with pytest.raises(InputError, match=r"services.yaml: it: branch environments do not support kafka"):
        image_of(service("kafka"))


def test_allows_traffic_within_a_network_but_not_between_networks() -> None:
    assert '"trivet-e7" . "trivet-e7"' in rules()
    assert '"trivet-e7" . "trivet-e8"' not in rules()
    assert rules().index("accept") < rules().index("10.87.0.0/16")
