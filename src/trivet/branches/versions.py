# SPDX-License-Identifier: GPL-3.0-or-later
"""Select the Debian release and MariaDB series of a branch environment, and check its PHP version."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

from trivet.branches.state import BranchEnvironment
from trivet.errors import InputError
from trivet.model import Environment
from trivet.model.package_sources import (
    PHP_SOURCE,
    PRESETS,
    SETTINGS,
    PackageSource,
    database_source,
    key_files,
    php_source,
    php_versions,
    with_key_files,
)
from trivet.node.specs import debian
from trivet.node.specs.database import SERIES
from trivet.node.specs.host import DEBIAN_RELEASE
from trivet.release.build import BuildSettings
from trivet.release.project.application import Application
from trivet.release.project.shop.versions import ALLOW_UNLISTED
from trivet.release.runtime.magento import allows_unlisted

INHERITED = (*SETTINGS, SERIES.name, DEBIAN_RELEASE.name, ALLOW_UNLISTED)
"""The inventory variables that branches inherit from their project's first environment."""
ADD_SOURCE = (
    f"add `{PHP_SOURCE}: {PRESETS[PHP_SOURCE].name}` to the inventory of the project's first environment, and converge"
)


def inherited_from(environment: Environment) -> dict[str, Any]:
    """Return the value for :attr:`BranchEnvironment.inherited`, independent of the inventory's location."""
    variables = {name: environment.variables[name] for name in INHERITED if name in environment.variables}
    return with_key_files(variables, key_files(variables, environment.inventory))


def inventory_variables(branch: BranchEnvironment) -> dict[str, Any]:
    """Return the inherited variables, with the branch's actual Debian release and MariaDB series."""
    return {**branch.inherited, DEBIAN_RELEASE.name: branch.debian, SERIES.name: branch.mariadb}


def php_source_of(branch: BranchEnvironment) -> PackageSource | None:
    return php_source(inventory_variables(branch), Path(branch.id))


def installable_php(branch: BranchEnvironment) -> tuple[str, ...]:
    """Return the PHP versions that can be installed in a branch's existing containers, oldest first."""
    return php_versions(branch.debian_release, php_source_of(branch))


def has_php(branch: BranchEnvironment, application: Application) -> bool:
    return application.runtime != "php" or application.version in installable_php(branch)


def check_php(branch: BranchEnvironment, application: Application) -> None:
    if not has_php(branch, application):
        versions = " or ".join(installable_php(branch))
        raise InputError(
            f"{application.file}: type is php:{application.version}, but {branch.branch} has Debian "
            f"{branch.debian_release.version} with PHP {versions}",
            f"to keep its data, {ADD_SOURCE}; or trivet environment deactivate {branch.branch}, and push again:"
            " it then starts without data",
        )


def select_versions(branch: BranchEnvironment, application: Application) -> None:
    """Set the Debian release and MariaDB series of a branch that is about to get new containers."""
    branch.debian = debian_of(application, branch.inherited).name
    branch.database_series = str(branch.inherited.get(SERIES.name, ""))


def debian_of(application: Application, inherited: Mapping[str, Any]) -> debian.Release:
    """Return the Debian release for a new branch: that of the PHP source, or else the one that ships its PHP version.

    Raises:
        InputError: Neither Debian nor the source provides the application's PHP version.
    """
    if application.runtime != "php":
        return debian.DEFAULT
    source = php_source(inherited, Path())
    if source is not None and application.version in php_versions(debian.RELEASES[source.suite], source):
        return debian.RELEASES[source.suite]
    if (release := debian.release_where(lambda release: release.php == application.version)) is None:
        raise InputError(
            f"{application.file}: type is php:{application.version}, but branch environments support PHP "
            + " or ".join(versions_for_new(inherited)),
            ADD_SOURCE,
        )
    return release


def versions_for_new(inherited: Mapping[str, Any]) -> tuple[str, ...]:
    """Return the PHP versions available to a branch without containers, oldest first."""
    source = php_source(inherited, Path())
    return tuple(sorted({version for release in debian.RELEASES.values() for version in php_versions(release, source)}))


def database_origin(branch: BranchEnvironment) -> tuple[debian.Release, tuple[PackageSource, ...]]:
    """Return the Debian release of a branch's database container, and a package source if Debian lacks the series."""
    if release := debian.release_where(lambda release: release.mariadb == branch.mariadb):
        return release, ()
    source = database_source({**branch.inherited, SERIES.name: branch.mariadb}, Path(branch.id))
    if source is None:
        raise InputError(
            f"{branch.branch} needs MariaDB {branch.mariadb}, which no Debian release provides",
            "set database_source in the inventory of the project's first environment, and converge",
        )
    return debian.RELEASES[source.suite], (source,)


def for_branch(settings: BuildSettings, branch: BranchEnvironment) -> BuildSettings:
    return replace(
        settings,
        php_source=php_source_of(branch),
        unlisted_database=branch.mariadb if allows_unlisted(branch.inherited) else "",
    )
