# SPDX-License-Identifier: GPL-3.0-or-later
"""The contract of certificates by ACME."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.contract import Contract, Place, Switch

ENABLED = Switch(
    name="acme_enabled",
    default=False,
    what="whether the nodes order and renew their certificate",
    setting=True,
    changeable=True,
)
SETTINGS_FILE = Place(
    name="acme_settings_file",
    default=Path("/etc/trivet/acme.json"),
    what="0600, written by role `acme`: the authority, the account and the names",
)
STATE_FILE = Place(
    name="acme_state_file",
    default=Path("/var/lib/trivet/acme.json"),
    what="when this node last looked after its certificate, and what went wrong",
)

CONTRACT = Contract(service="acme", places=(SETTINGS_FILE, STATE_FILE), enabled=ENABLED, secrets=("acme_secret",))
