# SPDX-License-Identifier: GPL-3.0-or-later
"""Outgoing mail settings: an application uses its node's local queue if the inventory sets a relay."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from trivet.release.runtime.access import HOST

RELAY = "base_mail_relay_host"
"""Inventory variable. Without it no mail is sent, which keeps staging and branch environments from sending any."""

PORT, USER, PASSWORD = "base_mail_relay_port", "base_mail_relay_user", "base_mail_relay_password"
SUBMISSION_PORT = 587
"""The default relay port (RFC 6409)."""


def relay_address(variables: Mapping[str, Any]) -> tuple[str, int] | None:
    """Return the relay's host and port; None if none is set or only Ansible can evaluate it."""
    host, port = str(variables.get(RELAY) or ""), str(variables.get(PORT, SUBMISSION_PORT))
    return (host, int(port)) if host and "{" not in host and port.isdecimal() else None


def smtp_host(variables: Mapping[str, Any]) -> str:
    """Return the application's mail server; empty if the inventory variables set no relay."""
    return HOST if variables.get(RELAY) else ""


def blocked_port(provider: str, variables: Mapping[str, Any]) -> str:
    """Return a warning if the provider blocks the relay's port by default, otherwise an empty string."""
    if provider == "hetzner" and variables.get(RELAY) and str(variables.get(PORT)) in ("25", "465"):
        return f"Hetzner blocks outgoing port {variables[PORT]} unless you ask its support; use port 587 of the relay"
    return ""
