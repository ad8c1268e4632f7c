# SPDX-License-Identifier: GPL-3.0-or-later
"""Service spec of ACME certificates."""

from __future__ import annotations

from pathlib import Path

from trivet.node.specs.service_spec import Place, ServiceSpec, optional_service

ENABLED = optional_service("acme_enabled", "whether the nodes order and renew their certificate")
SETTINGS_FILE = Place(
    name="acme_settings_file",
    default=Path("/etc/trivet/acme.json"),
    what="0600, written by role `acme`: certificate authority, account and domains",
)
STATE_FILE = Place(
    name="acme_state_file",
    default=Path("/var/lib/trivet/acme.json"),
    what="time and error of this node's last renewal check",
)

SPEC = ServiceSpec(service="acme", places=(SETTINGS_FILE, STATE_FILE), enabled=ENABLED, secrets=("acme_secret",))
