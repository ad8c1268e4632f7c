# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare ``composer.lock`` with the shipped security advisories."""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import NamedTuple

from trivet.model.advisories import ADVISORIES, Advisory
from trivet.release.project.application import Application
from trivet.release.project.findings import Report
from trivet.release.project.shop.files import Files
from trivet.release.project.shop.packages import LOCK, locked_versions
from trivet.release.project.shop.versions import MAGE_OS, MAGENTO
from trivet.release.project.trivet_yaml import FILE as OWN_FILE

PRODUCTS = {
    f"{vendor}/{package}": product
    for package in ("magento2-base", "product-community-edition")
    for vendor, product in (("mage-os", MAGE_OS), ("magento", MAGENTO))
}
"""The packages that have the product's version. Adobe Commerce and the cloud metapackage install them too."""
CLOUD_PATCHES = "magento/magento-cloud-patches"
APPLIES_CLOUD_PATCHES = re.compile(
    r"(?m)^[^#\n]*(ece-patches\s+apply|ece-tools\s+(patch|build(?!:transfer)|run\s.*scenario/build/generate))"
)
STAGES = ("alpha", "beta", "rc", "", "p")
VERSION = re.compile(rf"v?(\d{{1,4}})\.(\d{{1,4}})\.(\d{{1,4}})(?:-({'|'.join(filter(None, STAGES))})(\d{{0,4}}))?")


class _Version(NamedTuple):
    """Sorts as Composer does. The default is an unknown version, such as that of a branch."""

    line: tuple[int, ...] = ()
    stage: int = 0
    number: int = 0


def check_advisories(application: Application, files: Files, hotfixes: Collection[str], report: Report) -> None:
    """Warn about each advisory that affects the locked version, unless its id is in ``hotfixes``."""
    locked = dict(locked_versions(files.document(LOCK)))
    package = next((name for name in PRODUCTS if name in locked), None)
    if package is None:
        return
    product, version = PRODUCTS[package], _parse(locked[package])
    label = f"{product} {locked[package]}"
    if not version.line:
        report.note(files.name(LOCK), 0, "", f"{label} is not a release, so it is not compared with the advisories")
        return
    is_patched = product == MAGENTO and APPLIES_CLOUD_PATCHES.search(application.hooks.get("build", ""))
    patches = _parse(locked.get(CLOUD_PATCHES, "") if is_patched else "")
    for advisory in ADVISORIES:
        fixes = advisory.fixed if product == MAGENTO else (advisory.fixed_mage_os,)
        fix = next((item for item in fixes if _parse(item).line >= version.line), "")
        if advisory.id in hotfixes or version >= _parse(fix):
            continue
        if product == MAGENTO and _parse(fix).line != version.line:
            state = "and this release line has no fix"
        elif advisory.fixed_cloud_patches and patches >= _parse(advisory.fixed_cloud_patches):
            continue
        else:
            state = f"which {fix} fixes"
        names = f"{advisory.id} ({', '.join(advisory.aliases)})"
        message = f"{label} is vulnerable to {names}, {state}: {_advice(advisory, application)}"
        report.warning(files.name(LOCK), 0, "", message)


def _advice(advisory: Advisory, application: Application) -> str:
    rule = f" To reduce the risk until then, run `trivet guard advisory ENV {advisory.id}`." if advisory.routes else ""
    record = f"add {advisory.id} to `applications.{application.name}.hotfixes` in {OWN_FILE}"
    return f"{advisory.remedy}.{rule} If the hotfix is applied, {record}"


def _parse(text: str) -> _Version:
    if (match := VERSION.fullmatch(text.lower())) is None:
        return _Version()
    return _Version(tuple(map(int, match.group(1, 2, 3))), STAGES.index(match[4] or ""), int(match[5] or 0))
