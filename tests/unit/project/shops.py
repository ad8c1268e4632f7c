# SPDX-License-Identifier: GPL-3.0-or-later
"""Plain Magento repositories, reduced to the files that the check reads."""

import json
from pathlib import Path

from tests.unit.project.test_check import write

PHP_OF = {
    "2.3.7": "~7.3.0||~7.4.0",
    "2.4.4": "~7.4.0||~8.1.0",
    "2.4.5": "~7.4.0||~8.1.0",
    "2.4.6": "~8.1.0||~8.2.0",
    "2.4.7": "~8.1.0||~8.2.0||~8.3.0",
    "2.4.8": "~8.2.0||~8.3.0||~8.4.0",
    "2.4.9": "~8.3.0||~8.4.0||~8.5.0",
}
CONFIG = "<?php return ['modules' => ['Magento_Store' => 1]];"
SCOPES = "<?php return ['modules' => [], 'scopes' => ['websites' => []], 'themes' => ['frontend/A/b' => []]];"
PRIVATE = "https://repo.magento.com/"


def shop(folder: Path, version="2.4.8-p5", *, vendor="magento", php=None, lock=True, packages=(), files=None) -> Path:
    """Write a repository. A file whose content is None is left out."""
    edition = f"{vendor}/product-community-edition"
    url = PRIVATE if vendor == "magento" else "https://repo.mage-os.org/"
    base = {
        "name": f"{vendor}/magento2-base",
        "version": version,
        "require": {"php": php or PHP_OF.get(version[:5], "*"), "ext-intl": "*", "ext-sodium": "*", "ext-xsl": "*"},
        "dist": {"url": f"{url}base.zip"},
    }
    manifest = {"type": "project", "require": {edition: version}, "repositories": [{"type": "composer", "url": url}]}
    content = {
        "composer.json": json.dumps(manifest),
        "composer.lock": json.dumps({"packages": [base, *packages]}) if lock else None,
        "app/etc/config.php": CONFIG,
        **(files or {}),
    }
    return write(folder, {name: text for name, text in content.items() if text is not None})


def commit_vendor(folder: Path, patterns: str) -> Path:
    """Add the parts of ``vendor/`` that the check reads, with one pattern for Magento's list of databases."""
    di = (
        r'<config><type name="Magento\Framework\DB\Adapter\SqlVersionProvider"><arguments>'
        f'<argument name="supportedVersionPatterns"><item name="MariaDB">{patterns}</item></argument>'
        "</arguments></type></config>"
    )
    installed = (folder / "composer.lock").read_text()
    return write(
        folder, {"vendor/composer/installed.json": installed, "vendor/magento/magento2-base/app/etc/di.xml": di}
    )
