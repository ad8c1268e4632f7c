# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize a plain Magento repository, and choose its PHP version."""

from __future__ import annotations

from collections.abc import Iterable

from trivet.model.package_sources import PHP_VERSIONS
from trivet.release.project.shop.packages import Packages
from trivet.release.project.shop.recipe import recipe_files, usable_php
from trivet.release.project.shop.versions import is_too_old
from trivet.release.project.target import Target

OBSOLETE_PHP = "7.4"


def plain_recipe(packages: Packages, target: Target, store_hosts: Iterable[str]) -> dict[str, str]:
    """Return the built-in recipe's files by path; empty if the repository is not a Magento project."""
    return recipe_files(packages, choose_php(packages, target), store_hosts) if packages.product else {}


def choose_php(packages: Packages, target: Target) -> str:
    """Keep the active release's PHP version if it is compatible; otherwise choose the newest available.

    If none is compatible, return a version that the shop needs, so that the error can name it.
    """
    if is_too_old(packages.product, packages.version):
        return OBSOLETE_PHP
    available = usable_php(packages, target.php_versions)
    if not available:
        return (usable_php(packages, PHP_VERSIONS) or packages.supported.php or PHP_VERSIONS)[-1]
    compatible = [php for php in available if php in packages.supported.php] or available
    active = target.active_php() if len(compatible) > 1 else None
    return active if active in compatible else compatible[-1]
