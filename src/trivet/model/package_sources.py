# SPDX-License-Identifier: GPL-3.0-or-later
"""Apt repositories that supply a PHP version or a MariaDB series that Debian lacks."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from trivet.node.contracts import debian
from trivet.node.contracts.host import DEBIAN_RELEASE

PHP_SOURCE = "php_source"
PHP_VERSIONS = ("8.1", "8.2", "8.3", "8.4", "8.5")
"""The versions that a release can run on."""


@dataclass(frozen=True)
class PackageSource:
    """An apt repository.

    Attributes:
        address: URL of the repository.
        key: File on this machine with its public key.
        suite: The Debian release that its packages are built for.
        component: Component of the repository.
        versions: The PHP versions that it supplies.
    """

    address: str
    key: Path
    suite: str = debian.DEFAULT.name
    component: str = "main"
    versions: tuple[str, ...] = PHP_VERSIONS

    @property
    def line(self) -> str:
        """Its line in ``sources.list``."""
        return f"deb [signed-by={self.key.resolve()}] {self.address} {self.suite} {self.component}"


def php_source(variables: Mapping[str, Any], inventory: Path) -> PackageSource | None:
    """Read ``php_source`` from an inventory's variables. Return None if it is not set."""
    given = variables.get(PHP_SOURCE)
    if not given:
        return None
    return PackageSource(
        address=given["address"],
        key=inventory / given["key_file"],
        suite=variables.get(DEBIAN_RELEASE.name, debian.DEFAULT.name),
        versions=tuple(map(str, given.get("versions", PHP_VERSIONS))),
    )


def php_versions(release: debian.Release, source: PackageSource | None) -> tuple[str, ...]:
    """The PHP versions that a machine can install, oldest first."""
    return tuple(sorted({release.php, *(source.versions if source else ())}))
