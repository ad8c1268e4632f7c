# SPDX-License-Identifier: GPL-3.0-or-later
"""The interface of ``trivet-magento``, the program that the hooks of the built-in Magento recipe run."""

from __future__ import annotations

import re

PROGRAM = "trivet-magento"
BUILD, PACKAGE, DEPLOY, STATIC = "build", "package", "deploy", "static"
SETTINGS_VARIABLE = "TRIVET_MAGENTO_SETTINGS"
"""JSON with ``static`` and ``env`` from ``.trivet.yaml``."""
SKIP_VARIABLE = "TRIVET_MAGENTO_SKIP"
"""The steps that ``deploy`` leaves out, separated by commas."""
SKIP_UPGRADE, SKIP_STATIC = "upgrade", "static"
STATIC_AUTO, STATIC_ON_DEPLOY = "auto", "deploy"
STATIC_BY_BUILD = ".static_content_deploy"
"""Marks a release whose build generated the static content. ece-tools writes the same file."""
COMPOSER = ("composer", "--no-ansi", "--no-interaction")
COMPOSER_INSTALL = (*COMPOSER, "install", "--no-dev", "--no-progress", "--prefer-dist")
CONFIG_FILE, ENV_FILE = "app/etc/config.php", "app/etc/env.php"
TAILWIND = "app/design/frontend/*/*/web/tailwind/package.json"
"""Themes, such as Hyvä's, whose CSS is built by npm."""


def hook_calls(hook: str, command: str) -> bool:
    return re.search(rf"^[^#\n]*(?<![\w.-]){PROGRAM}[ \t]+{command}(?![\w-])", hook, re.MULTILINE) is not None


def has_scopes(config_php: str) -> bool:
    """Return whether ``config.php`` lists the stores and themes, so that static content needs no database."""
    return all(re.search(rf"""['"]{key}['"]\s*=>\s*(\[|array\s*\()""", config_php) for key in ("scopes", "themes"))
