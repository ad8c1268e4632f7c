# SPDX-License-Identifier: GPL-3.0-or-later
"""The SSH destination at which a developer reaches the grid machine with a push key."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

from trivet.errors import InputError

REMOTE = "trivet"
_HOST = r"(?:[A-Za-z0-9_][A-Za-z0-9_.-]*@)?[A-Za-z0-9_][A-Za-z0-9_.-]*"
_URL = rf"ssh://{_HOST}(?::[0-9]{{1,5}})?"
_PROJECT = r"([a-z][a-z0-9-]*)(?:\.git)?/?"


def check_destination(destination: str) -> str:
    """Return a destination that needs no quoting and that ssh cannot take for an option, or raise InputError."""
    if not re.fullmatch(f"{_URL}|{_HOST}", destination):
        raise InputError(f"--grid must be git@HOST or ssh://git@HOST:PORT, not {destination!r}")
    return destination


def remote_of(directory: Path) -> tuple[str, str]:
    """Return the destination and the project of a repository's Git remote ``trivet``, or raise InputError."""
    argv = ["git", "-C", str(directory), "remote", "get-url", REMOTE]
    url = subprocess.run(argv, capture_output=True, text=True, errors="replace", check=False).stdout.strip()
    if match := re.fullmatch(f"({_URL})/{_PROJECT}", url) or re.fullmatch(f"({_HOST}):/?{_PROJECT}", url):
        return match[1], match[2]
    raise InputError(f"{directory} has no Git remote `{REMOTE}` like git@HOST:shop.git", "add --grid git@HOST")
