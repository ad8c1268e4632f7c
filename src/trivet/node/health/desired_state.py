# SPDX-License-Identifier: GPL-3.0-or-later
"""The desired state of an environment, against which its health is assessed."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.specs.service_spec import SettingValues


@dataclass(frozen=True)
class ExpectedNode:
    """A node that the environment should have.

    A web node that is not ``in_service`` is being added or removed, and should not be in any HAProxy.
    """

    name: str
    address: str
    in_service: bool = True
    shell: str = ""
    """The command prefix that runs a command on the node, if ``ssh ADDRESS`` does not work."""


@dataclass(frozen=True)
class Thresholds:
    """The limits at which low resources or lag are reported."""

    disk_free_percent: float = 5.0
    inodes_free_percent: float = 5.0
    memory_available_percent: float = 4.0
    clock_seconds: float = 0.5
    """The maximum certain clock offset, from another node or from the time server."""
    replica_lag_bytes: int = 4 * 1024 * 1024
    replica_lag_seconds: int = 10
    redis_full_percent: float = 97.0
    """For an instance without eviction, which will soon reject all writes."""
    redis_filling_percent: float = 85.0
    """The usage at which a note is shown, while there is still time to add memory."""


@dataclass(frozen=True)
class DesiredState:
    """The desired state of an environment: three service nodes, or a single one without a Sentinel quorum.

    ``nodes`` are the cluster members. ``web_nodes`` run only the web tier.
    """

    environment: str
    nodes: tuple[ExpectedNode, ...]
    gateways: tuple[str, ...] = ()
    """The n-th address has the n-th node as its home."""
    redis_instances: tuple[str, ...] = ("cache", "session")
    terms: SettingValues = field(default_factory=SettingValues)
    thresholds: Thresholds = field(default_factory=Thresholds)
    label: str = ""
    """The ENV argument for commands, if it differs from the environment's name."""
    web_nodes: tuple[ExpectedNode, ...] = ()
    served_by_release: bool = False
    """Whether no role installs an application, so that there is none before the first deploy."""
    checked_within_seconds: int | None = None
    """The longest allowed time between a balancer's health checks of a node. None without a balancer."""
    lacks_backups: bool = False
    lacks_redundancy: bool = False

    @property
    def argument(self) -> str:
        """The ENV argument for commands."""
        return self.label or self.environment

    @property
    def count(self) -> int:
        """The expected number of cluster members."""
        return len(self.nodes)

    @property
    def machines(self) -> tuple[ExpectedNode, ...]:
        """All expected nodes, service nodes first."""
        return self.nodes + self.web_nodes

    def address_of(self, node: str) -> str:
        """Return a node's address. Raise ``KeyError`` for an unknown node."""
        return {item.name: item.address for item in self.machines}[node]

    def shell_of(self, node: str) -> str:
        """Return the command prefix that runs a command on a node. Raise ``KeyError`` for an unknown node."""
        return {item.name: item.shell for item in self.machines}[node] or f"ssh {self.address_of(node)}"

    def node_at(self, name_or_address: str) -> str | None:
        matches = (item.name for item in self.nodes if name_or_address in (item.name, item.address))
        return next(matches, None)

    def home_of(self, gateway: str) -> str | None:
        """Return a gateway address's home node, or None if there are more addresses than nodes."""
        position = self.gateways.index(gateway)
        return self.nodes[position].name if position < len(self.nodes) else None
