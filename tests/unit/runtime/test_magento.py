# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether a built Magento accepts the MariaDB version on the nodes."""

from __future__ import annotations

from pathlib import Path
from xml.sax.saxutils import escape

import pytest

from trivet.errors import InputError
from trivet.node.specs.registry import terms_of
from trivet.release.runtime.magento import accepted_databases, check_database_support

TRIXIE = terms_of({})
BOOKWORM = terms_of({"base_debian_release": "bookworm"})
HEAD = '<?xml version="1.0"?>\n<config xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">'
PROVIDER = r"Magento\Framework\DB\Adapter\SqlVersionProvider"
OLD = {"MySQL-8": r"^8\.0\.", "MySQL-5.7": r"^5\.7\.", "MariaDB-(10.2-10.6)": r"^10\.[2-6]\."}


def di(patterns: dict[str, str], provider: str = PROVIDER) -> str:
    items = "\n".join(f'<item name="{name}" xsi:type="string">{escape(text)}</item>' for name, text in patterns.items())
    return f"""{HEAD}
    <type name="{provider}"><arguments>
        <argument name="supportedVersionPatterns" xsi:type="array">{items}</argument>
    </arguments></type></config>"""


def written(root: Path, files: dict[str, str]) -> Path:
    for name, text in files.items():
        path = root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    return root


@pytest.mark.parametrize("place", ["app", "init/app", "vendor/magento/magento2-base/app"])
def test_rejects_an_unlisted_mariadb_and_suggests_both_fixes(tmp_path: Path, place: str) -> None:
    release = written(tmp_path, {f"{place}/etc/di.xml": di(OLD)})
    with pytest.raises(InputError) as told:
        check_database_support(release, TRIXIE, "production")
    assert "MySQL-8, MySQL-5.7, MariaDB-(10.2-10.6), but production has MariaDB 11.8" in told.value.message
    remedy = str(told.value.next_command)
    assert "database_series" in remedy and "magento_allow_unlisted_database: true" in remedy


@pytest.mark.parametrize(
    ("pattern", "trixie", "bookworm"),
    [
        (r"^10\.[4-6]\.", False, False),
        (r"^10\.11\.", False, True),
        (r"^11\.([4-8])\.", True, False),
        (r"^1[01]\.", True, True),
        (r"^11\.8\.[2-9]-MariaDB", True, False),
        (r"^(?<major>11|12)\.", True, False),
    ],
)
def test_patterns_are_compared_as_php_does(tmp_path: Path, pattern: str, trixie: bool, bookworm: bool) -> None:
    release = written(tmp_path, {"app/etc/di.xml": di({"it": pattern})})
    for terms, fits in ((TRIXIE, trixie), (BOOKWORM, bookworm)):
        if fits:
            check_database_support(release, terms, "shop")
        else:
            with pytest.raises(InputError):
                check_database_support(release, terms, "shop")


MODULE = """<config><module name="Shop_Database"/></config>"""
LISTED = """<?php
$vendorDir = dirname(__DIR__);
$baseDir = dirname($vendorDir);
return array(
    '0d59ee' => $vendorDir . '/acme/module-database/registration.php',
    '1f2a3b' => $vendorDir . '/acme/polyfill/bootstrap.php',
    '2c3d4e' => $baseDir . '/packages/theirs/src/registration.php',
);
"""


@pytest.mark.parametrize(
    "module",
    [
        "app/code/Shop/Database",
        "vendor/acme/module-database",
        "vendor/acme/module-database/src",
        "packages/theirs/src",
    ],
)
def test_a_module_of_the_shop_adds_a_pattern(tmp_path: Path, module: str) -> None:
    files = {
        "app/etc/di.xml": di(OLD),
        "vendor/composer/autoload_files.php": LISTED,
        "app/code/Shop/Database/registration.php": "<?php",
        f"{module}/etc/di.xml": di({"MariaDB-11.8": r"^11\.8\."}, "\\" + PROVIDER),
        f"{module}/etc/module.xml": MODULE,
    }
    release = written(tmp_path, files)
    check_database_support(release, TRIXIE, "shop")
    modules = "<?php return ['modules' => ['Magento_Store' => 1, 'Shop_Database' => 0]];"
    written(release, {"app/etc/config.php": modules})
    with pytest.raises(InputError):
        check_database_support(release, TRIXIE, "shop")


def test_accepts_xml_formatting_variations(tmp_path: Path) -> None:
    text = f"""\ufeff{HEAD}
    <!-- <item name="MariaDB-12">^12</item> of {PROVIDER} -->
    <type name="Another"><arguments><argument name="supportedVersionPatterns" xsi:type="array">
        <item name="no" xsi:type="string">^11</item></argument></arguments></type>
    <type name="{PROVIDER}">
        <arguments>
            <argument name="supportedVersionPatterns" xsi:type="array">
                <item xsi:type="string"
                      name="spread">
                    <!-- why --> ^10&#92;.6&#x5C;.
                </item>
                <item name="quoted" xsi:type="string"><![CDATA[^10\\.(?<minor>[45])\\.]]></item>
            </argument>
        </arguments>
    </type></config>"""
    release = written(tmp_path, {"app/etc/di.xml": text})
    found = accepted_databases(release)
    assert found is not None
    assert found.patterns == {"spread": r"^10\.6\.", "quoted": r"^10\.(?<minor>[45])\."}
    with pytest.raises(InputError):
        check_database_support(release, TRIXIE, "shop")


@pytest.mark.parametrize(
    "text",
    [
        f"{HEAD}<preference for='{PROVIDER}' type='Shop\\Version'/></config>",
        di(OLD).replace("<arguments>", "<plugin name='any' type='Shop\\Version'/><arguments>"),
        di({"constant": "Shop\\Version::MARIADB"}).replace('xsi:type="string"', 'xsi:type="const"'),
        di(OLD)[:-20],
        f"{HEAD}</config>",
        "",
    ],
    ids=["another class", "a plugin", "a constant", "broken", "says nothing", "empty"],
)
def test_accepts_patterns_that_cannot_be_evaluated(tmp_path: Path, text: str) -> None:
    check_database_support(written(tmp_path, {"app/etc/di.xml": text}), TRIXIE, "shop")


def test_accepts_other_applications(tmp_path: Path) -> None:
    check_database_support(tmp_path, TRIXIE, "shop")
    check_database_support(written(tmp_path, {"vendor/composer/autoload_files.php": LISTED}), TRIXIE, "shop")


def test_searches_only_directories_listed_by_composer(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    deep = {f"vendor/acme/library/a{number}/etc/di.xml": di({"all": "."}) for number in range(20)}
    release = written(tmp_path, {"app/etc/di.xml": di(OLD), "vendor/composer/autoload_files.php": LISTED, **deep})
    with pytest.raises(InputError):
        check_database_support(release, TRIXIE, "shop")
