# SPDX-License-Identifier: GPL-3.0-or-later
"""What the roles write for package sources and a MariaDB series, and what a real apt selects with it."""

from __future__ import annotations

import base64
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from ansible.errors import AnsibleError

from tests import package_repository
from tests.templates.conftest import Environment
from trivet.containers.machine import debian_mirror


@pytest.fixture(scope="module")
def settings() -> Iterator[dict[str, Any]]:
    with package_repository.serve() as variables:
        yield variables


def sources(environment: Environment, **variables: Any) -> Any:
    return environment.value("base", environment.nodes[0], "__base_sources", **variables)


def test_without_the_settings_their_files_are_removed(on_trixie: Environment, settings: dict[str, Any]) -> None:
    configured, plain = sources(on_trixie, **settings), sources(on_trixie)
    assert plain["files"] == configured["absent"] == []
    assert sorted(plain["absent"]) == sorted(file["dest"] for file in configured["files"])


def test_an_upgrade_gets_the_suite_of_the_next_release(production: Environment, settings: dict[str, Any]) -> None:
    for argument, suite in (("", "bookworm"), (", release='trixie'", "trixie")):
        expression = f"lookup('trivet.commerce.package_sources'{argument}).sources | map(attribute='suite') | list"
        assert production.value("base", production.nodes[0], expression, **settings) == [suite, suite]


def test_a_wrong_fingerprint_fails_a_plain_playbook(on_trixie: Environment, settings: dict[str, Any]) -> None:
    with pytest.raises(AnsibleError, match="nothing was changed"):
        sources(on_trixie, php_source={**settings["php_source"], "fingerprint": "AB" * 20})


def test_apt_selects_only_the_intended_packages_from_each_source(
    on_trixie: Environment, settings: dict[str, Any], tmp_path: Path
) -> None:
    for file in sources(on_trixie, **settings)["files"]:
        path = tmp_path / file["dest"].lstrip("/")
        path.parent.mkdir(parents=True, exist_ok=True)
        text = file.get("content", "").replace("Signed-By: ", f"Signed-By: {tmp_path}")
        path.write_bytes(text.encode() or base64.b64decode(file["content_base64"]))
    keyring = "/usr/share/keyrings/debian-archive-keyring.gpg"
    (tmp_path / "etc/apt/sources.list").write_text(f"deb [signed-by={keyring}] {debian_mirror()[0]} trixie main\n")
    (tmp_path / "var/lib/apt/lists/partial").mkdir(parents=True)
    (tmp_path / "var/cache/apt").mkdir(parents=True)
    (tmp_path / "status").touch()
    configuration = tmp_path / "apt.conf"
    configuration.write_text(
        f'Dir "{tmp_path}"; Dir::State::status "{tmp_path}/status"; APT::Sandbox::User "root"; '
        'Acquire::Languages "none";\n'
    )

    def apt(*arguments: str) -> str:
        environment = {**os.environ, "APT_CONFIG": str(configuration), "LC_ALL": "C"}
        return subprocess.run(arguments, env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout

    def candidate(package: str) -> str:
        return str(re.findall(r"Candidate: (\S+)", apt("apt-cache", "policy", package))[0])

    apt("apt-get", "--error-on=any", "update")
    assert candidate("mariadb-server").startswith("1:10.11.")
    assert candidate("php8.2-fpm").startswith("8.2.") and candidate("libicu72").startswith("72.")
    assert candidate("php-common").endswith("+test1")
    assert not candidate(package_repository.DECOY).startswith("9:")
    # Without its source, a series is not replaced by Debian's.
    (tmp_path / "etc/apt/sources.list.d/trivet-database.sources").unlink()
    assert candidate("mariadb-server") == "(none)"


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({}, ""),
        ({"php_source": {"versions": ["8.2", "8.3"]}}, "has no php8.3-fpm 8.3 for Debian trixie"),
        ({"database_series": "11.4"}, "has no mariadb-server 11.4 for Debian trixie"),
        ({"php_source": {"component": "contrib"}}, "php_source: "),
    ],
)
def test_the_check_refuses_a_source_that_lacks_a_version(
    on_trixie: Environment, settings: dict[str, Any], change: dict[str, Any], message: str
) -> None:
    variables = {**settings, **change, "php_source": {**settings["php_source"], **change.get("php_source", {})}}
    errors = ""
    for source in sources(on_trixie, **variables)["sources"]:
        template = "lookup('ansible.builtin.template', 'check_source.sh.j2')"
        script = on_trixie.value("base", on_trixie.nodes[0], template, __base_source=source)
        result = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=False)
        assert bool(result.returncode) == bool(result.stderr), result.stderr
        errors += result.stderr
    assert message in errors and bool(errors) == bool(message)


@pytest.mark.parametrize(
    ("series", "collations", "prefix", "packages"),
    [
        ("10.11", False, "mysql", []),
        ("11.4", True, "mariadb", []),
        ("12.3", True, "mariadb", ["mariadb-server-galera"]),
    ],
)
def test_the_series_decides_the_database_configuration(
    on_trixie: Environment, series: str, collations: bool, prefix: str, packages: list[str]
) -> None:
    def value(name: str) -> Any:
        return on_trixie.value("database", on_trixie.nodes[0], name, database_series=series)

    assert ("character_set_collations" in value("__database_live")) == collations
    assert value("__database_tables_version") == f"/var/lib/mysql/{prefix}_upgrade_info"
    assert value("__database_packages_of_series") == packages
