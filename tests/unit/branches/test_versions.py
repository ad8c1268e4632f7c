# SPDX-License-Identifier: GPL-3.0-or-later
"""The Debian release, PHP and MariaDB of a branch environment."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from tests.unit.build.applications import application
from trivet.branches import versions
from trivet.branches.deploy import as_environment
from trivet.branches.state import BranchEnvironment, Registry
from trivet.errors import InputError
from trivet.node.specs.database import SERIES
from trivet.release.build import BuildSettings

SURY = {"php_source": "sury"}


def new_branch(folder: Path, php: str, inherited: dict[str, Any]) -> BranchEnvironment:
    branch = Registry(folder).new("shop", "main", "shops.example", None)
    branch.inherited = inherited
    versions.select_versions(branch, application(folder, text=f"name: a\ntype: php:{php}\n"))
    return branch


@pytest.mark.parametrize(
    ("php", "inherited", "debian", "series", "database_debian"),
    [
        ("8.2", {}, "bookworm", "10.11", "bookworm"),
        ("8.2", SURY, "trixie", "11.8", "trixie"),
        ("8.4", {**SURY, "base_debian_release": "bookworm"}, "bookworm", "10.11", "bookworm"),
        ("8.4", {"database_series": "10.11"}, "trixie", "10.11", "bookworm"),
        ("8.2", {"database_series": "11.4", "database_source": "mariadb"}, "bookworm", "11.4", "trixie"),
    ],
)
def test_a_new_branch_follows_the_first_environment(
    tmp_path: Path, php: str, inherited: dict[str, Any], debian: str, series: str, database_debian: str
) -> None:
    branch = new_branch(tmp_path, php, inherited)
    environment = as_environment(branch)
    assert (environment.variables["base_debian_release"], environment.terms[SERIES]) == (debian, series)
    release, sources = versions.database_origin(branch)
    assert release.name == database_debian
    assert [source.series for source in sources] == ([series] if "database_source" in inherited else [])


def test_an_existing_branch_needs_a_source_to_change_php(tmp_path: Path) -> None:
    branch, newer = new_branch(tmp_path, "8.2", {}), application(tmp_path, text="name: a\ntype: php:8.4\n")
    with pytest.raises(InputError, match=r"has Debian 12 with PHP 8\.2") as error:
        versions.check_php(branch, newer)
    assert "php_source: sury" in str(error.value.next_command)
    branch.inherited = {**SURY, "database_series": "11.8", "magento_allow_unlisted_database": True}
    versions.check_php(branch, newer)
    settings = versions.for_branch(BuildSettings(), branch)
    assert settings.php_source is not None
    assert (settings.php_source.suite, settings.unlisted_database) == ("bookworm", "10.11")
