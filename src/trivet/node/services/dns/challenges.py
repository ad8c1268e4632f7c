# SPDX-License-Identifier: GPL-3.0-or-later
"""ACME DNS-01 challenges: the ordering node stores one, and every watcher passes it to its local gdnsd."""

from __future__ import annotations

import contextlib
import re
import time

from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.specs.dns import CHALLENGES_DIRECTORY

PREFIX = "_acme-challenge."
TTL_SECONDS = 600
"""Expiry of a challenge that is never cleaned up. Matches gdnsd's own expiry."""


def challenge_name(record: str, token: str, zone: str) -> str:
    """Validate lego's record and token, and return the name to pass to gdnsd."""
    record = record.lower().removesuffix(".")
    if not re.fullmatch(r"[A-Za-z0-9_-]{43}", token):
        raise AgentError(f"{token!r} is not a valid ACME challenge token")
    if not re.fullmatch(rf"{PREFIX[:-1]}(\.[a-z0-9][a-z0-9-]*)*\.{re.escape(zone)}", record):
        raise AgentError(f"{record} is not a challenge record in the zone {zone}; make it a CNAME for {PREFIX}{zone}")
    return record.removeprefix(PREFIX)


def store(name: str, token: str) -> None:
    CHALLENGES_DIRECTORY.default.mkdir(mode=0o700, exist_ok=True)
    replace_file(CHALLENGES_DIRECTORY.default / token, name, sync=False)


def remove(token: str) -> None:
    """Delete a stored challenge. A gdnsd that already has it keeps it until it expires."""
    (CHALLENGES_DIRECTORY.default / token).unlink(missing_ok=True)


def list_local() -> dict[str, str]:
    """Return this node's unexpired challenges as a map of token to name."""
    names = {}
    for path in CHALLENGES_DIRECTORY.default.glob("[!.]*"):
        with contextlib.suppress(FileNotFoundError):
            if time.time() - path.stat().st_mtime < TTL_SECONDS:
                names[path.name] = path.read_text(encoding="utf-8")
    return names


def add_to_gdnsd(name: str, token: str) -> None:
    """Pass a challenge to the local gdnsd. Raise AgentError if gdnsd is not running."""
    # A token may start with a hyphen.
    run_command(["gdnsdctl", "-o", "--", "acme-dns-01", name, token], 5.0)
