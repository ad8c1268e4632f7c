# SPDX-License-Identifier: GPL-3.0-or-later
"""Adapt the demo shop to a Debian release."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from trivet.node.specs.debian import RELEASES
from trivet.paths import shop_directory


def copy_demo_shop(release: str, directory: Path) -> Path:
    """Copy the demo shop to a new directory, set its PHP version to that of the Debian release, and return the path."""
    shutil.copytree(shop_directory(), directory)
    file = directory / ".magento.app.yaml"
    text, count = re.subn(r"(?m)^type: php:.*$", f"type: php:{RELEASES[release].php}", file.read_text(encoding="utf-8"))
    assert count == 1, f"{file} must set the PHP version exactly once"
    file.write_text(text, encoding="utf-8")
    return directory
