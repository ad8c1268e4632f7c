# SPDX-License-Identifier: GPL-3.0-or-later
"""What role ``dns`` says."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import dataclass, field

from trivet.node.common.errors import AgentError
from trivet.node.health import formats
from trivet.node.specs.dns import SETTINGS_FILE


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The same on all nodes.

    Attributes:
        publisher: empty in a lab, which must not write to the zone of the shop that it is like.
        moving: gateway addresses. Every node has them on ``lo``, so only the holder can tell whether one answers.
        fixed: addresses of other machines, which every node asks: a balancer's, and any further ones.
        edges: by a name of their own, the addresses of edges. No other name has them.
        secret: signs the reports of the watchers.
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
        """Raises ``AgentError`` where the environment has none."""
        if not SETTINGS_FILE.default.exists():
            raise AgentError("this node keeps no names: set dns_enabled and converge")
        data = formats.NODE_SETTINGS.checked(json.loads(SETTINGS_FILE.default.read_text(encoding="utf-8")))
        return cls(**formats.known_keys(cls, data))

    @property
    def addresses(self) -> tuple[str, ...]:
        """All that any name may have."""
        return (*self.moving, *self.fixed)

    @property
    def edge_addresses(self) -> tuple[str, ...]:
        """Each once."""
        return tuple(dict.fromkeys(address for addresses in self.edges.values() for address in addresses))

    def divided(self, answers: Sequence[str]) -> tuple[list[str], dict[str, list[str]]]:
        """The addresses of ``names``, and those of each name of edges. One whose edges are all dead has the former."""
        general = [address for address in answers if address in self.addresses]
        living = {name: [one for one in addresses if one in answers] for name, addresses in self.edges.items()}
        return general, {name: addresses or general for name, addresses in living.items()}
