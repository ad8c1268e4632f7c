# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize ece-tools hooks and build reduced versions of its deploy scenario (``scenario/deploy.xml``)."""

from __future__ import annotations

import re
from xml.etree import ElementTree

from trivet.node.services.application import hook_text

SCENARIO = "vendor/magento/ece-tools/scenario/deploy.xml"
STATIC_STEPS = ("deploy-static-content", "compress-static-content")
UPGRADE = r"Magento\MagentoCloud\Step\Deploy\InstallUpdate\Update\Setup"
IMPORT = r"Magento\MagentoCloud\Step\Deploy\InstallUpdate\Install\ConfigImport"
"""Runs ``app:config:import``, the last step of ``setup:upgrade``. Needed because earlier steps rewrite ``env.php``."""
PROGRAM = r"(php\s+(-d\s*\S+\s+)*)?[\w./]*\bece-tools\s+"
CALL = re.compile(rf"{PROGRAM}(deploy|run\s+scenario/deploy\.xml)(?![\w./:-])")
ANY_SCENARIO = re.compile(rf"{PROGRAM}(deploy|run)\b")
BUILD = re.compile(rf"{PROGRAM}(build(:generate|:transfer)?|run\s+scenario/build/(generate|transfer)\.xml)")
DESCRIBE = re.compile(rf"{PROGRAM}schema:generate(\s*\|\|\s*true)?")
"""Generates the documentation of ``.magento.env.yaml``; reads no project files."""
INSTALL = re.compile(r"composer(\s+-[\w=-]+)*\s+install(\s+-[\w=-]+)*")


def only_builds(hook: str) -> bool:
    """Return whether a build hook runs only ece-tools and composer."""
    commands = [line for line in hook_text.commands(hook) if not INSTALL.fullmatch(line)]
    return bool(commands) and all(map(BUILD.fullmatch, commands))


def runs_scenario(hook: str) -> bool:
    """Return whether a hook runs the deploy scenario and does not call ``setup:upgrade`` itself."""
    return any(map(CALL.search, hook_text.commands(hook))) and not hook_text.calls_upgrade(hook)


def is_scenario(hook: str) -> bool:
    """Return whether a hook runs only the deploy scenario. Other commands might use the static content."""
    commands = hook_text.commands(hook)
    return len(commands) == 1 and CALL.fullmatch(commands[0]) is not None


def always_upgrades(hook: str) -> bool:
    """Return whether a hook runs ``setup:upgrade`` unconditionally, or runs a scenario that might."""
    commands = "\n".join(hook_text.commands(hook))
    return bool(ANY_SCENARIO.search(commands)) or ("setup:up" in commands and "setup:db:status" not in commands)


def is_known(scenario: bytes) -> bool:
    """Return whether a scenario contains all the steps that this module edits."""
    try:
        root = ElementTree.fromstring(scenario)
    except ElementTree.ParseError:
        return False
    items = {(item.text or "").strip() for item in root.iter("item")}
    return {UPGRADE, IMPORT} <= items and set(STATIC_STEPS) <= {step.get("name") for step in root}


def reduce_scenario(scenario: bytes, *, upgrade: bool, static: bool) -> str:
    root = ElementTree.fromstring(scenario)
    if not static:
        root[:] = [step for step in root if step.get("name") not in STATIC_STEPS]
    for item in root.iter("item"):
        if not upgrade and (item.text or "").strip() == UPGRADE:
            item.text = IMPORT
    return ElementTree.tostring(root, encoding="unicode")


def static_only_scenario(scenario: bytes) -> str:
    root = ElementTree.fromstring(scenario)
    root[:] = [step for step in root if step.get("name") in STATIC_STEPS]
    return ElementTree.tostring(root, encoding="unicode")
