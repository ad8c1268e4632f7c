# SPDX-License-Identifier: GPL-3.0-or-later
"""Detection of modules whose database declarations differ between two releases."""

from __future__ import annotations

from pathlib import Path

import pytest

from trivet.node.services.application import schema

CONFIG = "<?php return ['modules' => ['Shop_Old' => 1, 'Shop_Off' => 0]];"


def write(code: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        (code / name).parent.mkdir(parents=True, exist_ok=True)
        (code / name).write_text(text)
    return code


def test_uses_the_name_from_module_xml(tmp_path: Path) -> None:
    """The module is listed once, although it is new in both the code and the configuration."""
    before = write(tmp_path / "before", {"app/etc/config.php": CONFIG})
    files = {
        "app/code/Shop/New/etc/module.xml": '<config><module name="Shop_New"/></config>',
        "app/code/Shop/New/etc/db_schema.xml": "<schema/>",
        "app/etc/config.php": CONFIG.replace("'Shop_Old'", "'Shop_New' => 1, 'Shop_Old'"),
    }
    assert schema.changed_modules(before, write(tmp_path / "after", files)) == ["Shop_New"]


@pytest.mark.parametrize(
    ("name", "text", "changed"),
    [
        ("app/code/Shop/New/etc/db_schema.xml", "<schema/>", ["app/code/Shop/New"]),
        ("vendor/shop/module-old/etc/db_schema.xml", "<schema><table/></schema>", ["vendor/shop/module-old"]),
        ("vendor/shop/module-old/Setup/Patch/Data/More.php", "<?php", ["vendor/shop/module-old"]),
        ("vendor/shop/module-old/Model/More.php", "<?php", []),
        ("vendor/shop/module-old/Test/Unit/etc/db_schema.xml", "<schema/>", []),
        ("app/design/frontend/Shop/look/page.phtml", "<p>", []),
        ("app/etc/config.php", CONFIG.replace("0", "1"), ["Shop_Off"]),
        ("init/app/etc/config.php", CONFIG.replace("'Shop_Old' => 1, ", ""), ["Shop_Old"]),
    ],
)
def test_lists_modules_with_changed_declarations(tmp_path: Path, name: str, text: str, changed: list[str]) -> None:
    files = {"vendor/shop/module-old/etc/db_schema.xml": "<schema/>", "app/etc/config.php": CONFIG}
    before, after = write(tmp_path / "before", files), write(tmp_path / "after", {**files, name: text})
    assert schema.changed_modules(before, after) == changed
    assert schema.changed_modules(after, after) == []


@pytest.mark.parametrize(
    ("name", "changed"),
    [
        ("app/code/Shop/Old/etc/db_schema.xml", []),
        ("app/code/Shop/Old/etc/di.xml", []),
        ("app/code/Shop/Old/etc/frontend/routes.xml", []),
        ("app/code/Shop/Old/etc/mview.xml", ["app/code/Shop/Old"]),
        ("app/code/Shop/Old/etc/queue_topology.xml", ["app/code/Shop/Old"]),
        ("app/code/Shop/Old/etc/integration/config.xml", ["app/code/Shop/Old"]),
        ("app/code/Shop/Old/etc/never_heard_of.xml", ["app/code/Shop/Old"]),
        ("app/code/Shop/Old/Setup/RecurringData.php", ["app/code/Shop/Old"]),
        ("app/design/frontend/Shop/look/theme.xml", ["app/design/frontend/Shop/look"]),
        ("packages/linked/etc/indexer.xml", ["vendor/shop/linked"]),
    ],
)
def test_files_read_by_recurring_scripts_require_an_upgrade(tmp_path: Path, name: str, changed: list[str]) -> None:
    after = write(tmp_path / "after", {name: "", "vendor/shop/README": ""})
    (after / "vendor/shop/linked").symlink_to("../../packages/linked")
    assert schema.modules_with_changed_setup(tmp_path / "before", after) == changed
    assert (schema.setup_checksum(tmp_path / "before") != schema.setup_checksum(after)) == bool(changed)


def test_enabling_a_module_with_an_indexer_requires_an_upgrade(tmp_path: Path) -> None:
    files = {"vendor/shop/off/etc/module.xml": '<module name="Shop_Off"/>', "vendor/shop/off/etc/indexer.xml": ""}
    before = write(tmp_path / "before", {**files, "app/etc/config.php": CONFIG})
    after = write(tmp_path / "after", {**files, "app/etc/config.php": CONFIG.replace("0", "1, 'Shop_Plain' => 1")})
    assert schema.modules_with_changed_setup(before, after) == ["Shop_Off"]
