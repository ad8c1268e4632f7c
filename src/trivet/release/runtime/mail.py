# SPDX-License-Identifier: GPL-3.0-or-later
"""Where messages of an application go: to the queue of its own machine, where the inventory names a relay."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from trivet.release.runtime.access import HOST

RELAY = "base_mail_relay_host"
"""The inventory's variable. Without it no message leaves: so Staging and branches, which have none, write to nobody."""

PORT, USER, PASSWORD = "base_mail_relay_port", "base_mail_relay_user", "base_mail_relay_password"
SUBMISSION_PORT = 587
"""Unless the inventory names another (RFC 6409)."""


def relay_of(variables: Mapping[str, Any]) -> tuple[str, int] | None:
    """Host and port of the relay; None where none is named, or only a play knows it."""
    host, port = str(variables.get(RELAY) or ""), str(variables.get(PORT, SUBMISSION_PORT))
    return (host, int(port)) if host and "{" not in host and port.isdecimal() else None


def smtp_host(variables: Mapping[str, Any]) -> str:
    """The mail server of the application; empty where no message may leave.

    Args:
        variables: of the inventory.
    """
    return HOST if variables.get(RELAY) else ""


def blocked_port(provider: str, variables: Mapping[str, Any]) -> str:
    """A warning if the provider blocks the relay's port by default; else empty."""
    if provider == "hetzner" and variables.get(RELAY) and str(variables.get(PORT)) in ("25", "465"):
        return f"Hetzner blocks outgoing port {variables[PORT]} unless you ask its support; use port 587 of the relay"
    return ""
