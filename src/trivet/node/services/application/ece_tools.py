# SPDX-License-Identifier: GPL-3.0-or-later
"""Which hooks run ece-tools, and shorter forms of its deploy scenario (``scenario/deploy.xml``). Pure."""

from __future__ import annotations

import re
from xml.etree import ElementTree

from trivet.node.services.application import hook_text

SCENARIO = "vendor/magento/ece-tools/scenario/deploy.xml"
STATIC_STEPS = ("deploy-static-content", "compress-static-content")
UPGRADE = r"Magento\MagentoCloud\Step\Deploy\InstallUpdate\Update\Setup"
IMPORT = r"Magento\MagentoCloud\Step\Deploy\InstallUpdate\Install\ConfigImport"
"""Runs ``app:config:import``, which ``setup:upgrade`` ends with: the steps before it have written ``env.php``."""
PROGRAM = r"(php\s+(-d\s*\S+\s+)*)?[\w./]*\bece-tools\s+"
CALL = re.compile(rf"{PROGRAM}(deploy|run\s+scenario/deploy\.xml)(?![\w./:-])")
OWN_SCENARIO = re.compile(rf"{PROGRAM}(deploy|run)\b")
BUILD = re.compile(rf"{PROGRAM}(build(:generate|:transfer)?|run\s+scenario/build/(generate|transfer)\.xml)")
DESCRIBE = re.compile(rf"{PROGRAM}schema:generate(\s*\|\|\s*true)?")
"""Writes the description of ``.magento.env.yaml``, and reads no file of the shop."""
INSTALL = re.compile(r"composer(\s+-[\w=-]+)*\s+install(\s+-[\w=-]+)*")


def only_builds(hook: str) -> bool:
    """Whether a build hook runs ece-tools, and nothing else but composer."""
    commands = [line for line in hook_text.commands(hook) if not INSTALL.fullmatch(line)]
    return bool(commands) and all(map(BUILD.fullmatch, commands))


def runs_scenario(hook: str) -> bool:
    """Whether a hook runs the scenario, and ``setup:upgrade`` by that alone."""
    return any(map(CALL.search, hook_text.commands(hook))) and not hook_text.upgrades(hook)


def is_scenario(hook: str) -> bool:
    """Whether a hook does nothing else. Further commands or scenarios may work on the static content."""
    commands = hook_text.commands(hook)
    return len(commands) == 1 and CALL.fullmatch(commands[0]) is not None


def always_upgrades(hook: str) -> bool:
    """Whether a hook runs ``setup:upgrade`` without asking first, or a scenario that may."""
    commands = "\n".join(hook_text.commands(hook))
    return bool(OWN_SCENARIO.search(commands)) or ("setup:up" in commands and "setup:db:status" not in commands)


def is_known(scenario: bytes) -> bool:
    """Whether a scenario has all that is named here."""
    try:
        root = ElementTree.fromstring(scenario)
    except ElementTree.ParseError:
        return False
    items = {(item.text or "").strip() for item in root.iter("item")}
    return {UPGRADE, IMPORT} <= items and set(STATIC_STEPS) <= {step.get("name") for step in root}


def shortened(scenario: bytes, *, upgrade: bool, static: bool) -> str:
    """The scenario with or without ``setup:upgrade``, and with or without static content."""
    root = ElementTree.fromstring(scenario)
    if not static:
        root[:] = [step for step in root if step.get("name") not in STATIC_STEPS]
    for item in root.iter("item"):
        if not upgrade and (item.text or "").strip() == UPGRADE:
            item.text = IMPORT
    return ElementTree.tostring(root, encoding="unicode")


def static_alone(scenario: bytes) -> str:
    """The scenario that makes static content, and nothing else."""
    root = ElementTree.fromstring(scenario)
    root[:] = [step for step in root if step.get("name") in STATIC_STEPS]
    return ElementTree.tostring(root, encoding="unicode")
