# SPDX-License-Identifier: GPL-3.0-or-later
"""Magento-specific build steps: install ``trivet-magento`` and extend Magento's list of supported databases."""

from __future__ import annotations

import base64
import hashlib
import re
from pathlib import Path

import trivet
from trivet.errors import BuildError
from trivet.node.agent import archive
from trivet.node.specs import magento
from trivet.release.build.context import BuildContext
from trivet.release.build.recipe import uses_recipe
from trivet.release.build.settings import BuildSettings
from trivet.release.project.application import Application
from trivet.release.project.findings import Report
from trivet.release.project.shop.files import Files
from trivet.release.project.shop.packages import read_packages

PACKAGE = Path(trivet.__file__).parent
BUILD_SOURCES = ("node/magento/build.py", "node/magento/commands.py", "node/specs/magento.py")
"""The files that decide what ``trivet-magento build`` produces."""
AGENT = "/usr/local/lib/trivet-agent.pyz"
DATABASE_FILE = "/app/app/etc/trivet_database_di.xml"
"""Magento merges every ``app/etc/*di.xml``."""
DATABASE_XML = r"""<?xml version="1.0"?>
<!-- Written by Trivet, because the inventory sets magento_allow_unlisted_database. -->
<config xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
        xsi:noNamespaceSchemaLocation="urn:magento:framework:ObjectManager/etc/config.xsd">
    <type name="Magento\Framework\DB\Adapter\SqlVersionProvider">
        <arguments>
            <argument name="supportedVersionPatterns" xsi:type="array">
                <item name="MariaDB-{series}" xsi:type="string">^{pattern}\.</item>
            </argument>
        </arguments>
    </type>
</config>
"""


def hash_inputs(application: Application, settings: BuildSettings) -> list[str]:
    parts = [f"mariadb {settings.unlisted_database}"] if settings.unlisted_database else []
    if uses_recipe(application):
        parts.append(hashlib.sha256(b"".join((PACKAGE / name).read_bytes() for name in BUILD_SOURCES)).hexdigest())
    return parts


def before_hook(work: BuildContext) -> None:
    """Install ``trivet-magento``, and add the environment's MariaDB to Magento's list."""
    if uses_recipe(work.application):
        _write(work, AGENT, f"base64 --decode >{AGENT}", base64.b64encode(archive.build(PACKAGE)).decode(), user=0)
        launcher = f'#!/bin/sh\nexec python3 -I -S {AGENT} {magento.PROGRAM} "$@"\n'
        work.builder.write(f"/usr/local/bin/{magento.PROGRAM}", launcher, mode="0755", owner=0)
    series = work.settings.unlisted_database
    if series and read_packages(Files(work.folder, "", Report())).product:
        work.log.step(f"Adding MariaDB {series} to Magento's list of databases.")
        content = DATABASE_XML.format(series=series, pattern=re.escape(series))
        _write(work, DATABASE_FILE, f"mkdir -p {Path(DATABASE_FILE).parent} && cat >{DATABASE_FILE}", content)


def after_hook(work: BuildContext) -> None:
    """Save the built files that the recipe's mounts would hide at runtime."""
    if uses_recipe(work.application) and work.run([magento.PROGRAM, magento.PACKAGE]) != 0:
        raise BuildError(f"{magento.PROGRAM} {magento.PACKAGE} failed. Aborted build.")


def _write(work: BuildContext, path: str, script: str, content: str, **user: int) -> None:
    result = work.builder.run_script(script, content, **user)
    if result.returncode != 0:
        raise BuildError(f"cannot write {path} in the builder: {result.stderr.strip()}")
