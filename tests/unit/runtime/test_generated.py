# SPDX-License-Identifier: GPL-3.0-or-later
"""Which mounts belong to a release."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from tests.unit.runtime.test_places import application
from trivet.release.runtime.generated import with_own_folders

OWN = {"app/etc": "settings", "pub/static": "generated", "var/view_preprocessed": "generated"}


def own(folder: Path, **said: str) -> dict[str, str]:
    found = with_own_folders(application("01-shop-2.4"), folder, said)
    return {mount.path: mount.source for mount in found.mounts if mount.source in OWN.values()}


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    (tmp_path / "composer.json").write_text('{"require": {"magento/magento-cloud-metapackage": ">=2.4.8 <2.4.9"}}')
    return tmp_path


def test_settings_and_what_is_generated_belong_to_a_release(shop: Path) -> None:
    assert own(shop) == OWN
    found = with_own_folders(application("01-shop-2.4"), shop, {})
    paths = [mount.path for mount in found.mounts]
    assert len(paths) == len(set(paths)) and "var" in paths


def test_what_is_made_on_demand_is_shared(shop: Path) -> None:
    assert own(shop, SCD_ON_DEMAND="true") == {"app/etc": "settings"}
    (shop / ".magento.env.yaml").write_text("stage:\n  global:\n    SCD_ON_DEMAND: true\n")
    assert own(shop) == {"app/etc": "settings"}


def test_another_application_keeps_its_mounts(tmp_path: Path) -> None:
    assert own(tmp_path) == {}
    (tmp_path / "composer.json").write_text('{"require": {"symfony/console": "*"}}')
    assert own(tmp_path) == {}


def test_a_folder_of_the_node_stays_one(shop: Path) -> None:
    given = application("01-shop-2.4")
    local = replace(given, mounts=tuple(replace(mount, source="local") for mount in given.mounts))
    assert with_own_folders(local, shop, {}).mounts == local.mounts


def test_a_release_of_which_no_files_are_left_is_known_by_its_parts(tmp_path: Path) -> None:
    parts = tmp_path / "sbom.cdx.json"
    parts.write_text('{"components": [{"purl": "pkg:composer/magento/magento2-base@2.4.8"}]}')
    found = with_own_folders(application("01-shop-2.4"), tmp_path, {}, parts)
    assert {mount.path for mount in found.mounts if mount.source == "settings"} == {"app/etc"}
