# SPDX-License-Identifier: GPL-3.0-or-later
"""The demonstration shop as a project that a release of Debian serves."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from trivet.node.specs.debian import RELEASES
from trivet.paths import shop_directory


def shop_for(release: str, folder: Path) -> Path:
    """Write a copy of the shop's project that asks for the PHP of a release.

    Args:
        release: name of the release, such as ``trixie``.
        folder: to write it to, which must be new.

    Returns:
        the folder.
    """
    shutil.copytree(shop_directory(), folder)
    file = folder / ".magento.app.yaml"
    text, count = re.subn(r"(?m)^type: php:.*$", f"type: php:{RELEASES[release].php}", file.read_text(encoding="utf-8"))
    assert count == 1, f"{file} names its PHP once"
    file.write_text(text, encoding="utf-8")
    return folder
