# SPDX-License-Identifier: GPL-3.0-or-later
"""Read the requirements and the Magento version from ``composer.json`` and ``composer.lock``."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from trivet.release.project.shop import constraints, versions
from trivet.release.project.shop.files import Files, as_dict, child_objects

MANIFEST, LOCK, AUTH = "composer.json", "composer.lock", "auth.json"
INSTALLED = "vendor/composer/installed.json"
BASE = re.compile(r"(magento|mage-os)/magento2-base")
EDITION = re.compile(r"(magento|mage-os)/(product-\w+-edition|magento-cloud-metapackage)")
COMPONENT_TYPE = "magento2-"
"""Prefix of the Composer type of a module, theme, language pack or library."""
PRIVATE_HOST = re.compile(r"repo\.magento\.com|([\w-]+\.)?repo\.packagist\.com|composer\.amasty\.com")
"""Repositories that are known to need credentials. The build queries all others."""
URL = re.compile(r"https?://(?P<login>[^/@]*@)?(?P<host>[^/]+)")


@dataclass(frozen=True)
class Packages:
    """The Composer requirements of an application.

    Attributes:
        product: ``Magento`` or ``Mage-OS``; empty for any other application.
        version: Version of the product, or its constraint if there is no lock file.
        php: PHP constraints, each with the first package that has it.
        extensions: Required PHP extensions, each with the first package that requires it.
        private_hosts: Hosts that require credentials which the repository does not contain.
        vendored: Whether every locked package is committed in ``vendor/``, so that nothing is downloaded.
        fakes_php: Whether ``config.platform.php`` makes Composer ignore the real PHP version.
    """

    product: str = ""
    version: str = ""
    has_lock: bool = False
    php: Mapping[str, str] = field(default_factory=dict)
    extensions: Mapping[str, str] = field(default_factory=dict)
    private_hosts: tuple[str, ...] = ()
    vendored: bool = False
    fakes_php: bool = False

    @property
    def label(self) -> str:
        """Product and version, for messages."""
        return f"{self.product} {self.version}"

    @property
    def supported(self) -> versions.Supported:
        """The service versions that the product's vendor supports."""
        return versions.supported(self.product, self.version)

    def conflict(self, php: str) -> str:
        """Describe a requirement that excludes a PHP version; empty if there is none."""
        excluding = (item for item in self.php if not constraints.allows(item, php))
        return next((f"{self.php[item]} requires PHP {item}" for item in excluding), "")


def read_packages(files: Files) -> Packages:
    """Read the Composer files of an application. Development packages are not installed, and do not count."""
    manifest, lock = files.document(MANIFEST), files.document(LOCK)
    locked = child_objects(lock.get("packages"))
    requirements = [
        (str(name).lower(), str(constraint), str(package.get("name")))
        for package in ({**manifest, "name": MANIFEST}, *locked)
        for name, constraint in as_dict(package.get("require")).items()
    ][::-1]
    provided = {
        name for package in (manifest, *locked) for key in ("provide", "replace") for name in as_dict(package.get(key))
    }
    platform = as_dict(as_dict(manifest.get("config")).get("platform"))
    vendored = is_vendored(files)
    product, version = _product(manifest, locked)
    return Packages(
        product=product,
        version=version,
        has_lock=bool(lock),
        php={constraint: owner for name, constraint, owner in requirements if name in ("php", "php-64bit")},
        extensions={
            name.removeprefix("ext-"): owner
            for name, _, owner in requirements
            if name.startswith("ext-") and name not in provided and name not in platform
        },
        private_hosts=() if vendored else _private_hosts(manifest, locked, files.document(AUTH)),
        vendored=vendored,
        fakes_php="php" in platform,
    )


def is_vendored(files: Files) -> bool:
    """Return whether ``vendor/`` is committed with every locked package at its locked version."""
    locked = locked_versions(files.document(LOCK))
    return bool(locked) and locked <= locked_versions(files.document(INSTALLED))


def hosts_with_credentials(auth: Mapping[str, Any]) -> set[str]:
    """Return the hosts listed in a document in ``auth.json`` format."""
    return {host for method in auth.values() for host in as_dict(method)}


def locked_versions(document: Mapping[str, Any]) -> set[tuple[str, str]]:
    """Return the name and version of each package."""
    return {(str(item.get("name")), str(item.get("version"))) for item in child_objects(document.get("packages"))}


def _product(manifest: Mapping[str, Any], locked: list[dict[str, Any]]) -> tuple[str, str]:
    if str(manifest.get("type", "")).startswith(COMPONENT_TYPE):
        return "", ""
    candidates = [
        *((BASE.fullmatch(str(item.get("name"))), item.get("version")) for item in locked),
        *((EDITION.fullmatch(name.lower()), version) for name, version in as_dict(manifest.get("require")).items()),
    ]
    for match, version in candidates:
        if match is not None:
            return versions.MAGENTO if match[1] == "magento" else versions.MAGE_OS, str(version)
    return "", ""


def _private_hosts(
    manifest: Mapping[str, Any], locked: list[dict[str, Any]], auth: Mapping[str, Any]
) -> tuple[str, ...]:
    repositories = child_objects(manifest.get("repositories"))
    downloads = [as_dict(item.get("dist")) for item in locked] or repositories
    covered = hosts_with_credentials(auth) | hosts_with_credentials(as_dict(manifest.get("config")))
    for repository in repositories:
        if (url := URL.match(str(repository.get("url")))) and (url["login"] or repository.get("options")):
            covered.add(url["host"])
    hosts = {url["host"] for item in downloads if (url := URL.match(str(item.get("url")))) and not url["login"]}
    return tuple(sorted(host for host in hosts - covered if PRIVATE_HOST.fullmatch(host)))
