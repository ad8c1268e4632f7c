# SPDX-License-Identifier: GPL-3.0-or-later
"""Per-release mounts."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.runtime.test_paths import application
from trivet.release.runtime.generated import with_release_mounts

OWN = {"app/etc": "settings", "pub/static": "generated", "var/view_preprocessed": "generated"}


def release_mounts(folder: Path, **said: str) -> dict[str, str]:
    found = with_release_mounts(application("01-shop-2.4"), folder, said)
    return {mount.path: mount.source for mount in found.mounts if mount.source in OWN.values()}


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    (tmp_path / "composer.json").write_text('{"require": {"magento/magento-cloud-metapackage": ">=2.4.8 <2.4.9"}}')
    return tmp_path


def test_settings_and_generated_files_are_per_release(shop: Path) -> None:
    assert release_mounts(shop) == OWN
    found = with_release_mounts(application("01-shop-2.4"), shop, {})
    paths = [mount.path for mount in found.mounts]
    assert len(paths) == len(set(paths)) and "var" in paths


def test_on_demand_static_content_stays_shared(shop: Path) -> None:
    assert release_mounts(shop, SCD_ON_DEMAND="true") == {"app/etc": "settings"}
    (shop / ".magento.env.yaml").write_text("stage:\n  global:\n    SCD_ON_DEMAND: true\n")
    assert release_mounts(shop) == {"app/etc": "settings"}


def test_another_application_keeps_its_mounts(tmp_path: Path) -> None:
    assert release_mounts(tmp_path) == {}
    (tmp_path / "composer.json").write_text('{"require": {"symfony/console": "*"}}')
    assert release_mounts(tmp_path) == {}


def test_local_mount_stays_local(shop: Path) -> None:
    given = application("01-shop-2.4")
    local = replace(given, mounts=tuple(replace(mount, source="local") for mount in given.mounts))
    assert with_release_mounts(local, shop, {}).mounts == local.mounts


def test_detects_magento_from_the_sbom(tmp_path: Path) -> None:
    parts = tmp_path / "sbom.cdx.json"
    parts.write_text('{"components": [{"purl": "pkg:composer/magento/magento2-base@2.4.8"}]}')
    found = with_release_mounts(application("01-shop-2.4"), tmp_path, {}, parts)
    assert {mount.path for mount in found.mounts if mount.source == "settings"} == {"app/etc"}
