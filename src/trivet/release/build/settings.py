# SPDX-License-Identifier: GPL-3.0-or-later
"""Build settings."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from trivet.containers.machine import CACHE_DIRECTORY
from trivet.errors import InputError
from trivet.model.package_sources import PackageSource as PackageSource

MIB = 2**20


@dataclass(frozen=True)
class BuildSettings:
    """Build inputs other than the source tree and the application file.

    Variables are named as on Magento Cloud: ``env:NAME`` is an environment variable and ``php:NAME`` a PHP setting. A
    name without a prefix goes into ``MAGENTO_CLOUD_VARIABLES``. Unlike on Magento Cloud, it is also exported as an
    environment variable, because CI systems pass unprefixed names.

    Attributes:
        project: Project name; sets ``MAGENTO_CLOUD_PROJECT`` and selects the package cache.
        variables: Variables visible to the build.
        secrets: Variables whose values must not appear in the log or in the release.
        network: Allow network access, which Composer and npm need.
        php_source: Package source for PHP versions that Debian does not provide.
        unlisted_database: A MariaDB series to add to Magento's list of supported databases.
        nodejs_mirror: URL of a Node.js download mirror; empty for the official site.
        rebuild: Build even if a release with the same inputs exists.
        cache: Directory of the persistent package caches, accessible only to root.
        memory_mib: Memory limit of the builder.
        hook_seconds: Timeout for a hook or a package installation.
        largest_bytes: Maximum total size of a release's files.
        largest_file_bytes: Maximum size of one file.

    Raises:
        InputError: The project name is not a valid directory name.
    """

    project: str = "trivet"
    variables: Mapping[str, str] = field(default_factory=dict)
    secrets: Mapping[str, str] = field(default_factory=dict)
    network: bool = True
    php_source: PackageSource | None = None
    rebuild: bool = False
    cache: Path = CACHE_DIRECTORY / "builds"
    memory_mib: int = 4096
    hook_seconds: float = 3600.0
    largest_bytes: int = 8192 * MIB
    largest_file_bytes: int = 1024 * MIB - 1
    unlisted_database: str = ""
    nodejs_mirror: str = ""

    def __post_init__(self) -> None:
        if not re.fullmatch(r"[A-Za-z0-9][A-Za-z0-9._-]*", self.project):
            raise InputError(f"{self.project!r} is not a valid project name: use letters, digits, dots and dashes")
