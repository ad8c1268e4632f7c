# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's gateway addresses."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.health.facts import Flag, ServiceFacts

KEEPALIVED_TIMEOUT_SECONDS = 10.0
"""keepalived counts as hung after this time without a heartbeat. It sends one every three seconds."""


@dataclass(frozen=True, kw_only=True)
class GatewayFacts(ServiceFacts):
    NAME = "gateway"

    held: tuple[str, ...] = ()
    """The gateway addresses on the node's interface. Addresses that are only on ``lo`` do not count."""
    keepalived: str = "unknown"
    haproxy: str = "unknown"
    """The systemd states of both units: active, reloading, activating, inactive, failed …"""
    handover: bool = False
    """Whether the nftables table for switchovers (``inet trivet_handover``) exists."""
    firewall: bool | None = None
    """Whether the firewall's table (``inet trivet``) is loaded. None if an older agent did not report it."""
    forwards: dict[str, Flag] = field(default_factory=dict)
    """Gateway addresses whose new connections this node forwards."""
    releases: dict[str, Flag] = field(default_factory=dict)
    """Gateway addresses that this node must not take."""
    keepalived_silent: float | None = None
    """Seconds since keepalived's last heartbeat. None if there has been none since boot."""

    @property
    def keepalived_error(self) -> str | None:
        """An error if keepalived is running but hung. It then keeps addresses that another node has taken over."""
        if self.keepalived != "active" or (self.keepalived_silent or 0.0) <= KEEPALIVED_TIMEOUT_SECONDS:
            return None
        return f"no answer in {self.keepalived_silent:.0f} s"


FACTS = GatewayFacts
