# SPDX-License-Identifier: GPL-3.0-or-later
"""Challenges of ACME by DNS: the node that orders puts one down, and every watcher hands it to its own gdnsd."""

from __future__ import annotations

import contextlib
import re
import time

from trivet.node.common.atomic import replace_file
from trivet.node.common.command import run_command
from trivet.node.common.errors import AgentError
from trivet.node.specs.dns import CHALLENGES_DIRECTORY

PREFIX = "_acme-challenge."
LIFE_SECONDS = 600
"""Of one that nobody takes back; as long as gdnsd keeps it."""


def name_of(record: str, proof: str, zone: str) -> str:
    """The name that gdnsd is told, for the record that lego wants.

    Raises:
        AgentError: gdnsd cannot answer that.
    """
    record = record.lower().removesuffix(".")
    if not re.fullmatch(r"[A-Za-z0-9_-]{43}", proof):
        raise AgentError(f"{proof!r} is no proof of ACME")
    if not re.fullmatch(rf"{PREFIX[:-1]}(\.[a-z0-9][a-z0-9-]*)*\.{re.escape(zone)}", record):
        raise AgentError(f"{record} is no challenge in the zone {zone}: make it a CNAME of {PREFIX}{zone}")
    return record.removeprefix(PREFIX)


def put(name: str, proof: str) -> None:
    """Have the watchers find it."""
    CHALLENGES_DIRECTORY.default.mkdir(mode=0o700, exist_ok=True)
    replace_file(CHALLENGES_DIRECTORY.default / proof, name, sync=False)


def take_back(proof: str) -> None:
    """No further gdnsd gets it."""
    (CHALLENGES_DIRECTORY.default / proof).unlink(missing_ok=True)


def wanted_here() -> dict[str, str]:
    """The name by its proof."""
    found = {}
    for path in CHALLENGES_DIRECTORY.default.glob("[!.]*"):
        with contextlib.suppress(FileNotFoundError):
            if time.time() - path.stat().st_mtime < LIFE_SECONDS:
                found[path.name] = path.read_text(encoding="utf-8")
    return found


def show(name: str, proof: str) -> None:
    """Have this node's gdnsd answer it.

    Raises:
        AgentError: gdnsd does not run.
    """
    # A proof may begin with a hyphen.
    run_command(["gdnsdctl", "-o", "--", "acme-dns-01", name, proof], 5.0)
