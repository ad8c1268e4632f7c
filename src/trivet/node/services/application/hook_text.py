# SPDX-License-Identifier: GPL-3.0-or-later
"""Inspect the text of a hook script."""

from __future__ import annotations

import re

SHELL_OPTIONS = re.compile(r"set(\s+[-+]\w+|\s+pipefail)+")


def commands(hook: str) -> list[str]:
    """Return a hook's lines, without comments and shell options."""
    lines = (line.strip() for line in hook.splitlines())
    return [line for line in lines if line and not line.startswith("#") and not SHELL_OPTIONS.fullmatch(line)]


def calls_upgrade(hook: str) -> bool:
    return any("setup:up" in line for line in commands(hook))
