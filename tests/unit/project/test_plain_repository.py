# SPDX-License-Identifier: GPL-3.0-or-later
"""A Magento repository without cloud files gets the built-in recipe."""

import json
import subprocess

import pytest
from typer.testing import CliRunner

from tests.unit.project.shops import SCOPES, commit_vendor, shop
from tests.unit.project.test_check import write
from trivet.api import init_project
from trivet.cli.project import app
from trivet.errors import InputError
from trivet.model.package_sources import PHP_VERSIONS
from trivet.operations.projects import inventory_settings
from trivet.release.project import check
from trivet.release.project.shop.constraints import allows
from trivet.release.project.target import Target

LOCK, CONFIG, ENV = "composer.lock", "app/etc/config.php", "app/etc/env.php"
THEME = "app/design/frontend/Acme/shop/web/tailwind"
HYVA = {f"{THEME}/package.json": '{"engines": {"node": ">=20"}}'}


def warned(project):
    return [finding.file for finding in project.warnings]


def trivet_yaml(text):
    return {".trivet.yaml": f"applications:\n  magento:\n    {text}\n"}


@pytest.mark.parametrize(
    ("arguments", "php", "debian", "warnings"),
    [
        ({"version": "2.4.8-p3", "files": {**HYVA, CONFIG: SCOPES}}, "8.4", "trixie", []),
        ({"version": "2.4.4", "lock": False, "files": {CONFIG: SCOPES}}, "8.1", None, [LOCK]),
        ({"version": "2.4.9"}, "8.4", "trixie", [LOCK]),
        ({"version": "2.4.9", "lock": False}, "8.5", None, [LOCK]),
        ({"version": "2.4.8"}, "8.4", "trixie", [LOCK]),
        ({"version": "2.4.8-beta1", "php": "~8.1.0||~8.2.0||~8.3.0"}, "8.2", "bookworm", [LOCK, LOCK]),
        ({"version": "2.4.7-p8"}, "8.2", "bookworm", []),
        ({"version": "2.4.5-p15", "files": {**HYVA, CONFIG: None}}, "8.1", None, [CONFIG]),
        ({"version": "2.4.7", "lock": False, "files": {CONFIG: None}}, "8.2", "bookworm", [CONFIG, LOCK]),
        ({"version": ">=2.4.7 <2.4.8", "lock": False}, "8.2", "bookworm", [LOCK]),
        ({"version": "1.0.1", "vendor": "mage-os", "lock": False}, "8.2", "bookworm", [LOCK]),
        ({"version": "1.0.6", "vendor": "mage-os", "lock": False}, "8.3", None, [LOCK]),
        ({"version": "2.2.0", "vendor": "mage-os"}, "8.4", "trixie", []),
        ({"version": "2.5.0", "php": "^8.2"}, "8.4", "trixie", []),
    ],
)
def test_a_shop_passes_and_names_its_php(tmp_path, arguments, php, debian, warnings):
    project = check(shop(tmp_path, **arguments))
    assert (project.errors, warned(project)) == ((), warnings)
    needs = project.requirements["magento"]
    assert (needs.php, needs.debian) == (php, debian)
    assert "php_source: sury" in needs.lines[0]


@pytest.mark.parametrize("lock", [True, False])
def test_php_7_shop_gets_an_upgrade_hint(tmp_path, lock):
    project = check(shop(tmp_path, "2.3.7", lock=lock))
    assert any("upgrade Magento" in finding.message for finding in project.warnings)
    with pytest.raises(InputError, match=r"needs PHP 7\.4"):
        inventory_settings(tmp_path)


@pytest.mark.parametrize(
    "manifest",
    [
        {"type": "magento2-module", "require": {"magento/product-community-edition": "2.4.7"}},
        {"require": {"magento/framework": "*"}, "require-dev": {"magento/product-community-edition": "2.4.7"}},
        {"require": []},
    ],
)
def test_a_module_is_not_a_shop(tmp_path, manifest):
    (error,) = check(write(tmp_path, {"composer.json": json.dumps(manifest)})).errors
    assert "does not require a Magento or Mage-OS edition" in error.message


@pytest.mark.parametrize("content", ["<<<<<<< HEAD\n{}", "[]", "[" * 100_000, '{"a": ' + "1" * 5000 + "}"])
def test_a_damaged_lock_file_is_one_error(tmp_path, content):
    assert [error.file for error in check(shop(tmp_path, files={LOCK: content})).errors] == [LOCK]


@pytest.mark.parametrize(
    ("available", "active", "chosen"),
    [
        (PHP_VERSIONS, None, "8.3"),
        (PHP_VERSIONS, "8.2", "8.2"),
        (PHP_VERSIONS, "8.1", "8.3"),
        (PHP_VERSIONS, "8.4", "8.3"),
        (("8.1", "8.4"), None, "8.1"),
        (("8.4",), None, "8.3"),
    ],
)
def test_keeps_the_active_php_while_it_is_compatible(tmp_path, available, active, chosen):
    project = check(shop(tmp_path, "2.4.7-p7"), target=Target(available, active_php=lambda: active))
    assert project.applications[0].version == chosen


@pytest.mark.parametrize(
    ("constraint", "allowed"),
    [
        ("~8.1.0||~8.2.0", "8.1 8.2"),
        ("^7.1 | ^8.0", "8.1 8.2 8.3 8.4 8.5"),
        ("~8.3", "8.3 8.4 8.5"),
        (">= 8.2, <8.4", "8.2 8.3"),
        (">=8.1 <8.3.0", "8.1 8.2"),
        ("8.2.*", "8.2"),
        ("8.1 - 8.3", "8.1 8.2 8.3"),
        (">=8.2.17", "8.2 8.3 8.4 8.5"),
        ("<=8.3", "8.1 8.2"),
        ("^7.4", ""),
        ("*", "8.1 8.2 8.3 8.4 8.5"),
        (">=8.4.0-dev", "8.4 8.5"),
    ],
)
def test_constraints_are_read_as_composer_does(constraint, allowed):
    assert [php for php in PHP_VERSIONS if allows(constraint, php)] == allowed.split()


def test_the_lock_file_adds_extensions(tmp_path):
    packages = [
        {"name": "a/b", "require": {"ext-gmp": "*", "ext-imagick": "*", "ext-mcrypt": "*", "ext-json": "*"}},
        {"name": "a/compat", "provide": {"ext-mcrypt": "5.6"}},
    ]
    assert check(shop(tmp_path, packages=packages)).applications[0].extensions == ("gmp", "imagick")


def test_files_that_git_ignores_do_not_count(tmp_path):
    auth = json.dumps({"http-basic": {"repo.magento.com": {}}})
    commit_vendor(shop(tmp_path, files={ENV: "<?php", "auth.json": auth}), "x")
    project = check(tmp_path)
    assert warned(project) == [ENV] and project.packages["magento"].vendored
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    write(tmp_path, {".gitignore": f"/vendor\n/auth.json\n/{ENV}\n/{CONFIG}\n"})
    project = check(tmp_path)
    assert warned(project) == [CONFIG]
    assert project.requirements["magento"].credentials == ("repo.magento.com",)


def test_reads_all_files_in_an_ignored_directory(tmp_path):
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    write(tmp_path, {".gitignore": "/downloads\n"})
    project = check(shop(tmp_path / "downloads" / "shop"))
    assert (project.errors, project.warnings) == ((), ())


@pytest.mark.parametrize(
    ("files", "nodejs"),
    [
        ({".nvmrc": "22"}, ""),
        ({f"{THEME}/package.json": "{}"}, "*"),
        (HYVA, ">=20"),
        ({**HYVA, ".nvmrc": "# comment\r\n22\r\n"}, "22"),
        ({**HYVA, ".nvmrc": "22", **trivet_yaml("nodejs: 24")}, "24"),
    ],
)
def test_nodejs_follows_the_project(tmp_path, files, nodejs):
    assert check(shop(tmp_path, files=files)).applications[0].nodejs == nodejs


@pytest.mark.parametrize(
    ("text", "key"),
    [
        ("static: build", "static"),
        ("stores: {'https://de.example': de}", "stores.https://de.example"),
        ("stores: {de.example: 'de; return 200'}", "stores.de.example"),
        ("stores: {de.example: 'group:de'}", "stores.de.example"),
        ("env: {crypt: {key: abc}}", "env.crypt"),
        ("env: {db: {a: !php/const \\PDO::X}}", "env.db"),
        ("nodejs: banana", "nodejs"),
    ],
)
def test_a_wrong_setting_is_refused(tmp_path, text, key):
    assert [error.key for error in check(shop(tmp_path, files=trivet_yaml(text))).errors] == [
        f"applications.magento.{key}"
    ]


def test_init_changes_nothing_in_the_check_and_overwrites_nothing(tmp_path):
    settings = trivet_yaml("stores: {de.example: german, 'b2b.{default}': 'website:b2b'}")
    before = check(shop(tmp_path, files=settings), domains=["shop.example"])
    assert {"http://de.example/", "https://b2b.shop.example/"} <= {route.url for route in before.routes}
    assert init_project(tmp_path) == [".magento.app.yaml", ".magento/services.yaml", ".magento/routes.yaml"]
    after = check(tmp_path, domains=["shop.example"])
    assert after.to_dict() == before.to_dict() and not after.generated
    assert (tmp_path / ".trivet.yaml").read_text() == settings[".trivet.yaml"]
    with pytest.raises(InputError, match="already exists"):
        init_project(tmp_path)


def test_init_print_shows_the_files_that_init_writes(tmp_path):
    before = check(shop(tmp_path)).to_dict()
    shown = json.loads(CliRunner().invoke(app, ["init", str(tmp_path), "--print", "--json"]).stdout)["files"]
    assert not (tmp_path / ".magento.app.yaml").exists()
    assert CliRunner().invoke(app, ["init", str(tmp_path)]).exit_code == 0
    assert {name: (tmp_path / name).read_text() for name in shown} == shown and len(shown) == 4
    assert check(tmp_path).to_dict() == before


@pytest.mark.parametrize(
    ("version", "release", "expected"),
    [
        ("2.4.8-p5", None, {"base_debian_release": "trixie"}),
        ("2.4.7-p7", None, {"base_debian_release": "bookworm"}),
        ("2.4.7-p10", "trixie", {"base_debian_release": "trixie", "php_source": "sury"}),
        ("2.4.7-p7", "trixie", {"base_debian_release": "trixie", "php_source": "sury", "search_version": "2.19.4"}),
        (
            "2.4.8-p4",
            None,
            {
                "base_debian_release": "bookworm",
                "php_source": "sury",
                "database_series": "11.4",
                "database_source": "mariadb",
            },
        ),
        ("2.4.9", None, {"base_debian_release": "trixie", "php_source": "sury"}),
        (
            "2.4.5-p17",
            "bookworm",
            {"base_debian_release": "bookworm", "php_source": "sury"},
        ),
    ],
)
def test_a_new_inventory_fits_the_shop(tmp_path, version, release, expected):
    assert inventory_settings(shop(tmp_path, version), release=release) == expected
