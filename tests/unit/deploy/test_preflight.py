# SPDX-License-Identifier: GPL-3.0-or-later
"""The check against an environment reports, all at once, what a deploy would refuse."""

import json
from dataclasses import replace

import pytest

from tests.unit.deploy.test_compose import environment, release
from tests.unit.project.shops import commit_vendor, shop
from tests.unit.project.test_check import write
from trivet.api import init_project
from trivet.changes.deploy.compose import compose
from trivet.changes.deploy.preflight import check_for
from trivet.changes.deploy.source import PROJECT_DIRECTORY, Source, save_project_files
from trivet.errors import InputError
from trivet.model.application import Application
from trivet.node.specs.registry import terms_of
from trivet.operations.build_settings import build_settings
from trivet.release.build import tree_of_directory

AUTH = {"trivet_variables": {"build:COMPOSER_AUTH": json.dumps({"http-basic": {"repo.magento.com": {}}})}}
ALLOW = {"magento_allow_unlisted_database": True}


def target(**variables):
    base = environment()
    return replace(
        base,
        variables={**base.variables, **variables},
        terms=terms_of(variables),
        application=Application("magento", "/health_check.php"),
    )


def checked(folder, active=None, **variables):
    return check_for(target(**variables), folder, active_php=lambda: active)


def messages(findings):
    return "\n".join(finding.text for finding in findings)


def test_a_supported_shop_has_no_findings(tmp_path):
    project = checked(shop(tmp_path), **AUTH)
    assert (project.errors, project.warnings) == ((), ())


def test_every_problem_is_reported_at_once_with_its_remedy(tmp_path):
    project = checked(shop(tmp_path, "2.4.7-p7"))
    errors = messages(project.errors)
    assert len(project.errors) == 3
    assert "Magento 2.4.7-p7 needs php:8.3" in errors and "add `php_source: sury` to the inventory" in errors
    assert 'Debian 12 with `database_series: "10.11"`' in errors and "magento_allow_unlisted_database: true" in errors
    assert "no credentials for repo.magento.com" in errors and "build:COMPOSER_AUTH" in errors
    assert "supports OpenSearch 2, but test has 3" in messages(project.warnings)


def test_the_deploy_refuses_what_the_check_refuses(tmp_path):
    lines = []
    with pytest.raises(InputError), Source(shop(tmp_path, "2.4.7-p7")).opened(target(), lines.append, active_php=str):
        pass
    assert [line.removeprefix("   - ") for line in lines if line.startswith("   - ")] == [
        finding.text for finding in check_for(target(), tmp_path, active_php=str).errors
    ]


def test_a_php_7_shop_fails_for_any_environment(tmp_path):
    assert "upgrade Magento" in messages(checked(shop(tmp_path, "2.3.7"), **AUTH).errors)


@pytest.mark.parametrize("version", ["8.9", "9.4", "10.0"])
def test_a_php_that_is_too_new_is_not_blamed_on_magento(tmp_path, version):
    init_project(shop(tmp_path))
    file = tmp_path / ".magento.app.yaml"
    file.write_text(file.read_text().replace("php:8.4", f"php:{version}"))
    errors = messages(checked(tmp_path, **AUTH).errors)
    assert "change `type` in .magento.app.yaml: Trivet runs PHP" in errors and "upgrade Magento" not in errors


@pytest.mark.parametrize("value", ["user:password", "auth.json", "[]", '"text"', '{"http-basic": {', "{'a': 1}"])
def test_malformed_credentials_are_named_and_not_shown(tmp_path, value):
    (error,) = checked(shop(tmp_path), trivet_variables={"build:COMPOSER_AUTH": value}).errors
    assert "COMPOSER_AUTH is not a JSON object" in error.text and "password" not in error.text


@pytest.mark.parametrize(
    ("vendor", "variables", "active", "accepted", "warning"),
    [
        (None, {}, None, False, ""),
        (None, {}, "8.4", True, "the deploy will stop after the build unless a module adds it"),
        (None, ALLOW, None, True, "the build adds it to Magento's list"),
        (None, {"database_series": "11.4"}, None, True, ""),
        (r"^11\.4\.", {}, "8.4", False, ""),
        (r"^11\.4\.", ALLOW, None, True, "the build adds it to Magento's list"),
        (r"^11\.[48]\.", {}, None, True, "although it will start with it"),
    ],
)
def test_mariadb_is_compared_before_the_build(tmp_path, vendor, variables, active, accepted, warning):
    shop(tmp_path, "2.4.8-p4")
    project = checked(commit_vendor(tmp_path, vendor) if vendor else tmp_path, active, **AUTH, **variables)
    assert project.ok is accepted
    assert warning in messages(project.warnings) and bool(project.warnings) is bool(warning)


def test_the_build_extends_the_list_only_when_the_inventory_says_so():
    assert build_settings(target()).unlisted_database == ""
    assert build_settings(target(**ALLOW)).unlisted_database == "11.8"
    with pytest.raises(InputError, match="true or false"):
        build_settings(target(magento_allow_unlisted_database="maybe"))


@pytest.mark.parametrize(
    ("require", "error"),
    [
        ({"ext-imap": "*"}, "Debian has no extension `imap` for PHP 8.4; add `php_source: sury`"),
        ({"ext-oci8": "*"}, "a/b requires the extension `oci8`"),
    ],
)
def test_an_extension_that_cannot_be_installed_is_refused(tmp_path, require, error):
    assert error in messages(checked(shop(tmp_path, packages=[{"name": "a/b", "require": require}]), **AUTH).errors)


def test_a_php_that_the_lock_file_excludes_is_refused(tmp_path):
    init_project(shop(tmp_path))
    shop(tmp_path, php="~8.3.0")
    assert "Composer will not install on PHP 8.4" in messages(checked(tmp_path, **AUTH).errors)


def test_refuses_errors_found_only_while_composing(tmp_path):
    variables = {**AUTH["trivet_variables"], "env:MAGENTO_DC__OVERRIDE": "no json"}
    project = checked(shop(tmp_path), cache_enabled=True, trivet_variables=variables)
    assert "MAGENTO_DC__OVERRIDE" in messages(project.errors)


@pytest.mark.parametrize("enabled", [True, False])
def test_the_recipe_uses_rabbitmq_where_there_is_one(tmp_path, enabled):
    init_project(shop(tmp_path))
    project = checked(tmp_path, rabbitmq_enabled=enabled, **AUTH)
    assert project.ok
    assert ("rabbitmq" in {item.name for item in project.applications[0].relationships}) is enabled


def test_a_built_release_is_redeployed_as_it_was_built(tmp_path):
    folder = shop(tmp_path / "shop", packages=[{"name": "a/b", "require": {"ext-gmp": "*"}}])
    project, built = checked(folder, **AUTH), replace(release("magento"), directory=tmp_path)
    save_project_files(tree_of_directory(folder), project, built)
    again = check_for(target(), tmp_path / PROJECT_DIRECTORY, built=["magento"], active_php=str)
    assert (again.errors, again.warnings, again.applications) == ((), (), project.applications)


@pytest.mark.parametrize(("branch", "host"), [("production", "de.example"), ("staging", "de.example.shop.example")])
def test_a_host_selects_its_store(tmp_path, branch, host):
    write(shop(tmp_path), {".trivet.yaml": "applications: {magento: {stores: {DE.example: 'website:de'}}}"})
    nodes = target(trivet_branch=branch, **AUTH)
    project = check_for(nodes, tmp_path, active_php=str)
    nginx = compose(nodes, project, project.applications[0], release("magento"), tmp_path, {}).instance.nginx
    assert f'if ($host = "{host}") {{ set $trivet_run_code "de"; set $trivet_run_type "website"; }}' in nginx
