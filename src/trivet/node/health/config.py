# SPDX-License-Identifier: GPL-3.0-or-later
"""A node's configuration: ``node.json``, and the fixed paths from the service specs."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.node.health import formats
from trivet.node.specs import database, files, gateway, host, redis, search
from trivet.node.specs.registry import SPECS, terms_of
from trivet.node.specs.service_spec import Machines, SettingValues

NODE_FILE = host.NODE_FILE.default
HAPROXY_SOCKET = gateway.HAPROXY_SOCKET.default
MARIADB_SOCKET = database.SOCKET.default
MARIADB_DIRECTORY = database.DATA_DIRECTORY.default
REDIS_DIRECTORY = redis.DATA_DIRECTORY.default
SWITCHOVER_TABLE = gateway.SWITCHOVER_TABLE
FIREWALL_TABLE = gateway.FIREWALL_TABLE
PENDING_DIRECTORIES = {
    "reload": host.PENDING_RELOAD_DIRECTORY.default,
    "restart": host.PENDING_RESTART_DIRECTORY.default,
}
"""Where ``trivet.commerce.files`` marks the services that need a reload or a restart."""
DRAIN_DIRECTORY = host.DRAIN_DIRECTORY.default
DISABLED_UNITS_DIRECTORY = host.DISABLED_UNITS_DIRECTORY.default
PAUSE_DIRECTORY = host.PAUSE_DIRECTORY.default
HEALER_UNIT = "trivet-heal"
PAUSE_FLAG = "agent"
"""The only flag in ``PAUSE_DIRECTORY``. It pauses repairs on this node."""
ANNOUNCED_DIRECTORY = host.ANNOUNCED_DIRECTORY.default
ANNOUNCED_FLAG = "application"
"""The only flag in ``ANNOUNCED_DIRECTORY``. It allows this node to return a status other than 200."""
NOMINATION_DIRECTORY = redis.NOMINATION_DIRECTORY.default
GATEWAY_DIRECTORY = gateway.GATEWAY_DIRECTORY.default
KEEPALIVED_ALIVE = gateway.KEEPALIVED_ALIVE.default
LEASE_FILE = host.LEASE_FILE.default
SEARCH_ALLOCATION = search.ALLOCATION
SEARCH_ALLOCATION_FLAG = search.ALLOCATION_FLAG


@dataclass(frozen=True)
class Member:
    """A service node of the environment."""

    name: str
    node_id: int
    address: str


@dataclass(frozen=True)
class NodeConfig:
    """The content of ``node.json``."""

    environment: str
    name: str
    node_id: int
    address: str
    interface: str
    members: tuple[Member, ...]
    gateways: tuple[str, ...] = ()
    terms: SettingValues = field(default_factory=SettingValues)
    redis_password: str = ""
    domain: str = "localhost"
    health_page: str = "/"
    """The application path that must return 200 on this node."""
    log_directory: Path | None = None
    """The application's log directory, on the node's local disk."""
    heals: bool = False
    """Whether ``trivet-heal`` should run here. False if ``node.json`` is from a release without this key."""
    lab: str = ""
    """The name of the node's lab. Empty outside labs."""
    edges: tuple[str, ...] = ()
    """The names of the environment's edges."""

    @property
    def label(self) -> str:
        """The ENV argument for commands. A lab's ``environment`` is that of the environment it imitates."""
        return self.lab or self.environment

    @property
    def web_only(self) -> bool:
        """Whether this is a web node, which runs the application but is not a member of any cluster."""
        return self.name not in {member.name for member in self.members}

    @property
    def units(self) -> tuple[str, ...]:
        """The systemd units that should run on this node. ``php-fpm`` matches any version."""
        runs = {
            Machines.ALL: True,
            Machines.MEMBERS: not self.web_only,
            Machines.QUORUM: not self.web_only and len(self.members) > 1,
        }
        units = (unit for unit in self.terms.units(SPECS) if runs[unit.machines])
        return (*map(self.terms.unit_name, units), *((HEALER_UNIT,) if self.heals else ()))

    @property
    def written_directories(self) -> tuple[Path, ...]:
        """The directories that services write to. Each may be a separate file system, or be absent on this node."""
        engine = Path("/var/lib") / self.terms[search.ENGINE]
        brick = self.terms[files.BRICK]
        logs = () if self.log_directory is None else (self.log_directory,)
        return (Path("/"), brick, Path("/var"), MARIADB_DIRECTORY, REDIS_DIRECTORY, engine, *logs)

    @classmethod
    def from_mapping(cls, data: Mapping[str, Any]) -> NodeConfig:
        """Parse the content of ``node.json``. Raise ``ValueError`` if a key is missing or invalid."""
        formats.NODE_SETTINGS.checked(data)
        try:
            application = dict(data.get("application") or {})
            return cls(
                environment=str(data["environment"]),
                name=str(data["name"]),
                node_id=int(data["id"]),
                address=str(data["address"]),
                interface=str(data["interface"]),
                members=tuple(
                    Member(str(node["name"]), int(node["id"]), str(node["address"])) for node in data["nodes"]
                ),
                gateways=tuple(str(address) for address in data.get("gateways") or ()),
                terms=terms_of(configured_settings(data)),
                redis_password=str(data.get("redis_password") or ""),
                domain=str(data.get("domain") or "localhost"),
                health_page=str(application.get("health_page") or "/"),
                log_directory=Path(application["log_directory"]) if application.get("log_directory") else None,
                heals=data.get("heals") is True,
                lab=str(data.get("lab") or ""),
                edges=tuple(map(str, data.get("edges") or ())),
            )
        except (KeyError, TypeError, ValueError) as error:
            raise ValueError(f"invalid node configuration: {error!r}") from error

    @classmethod
    def load(cls, path: Path = NODE_FILE) -> NodeConfig:
        """Read ``node.json``. Raise ``OSError`` if it is unreadable, and ``ValueError`` if it is invalid."""
        return cls.from_mapping(json.loads(path.read_text(encoding="utf-8")))


def configured_settings(data: Mapping[str, Any]) -> dict[str, object]:
    """Return the settings in ``node.json``. Older releases stored only the search engine, under a top-level key."""
    legacy = {search.ENGINE.name: data["search_engine"]} if data.get("search_engine") else {}
    return {**legacy, **(data.get("settings") or {})}
