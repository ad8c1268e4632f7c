# SPDX-License-Identifier: GPL-3.0-or-later
"""Modify the demo shop between releases, and check the state of the nodes after a deploy."""

from __future__ import annotations

import json
import time
from pathlib import Path

from tests.failures.commands import on
from trivet.machines.lab import LabState
from trivet.node.common import standby

PAGE = "templates/home.phtml"
SCHEMA = "src/Setup/Schema.php"
FIRST_STEP = "        4 => 'CREATE INDEX"


def change_page(shop: Path, words: str) -> None:
    """Change the code, but not the database schema."""
    page = shop / PAGE
    page.write_text(page.read_text(encoding="utf-8") + f"<!-- {words} -->\n", encoding="utf-8")


def change_schema(shop: Path) -> None:
    """Add a schema migration, so that the next deploy holds requests."""
    schema = shop / SCHEMA
    text = schema.read_text(encoding="utf-8")
    # A reused lab has already applied the steps of earlier tests.
    number = int(time.time())
    column = f"        {number} => 'ALTER TABLE store_order ADD COLUMN IF NOT EXISTS note{number} INT NULL',\n"
    schema.write_text(text.replace(FIRST_STEP, column + FIRST_STEP), encoding="utf-8")


def serving(lab: LabState) -> set[str]:
    """Return the active instances of all nodes."""
    return {on(node.name, "readlink /etc/trivet/application/current || true").strip() for node in lab.nodes}


def leaves_nothing(lab: LabState) -> None:
    """Assert that no flag, hook, second instance, second worker or candidate nginx configuration remains."""
    for node in lab.nodes:
        assert json.loads(on(node.name, "trivet-agent flags list"))["flags"] == []
        units = on(node.name, "systemctl list-units --plain --no-legend 'trivet-app@*' 'trivet-hook-*'")
        on_standby = on(node.name, f"cat {standby.FILE} || true").split()
        assert len([line for line in units.splitlines() if line.split()[0] not in on_standby]) == 1, units
        workers = on(node.name, "systemctl list-units --plain --no-legend 'trivet-worker@*'")
        assert len(workers.splitlines()) == 1, workers
        assert on(node.name, "ls /etc/nginx/trivet").split() == ["serving.conf"]
