# SPDX-License-Identifier: GPL-3.0-or-later
"""Cross-file checks: routes to a Varnish service, missing directories and combined names."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.unit.project.test_check import write
from tests.unit.project.test_key_effects import APP, ROUTES, SERVICES, TWO_APPLICATIONS, URL, composed, project_of
from trivet.errors import InputError
from trivet.release.project import check
from trivet.release.runtime.access import database_name

BEHIND_VARNISH = {
    ".platform.app.yaml": """
name: shop
type: php:8.4
relationships: {database: 'db:mysql'}
web: {locations: {/: {root: pub, passthru: /index.php}}}
""",
    ".platform/services.yaml": """
db: {type: 'mariadb:10.6'}
edge:
  type: varnish:7.3
  relationships: {origin: 'shop:http'}
  configuration:
    vcl: !include {type: string, path: edge.vcl}
""",
    ".platform/routes.yaml": "'https://{default}/': {type: upstream, upstream: 'edge:http', cache: {enabled: false}}\n",
}


def test_a_route_to_varnish_leads_to_the_application_behind_it(tmp_path: Path) -> None:
    project = check(write(tmp_path, BEHIND_VARNISH), domains=["shop.example"])
    assert project.errors == ()
    assert {route.upstream for route in project.routes if route.type == "upstream"} == {"shop"}
    (warning,) = (item for item in project.warnings if item.file == ".platform/routes.yaml")
    assert "page cache (`cache_enabled`" in warning.message and "`edge`" in warning.message
    assert "edge.configuration.vcl" in {item.key for item in project.warnings}
    assert [service.id for service in project.services] == ["db"], "branch environments start every service"
    assert composed(project, tmp_path).instance.application == "shop"


@pytest.mark.parametrize(
    ("relationships", "upstream"),
    [({"a": "api:http", "b": "shop:http"}, "api"), ({"a": {"service": "api"}}, "api"), ({"api": None}, "api")],
)
def test_the_first_relationship_of_varnish_decides(tmp_path: Path, relationships: Any, upstream: str) -> None:
    varnish = {"type": "varnish:7.3", "relationships": relationships}
    project = project_of(tmp_path, TWO_APPLICATIONS, {(SERVICES, "edge"): varnish, (ROUTES, URL, "upstream"): "edge"})
    assert project.ok and {route.upstream for route in project.routes if route.original_url == URL} == {upstream}


@pytest.mark.parametrize("relationships", [{}, {"a": "gone:http"}])
def test_varnish_without_a_known_application_is_refused(tmp_path: Path, relationships: Any) -> None:
    varnish = {"type": "varnish:7.3", "relationships": relationships}
    project = project_of(tmp_path, TWO_APPLICATIONS, {(SERVICES, "edge"): varnish, (ROUTES, URL, "upstream"): "edge"})
    assert ["has no relationship to an application" in item.message for item in project.errors] == [True]


def test_warns_about_a_missing_source_directory(tmp_path: Path) -> None:
    project = project_of(tmp_path, {(APP, "source", "root"): "gone"})
    assert project.ok and [item.key for item in project.warnings] == ["source.root"]


def test_the_check_and_the_deploy_refuse_the_same_database_names(tmp_path: Path) -> None:
    def accepted(schema: str) -> bool:
        service = {"type": "mysql:10.6", "configuration": {"schemas": [schema]}}
        return project_of(tmp_path, {(SERVICES, "db"): service, (APP, "relationships", "more"): "db"}).ok

    assert accepted("s" * 56) and database_name("shop", "db", "s" * 56)
    assert not accepted("s" * 57)
    with pytest.raises(InputError):
        database_name("shop", "db", "s" * 57)


@pytest.mark.parametrize(
    ("edits", "message"),
    [
        ({(APP, "relationships", "prices"): "api:grpc"}, "has only `http`"),
        ({(APP, "crons", "c" * 60): {"spec": "* * * * *", "cmd": "run"}}, "must be at most 63 characters"),
        (
            {
                (SERVICES, "more"): {"type": "solr:9", "configuration": {"cores": {"one": {}}}},
                (APP, "relationships", "more"): "more",
            },
            "also has a core `one`",
        ),
    ],
)
def test_a_conflict_that_depends_on_the_environment_is_a_warning(tmp_path: Path, edits: Any, message: str) -> None:
    project = project_of(tmp_path, TWO_APPLICATIONS, edits)
    assert project.ok and [message in item.message for item in project.warnings] == [True]
