# SPDX-License-Identifier: GPL-3.0-or-later
"""Solr in a project's files: cores, relationships and validation."""

from __future__ import annotations

import base64
import json
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.deploy.test_compose import environment, release
from trivet.changes.deploy.compose import DeployConfiguration, compose
from trivet.changes.deploy.source import PROJECT_DIRECTORY, save_project_files
from trivet.errors import InputError
from trivet.node.specs.registry import terms_of
from trivet.release.build import Tree
from trivet.release.project import Project, check

FILES = {
    ".magento/routes.yaml": '"https://{default}/": {type: upstream, upstream: "shop:http"}',
    ".magento/one/solrconfig.xml": "<config/>",
    ".magento/one/lang/stop.txt": "und",
    ".magento/set/conf/solrconfig.xml": "<set/>",
}
TWO = """{configsets: {both: !archive set}, endpoints: {solr: {core: a}, other: {core: b}},
  cores: {a: {conf_dir: !archive "one/"}, b: {core_properties: "configSet=both\\nschema=de/schema.xml"}}}"""


def project(folder: Path, configuration: str, related: str = "search: 'solr:solr'", more: str = "") -> Project:
    own = {
        ".magento.app.yaml": f"name: shop\ntype: php:8.4\nrelationships: {{{related}}}\n",
        ".magento/services.yaml": f"solr: {{type: 'solr:9.6', disk: 256, configuration: {configuration}}}\n{more}",
    }
    for name, text in (FILES | own).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return check(folder)


def composed(folder: Path, found: Project, *, enabled: bool = True) -> DeployConfiguration:
    assert found.errors == ()
    there = replace(environment(), terms=terms_of({"solr_enabled": enabled}))
    return compose(there, found, found.applications[0], release("shop"), folder, {})


@pytest.mark.parametrize(
    ("configuration", "core", "files"),
    [
        ("{}", "collection1", []),
        ("{core_config: !archive one}", "collection1", ["lang/stop.txt", "solrconfig.xml"]),
        ("{cores: {only: {conf_dir: !archive set}}}", "only", ["solrconfig.xml"]),
        (TWO, "a", ["lang/stop.txt", "solrconfig.xml"]),
    ],
)
def test_the_relationship_leads_to_its_core(tmp_path: Path, configuration: str, core: str, files: list[str]) -> None:
    made = composed(tmp_path, project(tmp_path, configuration))
    (given,) = json.loads(base64.b64decode(made.instance.environment["MAGENTO_CLOUD_RELATIONSHIPS"]))["search"]
    assert [given[key] for key in ("scheme", "host", "port", "path")] == ["solr", "127.0.0.1", 8983, f"solr/{core}"]
    assert list(made.cores["solr"][core]["files"]) == files


def test_release_can_be_redeployed_without_the_repository(tmp_path: Path) -> None:
    found = project(tmp_path / "shop", TWO)
    save_project_files(Tree(tmp_path / "shop", None), found, replace(release("shop"), directory=tmp_path))
    cores = composed(tmp_path / PROJECT_DIRECTORY, check(tmp_path / PROJECT_DIRECTORY)).cores
    assert cores == composed(tmp_path / "shop", found).cores
    assert cores["solr"]["b"]["properties"] == {"schema": "de/schema.xml"}


@pytest.mark.parametrize(
    ("configuration", "key", "words"),
    [
        ("{core_config: one}", "core_config", "!archive"),
        ("{core_config: !archive two}", "core_config", ".magento/two/solrconfig.xml does not exist"),
        ("{core_config: !archive ../..}", "core_config", "outside the repository"),
        ("{core_config: !archive one, cores: {a: {}}}", "core_config", "cannot be used with `cores`"),
        ("{cores: {a/b: {}}}", "cores.a/b", "not a valid core name"),
        ("{cores: {a: {}, b: {}}}", "cores", "add `endpoints`"),
        ("{cores: {main: {}}, endpoints: {solr: {core: mian}}}", "endpoints.solr.core", "`main`"),
        ("{cores: {a: {core_properties: dataDir=/tmp}}}", "cores.a.core_properties", "`dataDir`"),
        ("{cores: {a: {core_properties: configSet=x}}}", "cores.a.core_properties", "unknown configset `x`"),
    ],
)
def test_errors_count_only_for_a_service_with_a_relationship(
    tmp_path: Path, configuration: str, key: str, words: str
) -> None:
    (error,) = project(tmp_path, configuration).errors
    assert (error.file, error.key) == (".magento/services.yaml", f"solr.configuration.{key}") and words in error.message
    assert project(tmp_path, configuration, related="").ok


def test_symlink_cannot_include_a_file_outside_the_project(tmp_path: Path) -> None:
    (tmp_path / "private").touch()
    (tmp_path / "shop/.magento/one").mkdir(parents=True)
    (tmp_path / "shop/.magento/one/words.txt").symlink_to(tmp_path / "private")
    (error,) = project(tmp_path / "shop", "{core_config: !archive one}").errors
    assert ".magento/one/words.txt does not link to a file in the repository" in error.message


def test_refuses_a_deploy_that_the_nodes_cannot_serve(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="search needs Solr, but test has none"):
        composed(tmp_path, project(tmp_path, "{}"), enabled=False)
    both = "a: 'solr:solr', b: 'more:solr'"
    with pytest.raises(InputError, match="solr also has a core collection1"):
        composed(tmp_path, project(tmp_path, "{}", both, "more: {type: 'solr:9.6'}"))
    with pytest.raises(InputError, match=r"solr:10\.0, but test has solr 9\."):
        composed(tmp_path, project(tmp_path, "{}", both, "more: {type: 'solr:10.0'}"))
