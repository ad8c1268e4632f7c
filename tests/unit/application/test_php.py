# SPDX-License-Identifier: GPL-3.0-or-later
"""An instance's PHP: the extension table, configuration files and installed packages."""

from __future__ import annotations

import os
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.application.test_instance import GIVEN
from tests.unit.power_failure import assert_synced
from trivet.node.common.errors import AgentError
from trivet.node.services.application import instance, php, php_packages
from trivet.node.services.application.instance import Instance
from trivet.node.services.application.php import InventoryPhp
from trivet.node.specs import php as table
from trivet.node.specs.application import INSTANCES
from trivet.node.specs.php import Availability

INVENTORY = InventoryPhp("8.4", ("apcu", "soap"))


def with_php(version: str, *extensions: str, disabled: tuple[str, ...] = ()) -> Instance:
    loaded = table.loaded_extensions(version, extensions, disabled)
    return replace(GIVEN, php=version, extensions=loaded, disabled_extensions=disabled)


@pytest.mark.parametrize(
    ("name", "version", "from_source", "expected"),
    [
        ("ext-JSON", "8.4", False, Availability.BUILT_IN),
        ("pdo", "8.4", False, Availability.BUILT_IN),
        ("ext-zend-opcache", "8.4", False, Availability.PACKAGED),
        ("opcache", "8.5", True, Availability.BUILT_IN),
        ("pdo-pgsql", "8.2", False, Availability.PACKAGED),
        ("imap", "8.2", False, Availability.PACKAGED),
        ("imap", "8.4", False, Availability.UNAVAILABLE),
        ("imap", "8.4", True, Availability.PACKAGED),
        ("gmp", "8.3", False, Availability.UNAVAILABLE),
        ("Blackfire", "8.4", False, Availability.BY_KEY),
        ("ioncube", "8.4", True, Availability.UNSERVED),
        ("dev", "8.4", True, Availability.UNAVAILABLE),
    ],
)
def test_availability(name: str, version: str, from_source: bool, expected: Availability) -> None:
    assert table.availability(name, version, from_source=from_source) is expected


def test_only_names_in_the_table_become_packages() -> None:
    base = table.packages_of("8.4", table.loaded_extensions("8.4", ()))
    packages = table.packages_of("8.4", table.loaded_extensions("8.4", ("memcached", "dev", "gmp nginx-", "newrelic")))
    assert set(packages) - set(base) == {"php8.4-memcached", "php8.4-msgpack"}
    assert "php8.5-opcache" not in table.packages_of("8.5", table.loaded_extensions("8.5", ("opcache",)))


def test_disabled_extension_is_loaded_only_if_required() -> None:
    disabled = ("xsl", "mysql", "igbinary", "sodium")
    loaded = table.loaded_extensions("8.4", ("xsl",), disabled)
    assert {"dom", "igbinary"} <= set(loaded) and not {"xsl", "mysqli", "pdo_mysql"} & set(loaded)
    assert table.not_disabled("8.4", (), disabled) == {
        "igbinary": "it is required by redis",
        "sodium": "it is compiled into PHP 8.4",
    }


@pytest.fixture
def root(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A node's directories, with PHP 8.2 and every extension installed alongside the inventory's 8.4."""
    monkeypatch.setattr(instance, "INSTANCES", replace(INSTANCES, default=tmp_path / "instances"))
    monkeypatch.setattr(php, "INSTANCES", instance.INSTANCES)
    monkeypatch.setattr(php, "ETC", tmp_path / "php")
    for module in (instance, php_packages):
        monkeypatch.setattr(module, "UNITS", tmp_path)
    monkeypatch.setattr(instance, "run_command", lambda *_arguments: None)
    monkeypatch.setattr(php_packages, "LOCK", tmp_path / "lock")
    monkeypatch.setattr(php_packages, "PROGRAMS", tmp_path)
    files = {f"8.2/mods-available/{name}.ini": "" for name in table.PACKAGE_OF}
    files["8.2/mods-available/redis.ini"] = "; priority=25\n"
    for interface in ("cli", "fpm"):
        files |= {f"8.2/{interface}/conf.d/{name}.ini": "" for name in ("20-xdebug", "20-excimer", "newrelic")}
        files[f"8.4/{interface}/conf.d/99-trivet.ini"] = interface
    for name, text in {**files, "../php8.4": ""}.items():
        (php.ETC / name).parent.mkdir(parents=True, exist_ok=True)
        (php.ETC / name).write_text(text)
    return tmp_path


def test_an_instance_has_its_own_php(root: Path) -> None:
    own = replace(with_php("8.2", "gmp", disabled=("soap", "newrelic")), environment={"PATH": "/app/bin"})
    with assert_synced(root):
        instance.write(own, os.getgid())
    php.link_settings(own, INVENTORY)
    assert instance.load(own.name) == own
    assert (own.directory / "bin/php").readlink() == Path("/usr/bin/php8.2")
    assert f'PATH="{own.directory}/bin:/app/bin"' in (own.directory / "environment").read_text()
    assert "ExecStart=\nExecStart=/usr/sbin/php-fpm8.2 " in (root / f"{own.unit}.d/mounts.conf").read_text()
    for interface in ("cli", "fpm"):
        names = {path.stem for path in (own.directory / f"{interface}.d").iterdir()}
        assert {"20-gmp", "20-apcu", "25-redis", "20-excimer"} <= names
        assert not {"20-soap", "20-xdebug", "newrelic"} & names
        assert (own.directory / f"{interface}.d/99-trivet.ini").read_text() == interface
    assert {"php8.2-cli", "php8.2-gmp", "php8.2-apcu"} <= set(php.packages_in_use())
    php.link_settings(own, InventoryPhp("8.4"))
    assert "php8.2-apcu" not in php.packages_in_use()


def test_instance_from_an_earlier_version_uses_the_nodes_php(root: Path) -> None:
    stored = {key: value for key, value in GIVEN.to_dict().items() if key != "php" and "extensions" not in key}
    earlier = Instance.from_dict(stored)
    instance.write(earlier, os.getgid())
    php.link_settings(earlier, INVENTORY)
    assert earlier.php_program == Path("/usr/bin/php")
    assert "ExecStart" not in (root / f"{earlier.unit}.d/mounts.conf").read_text()
    assert instance.php_cli_settings(earlier) == [f"Environment=PHP_INI_SCAN_DIR=:{earlier.directory}/php"]
    assert php_packages.required([earlier], INVENTORY) == [] and php.packages_in_use() == ()


def test_a_malformed_version_is_refused() -> None:
    with pytest.raises(AgentError, match="not a valid PHP version"):
        replace(GIVEN, php="8.2 nginx").check()


class Apt:
    """Fake package tools of a node that has build 1 of every PHP 8.4 package."""

    def __init__(self) -> None:
        self.installed = {"php8.4-common", *php_packages.required([with_php("8.4")], INVENTORY)}
        self.offered = ["2", "1"]
        self.commands: list[str] = []

    def __call__(self, words: list[str], _seconds: float) -> subprocess.CompletedProcess[str]:
        output = ""
        if words[0] == "dpkg-query":
            output = "".join(f"installed {name} 1\n" for name in self.installed) + "config-files php8.4-gmp 1\n"
        elif words[0] == "apt-cache":
            output = "".join(f"{words[-1]} | {version} | source\n" for version in self.offered)
        elif "--simulate" in words:
            output = "Inst php8.4-common [1] (2 Debian)\n" if "php8.4-gmp" in words else "Inst php-common [1] (2)\n"
        else:
            self.commands.append(" ".join(word for word in words if not word.startswith("-o")))
            if "install" in words:
                self.installed.update(word.partition("=")[0] for word in words[words.index("--") + 1 :])
        return subprocess.CompletedProcess(words, 0, output)


@pytest.fixture
def apt(root: Path, monkeypatch: pytest.MonkeyPatch) -> Apt:
    monkeypatch.setattr(php_packages, "run_command", tools := Apt())
    return tools


def test_nothing_runs_when_nothing_is_missing(apt: Apt) -> None:
    assert php_packages.install([with_php("8.4")], INVENTORY) == []
    assert apt.commands == []


def test_an_extension_matches_the_installed_php_and_is_not_enabled_for_others(apt: Apt) -> None:
    assert php_packages.install([with_php("8.4", "gmp")], INVENTORY) == ["php8.4-gmp"]
    assert apt.commands[-2].endswith("install -- php8.4-gmp=1")
    assert apt.commands[-1] == "phpdismod -v 8.4 gmp"


def test_an_installed_php_is_not_upgraded(apt: Apt) -> None:
    apt.offered = ["2"]
    with pytest.raises(AgentError, match=r"would upgrade php8\.4-common.*trivet node patch"):
        php_packages.install([with_php("8.4", "gmp")], INVENTORY)
    assert "php8.4-gmp" not in apt.installed


def test_another_version_changes_neither_the_default_php_nor_the_pool(apt: Apt, root: Path) -> None:
    installed = php_packages.install(
        [replace(GIVEN, beside=(with_php("8.5"),))], InventoryPhp("8.4", ("opcache", "psr"))
    )
    assert {"php8.5-fpm", "php8.5-psr"} <= set(installed) and "php8.5-opcache" not in installed
    assert apt.commands[:2] == [
        f"update-alternatives --quiet --set php {root}/php8.4",
        "systemctl mask --quiet php8.5-fpm.service",
    ]


def test_a_vendor_is_enabled_once_for_another_version(apt: Apt) -> None:
    inventory = InventoryPhp("8.4", vendors={"newrelic": "add-newrelic", "blackfire": "add-blackfire"})
    (warning,) = php_packages.add_monitoring([with_php("8.2"), with_php("8.4")], inventory, profiler=False)
    assert [command.split()[-1] for command in apt.commands] == ["add-blackfire"]
    assert warning.startswith("PHP 8.2 runs without blackfire")
