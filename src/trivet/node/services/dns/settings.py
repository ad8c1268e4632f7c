# SPDX-License-Identifier: GPL-3.0-or-later
"""What role ``dns`` says."""

from __future__ import annotations

import json
from dataclasses import dataclass, field

from trivet.node.common.errors import AgentError
from trivet.node.contracts.dns import SETTINGS_FILE
from trivet.node.health import formats


@dataclass(frozen=True, kw_only=True)
class Settings:
    """The same on all nodes.

    Attributes:
        publisher: empty in a lab, which must not write to the zone of the shop that it is like.
        moving: gateway addresses. Every node has them on ``lo``, so only the holder can tell whether one answers.
        fixed: addresses of other machines, which every node asks: a balancer's, and any further ones.
        secret: signs the reports of the watchers.
    """

    publisher: str
    zone: str
    names: list[str]
    ttl_seconds: int
    moving: list[str]
    fixed: list[str]
    secret: str = field(repr=False)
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
        """All that may be in an answer."""
        return (*self.moving, *self.fixed)
