# SPDX-License-Identifier: GPL-3.0-or-later
"""Builder image selection and build environment variables."""

from __future__ import annotations

import base64
import json
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.build.applications import application
from trivet.changes.deploy.planner import missing_keys
from trivet.errors import BuildError, InputError
from trivet.model import Node
from trivet.release.build import BuildSettings, PackageSource, release_name
from trivet.release.build.recipe import builder_spec, uses_composer
from trivet.release.build.variables import build_environment, render_exports, render_ini


def decoded(text: str) -> object:
    return json.loads(base64.b64decode(text))


def test_packages_follow_the_application(tmp_path: Path) -> None:
    plain = builder_spec(application(tmp_path), BuildSettings())
    assert {"php8.2-cli", "php8.2-intl", "composer", "tini"} <= set(plain.image.packages)
    assert "npm" not in plain.image.packages and plain.warnings == ()
    more = """
        dependencies: {nodejs: {grunt-cli: "*"}}
        runtime: {extensions: [xsl, sodium, json, imagick, newrelic, blackfire, ioncube]}
    """
    needs = builder_spec(application(tmp_path, more), BuildSettings())
    assert {"npm", "php8.2-imagick"} == set(needs.image.packages) - set(plain.image.packages) - {"nodejs"}
    (warning,) = needs.warnings
    assert "runtime.extensions: `ioncube` is not supported" in warning
    assert needs.image.alias != plain.image.alias


def test_warns_about_a_missing_vendor_key(tmp_path: Path) -> None:
    more = """
        runtime: {extensions: [xsl, newrelic, Blackfire]}
    """
    node = Node("one", 1, "192.0.2.11", {"php_fpm_newrelic_license": "0" * 40, "php_fpm_blackfire_server_token": ""})
    (warning,) = missing_keys([node], [application(tmp_path, more)])
    assert "without `Blackfire`" in warning and "php_fpm_blackfire_server_token" in warning


@pytest.mark.parametrize(
    ("runtime", "release", "package"),
    [("php:8.2", "bookworm", "php8.2-cli"), ("php:8.4", "trixie", "php8.4-cli"), ("nodejs:20", "trixie", "nodejs")],
)
def test_selects_the_debian_release_of_the_runtime(tmp_path: Path, runtime: str, release: str, package: str) -> None:
    image = builder_spec(application(tmp_path, text=f"name: a\ntype: {runtime}\n"), BuildSettings()).image
    assert image.release == release and package in image.packages and release in image.name


@pytest.mark.parametrize(("line", "wanted"), [("npm ci", True), ("cd x && npx gulp", True), ("# npm ci", False)])
def test_installs_nodejs_if_the_hook_uses_it(tmp_path: Path, line: str, wanted: bool) -> None:
    needs = builder_spec(application(tmp_path, f"hooks: {{build: '{line}'}}"), BuildSettings())
    assert ("npm" in needs.image.packages) == wanted


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("name: a\ntype: php:8.1\n", "write `type: php:8.2` or `type: php:8.4`, or set `php_source`"),
        ("name: a\ntype: nodejs:22\n", "type: `nodejs:22` is not in any"),
    ],
)
def test_reports_unavailable_requirements(tmp_path: Path, text: str, said: str) -> None:
    with pytest.raises(BuildError) as error:
        builder_spec(application(tmp_path, text=text), BuildSettings())
    assert said in error.value.message and ".magento.app.yaml" in error.value.message


@pytest.mark.parametrize(
    ("version", "extension", "from_source"), [("8.1", "gmp", True), ("8.4", "gmp", False), ("8.4", "imap", True)]
)
def test_a_source_supplies_only_what_debian_lacks(
    tmp_path: Path, version: str, extension: str, from_source: bool
) -> None:
    source = PackageSource("http://packages.example.com/php", tmp_path / "key.gpg")
    app = application(tmp_path, text=f"name: a\ntype: php:{version}\nruntime: {{extensions: [{extension}]}}\n")
    image = builder_spec(app, BuildSettings(php_source=source)).image
    assert image.release == "trixie" and {f"php{version}-cli", f"php{version}-{extension}"} <= set(image.packages)
    assert image.package_sources == ((source,) if from_source else ())


def test_an_extension_without_a_package_is_refused(tmp_path: Path) -> None:
    with pytest.raises(BuildError, match=r"runtime\.extensions: Debian \w+ has no package for `nonsense`"):
        builder_spec(replace(application(tmp_path), extensions=("nonsense",)), BuildSettings())


def test_the_built_in_recipe_gets_python_and_composer(tmp_path: Path) -> None:
    app = application(
        tmp_path, text="name: a\ntype: php:8.4\nbuild: {flavor: none}\nhooks: {build: trivet-magento build}"
    )
    assert uses_composer(app) and "python3" in builder_spec(app, BuildSettings()).image.packages


def test_the_environment_of_a_build(tmp_path: Path) -> None:
    more = """
        variables: {env: {FROM_FILE: "1", BOTH: file}, php: {memory_limit: 2G}}
        mounts: {"/var": "shared:files/var"}
        hooks: {build: make}
    """
    app = application(tmp_path, more)
    settings = BuildSettings(
        project="abc",
        variables={"env:BOTH": "settings", "ADMIN_URL": "admin", "php:date.timezone": 'a"b'},
        secrets={"COMPOSER_AUTH": "{}"},
    )
    environment = build_environment(app, settings, "1234")
    assert environment["MAGENTO_CLOUD_TREE_ID"] == environment["PLATFORM_TREE_ID"] == "1234"
    assert environment["MAGENTO_CLOUD_PROJECT"] == "abc" and environment["MAGENTO_CLOUD_APP_DIR"] == "/app"
    assert decoded(environment["PLATFORM_VARIABLES"]) == {"ADMIN_URL": "admin", "COMPOSER_AUTH": "{}"}
    told = decoded(environment["MAGENTO_CLOUD_APPLICATION"])
    assert told["mounts"] == {"var": {"path": "var", "orig": "shared:files/var"}} and told["hooks"] == {"build": "make"}
    assert environment["BOTH"] == "settings" and environment["FROM_FILE"] == "1"
    assert environment["COMPOSER_AUTH"] == "{}" and environment["ADMIN_URL"] == "admin"
    absent = ("RELATIONSHIPS", "ROUTES", "ENVIRONMENT", "BRANCH")
    assert not [name for name in environment for end in absent if name.endswith(f"_{end}")]
    assert render_ini(app, settings) == 'memory_limit = "2G"\ndate.timezone = "a\\"b"\n'


def test_exports_survive_shell_quoting(tmp_path: Path) -> None:
    script = tmp_path / "environment"
    script.write_text(render_exports({"A": 'it\'s $HOME `x`\n"two"', "BAD-NAME": "x"}))
    said = subprocess.run(["sh", "-c", f'. {script}; printf %s "$A"'], check=True, capture_output=True, text=True)
    assert said.stdout == 'it\'s $HOME `x`\n"two"'


def test_release_name_covers_all_build_inputs(tmp_path: Path) -> None:
    app = application(tmp_path)
    names = [
        release_name("tree", app, BuildSettings()),
        release_name("other", app, BuildSettings()),
        release_name("tree", app, BuildSettings(variables={"A": "1"})),
        release_name("tree", app, BuildSettings(project="other")),
        release_name("tree", app, BuildSettings(secrets={"A": "1"})),
        release_name("tree", application(tmp_path, "hooks: {build: make}"), BuildSettings()),
    ]
    assert len(set(names)) == len(names) and all(name.startswith("shop-") for name in names)
    assert release_name("tree", app, BuildSettings(network=False, rebuild=True)) == names[0]


@pytest.mark.parametrize(
    ("more", "used"),
    [
        ("build: {flavor: composer}", True),
        ("hooks: {build: 'composer install'}", True),
        ("hooks: {build: 'composer --version'}", False),
        ("", False),
    ],
)
def test_detects_composer_use(tmp_path: Path, more: str, used: bool) -> None:
    assert uses_composer(application(tmp_path, more)) == used


def test_project_name_must_be_a_valid_directory_name() -> None:
    with pytest.raises(InputError, match="is not a valid project name"):
        BuildSettings(project="../x")
