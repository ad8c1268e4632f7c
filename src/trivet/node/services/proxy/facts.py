# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's HAProxy."""

from __future__ import annotations

from dataclasses import dataclass

from trivet.node.health.facts import ServiceFacts

WRITER_BACKEND = "db_writer"
HOLD_SERVER = "hold"
"""A backend's fallback server: the port that holds connections until a real server is available."""
HOLD_SWITCHES = "handover"
"""Has one server as a switch for each backend that can be held. Maintenance means that the backend is held."""


@dataclass(frozen=True, kw_only=True)
class ProxyServer:
    """One server of one backend, as this node's HAProxy sees it."""

    backend: str
    server: str
    server_id: int
    status: str
    """As HAProxy writes it: ``UP``, ``DRAIN``, ``MAINT``, ``DOWN 1/2``, ``no check`` …"""
    backup: bool = False
    sessions: int = 0
    queue: int = 0
    last_check: str = ""

    @property
    def usable(self) -> bool:
        """Whether HAProxy sends new connections to it. A ``DRAIN`` server gets only sticky ones."""
        return self.status.startswith(("UP", "no check"))


@dataclass(frozen=True, kw_only=True)
class Certificate:
    """The certificate that HAProxy serves for HTTPS."""

    ends: float
    """Epoch seconds."""
    self_signed: bool = False


@dataclass(frozen=True, kw_only=True)
class ProxiesFacts(ServiceFacts):
    NAME = "proxies"

    servers: tuple[ProxyServer, ...] = ()
    sticky_writer: str | None = None
    """The server name in the stick table of ``db_writer``. None if the table is empty."""
    version: str = ""
    uptime_seconds: int = 0
    """The uptime of the current worker. A reload starts a new one."""
    older_seconds: float = 0.0
    """How many seconds after this worker started the configuration file was modified, or 0."""
    certificate: Certificate | None = None
    """None on a web node, which has no public frontend."""
    checked_seconds: int | None = None
    """Seconds since a balancer last requested the health page. None if this worker has had no such request."""

    def backend(self, name: str) -> tuple[ProxyServer, ...]:
        """Return the servers of one backend, in HAProxy's order."""
        return tuple(server for server in self.servers if server.backend == name)

    def usable_servers(self, backend: str) -> list[ProxyServer]:
        return [item for item in self.backend(backend) if item.usable and item.server != HOLD_SERVER]


FACTS = ProxiesFacts
