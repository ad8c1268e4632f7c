# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings that the ``dns`` role writes."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass, field

from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.specs.dns import SETTINGS_FILE


@dataclass(frozen=True, kw_only=True)
class Settings:
    """DNS failover settings, identical on all nodes.

    Attributes:
        publisher: empty in a lab, which must not update the zone of the shop that it copies.
        moving: gateway addresses. Every node has them on ``lo``, so only the current holder can check one.
        fixed: addresses of other machines, such as a load balancer. Every node checks them.
        edges: edge addresses by DNS name. They are published under no other name.
        secret: the key that signs the watchers' reports.
    """

    publisher: str
    zone: str
    names: list[str]
    ttl_seconds: int
    moving: list[str]
    fixed: list[str]
    secret: str = field(repr=False)
    edges: dict[str, list[str]] = field(default_factory=dict)
    server: str = ""
    server_port: int = 53
    key_name: str = ""
    key_algorithm: str = ""
    key_secret: str = field(default="", repr=False)
    command: str = field(default="", repr=False)
    command_environment: dict[str, object] = field(default_factory=dict, repr=False)

    @classmethod
    def load(cls) -> Settings:
        """Read the settings file. Raise AgentError if DNS failover is not enabled."""
        if not SETTINGS_FILE.default.exists():
            raise AgentError("DNS failover is not enabled on this node; set dns_enabled and converge")
        data = formats.NODE_SETTINGS.checked(json.loads(SETTINGS_FILE.default.read_text(encoding="utf-8")))
        return cls(**formats.known_keys(cls, data))

    @property
    def addresses(self) -> tuple[str, ...]:
        """All addresses except those of edges."""
        return (*self.moving, *self.fixed)

    @property
    def edge_addresses(self) -> tuple[str, ...]:
        return tuple(dict.fromkeys(address for addresses in self.edges.values() for address in addresses))

    def split_addresses(self, answers: Sequence[str]) -> tuple[list[str], dict[str, list[str]]]:
        """Split addresses into those for ``names`` and those for each edge name, which fall back to the former."""
        general = [address for address in answers if address in self.addresses]
        return general, {
            name: [address for address in addresses if address in answers] or general
            for name, addresses in self.edges.items()
        }
