# SPDX-License-Identifier: GPL-3.0-or-later
"""The list of PHP-FPM units that run only for a quick rollback. Health checks must not count them."""

from __future__ import annotations

from trivet.node.specs.application import SOCKETS

FILE = SOCKETS.default / "standby"


def standby_units() -> set[str]:
    try:
        return set(FILE.read_text(encoding="utf-8").split())
    except OSError:
        return set()
