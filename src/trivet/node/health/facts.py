# SPDX-License-Identifier: GPL-3.0-or-later
"""The facts that a node reports about itself. Collectors gather them, and health rules assess them.

This module has the host facts. Each service defines its own in :mod:`trivet.node.services`. All have the fields
``error`` (why the collection failed) and ``down`` (the service is known to be stopped). An error without ``down`` means
that the state is unknown, which never counts as healthy.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field, replace
from enum import StrEnum
from typing import Any, ClassVar, TypeVar

NOT_COLLECTED = "not collected"


@dataclass(frozen=True, kw_only=True)
class Flag:
    """Temporary state on a node or cluster, with its owner, start and expiry.

    Times are epoch seconds, or None if not recorded. A flag without ``expires`` never expires.
    """

    owner: str = "unknown"
    since: float | None = None
    expires: float | None = None


@dataclass(frozen=True, kw_only=True)
class ServiceFacts:
    NAME: ClassVar[str] = ""
    """The key under which a node reports these facts. Empty for nested facts."""

    error: str | None = None
    down: bool = False


@dataclass(frozen=True, kw_only=True)
class Disk:
    """Free space on a file system, relative to what an unprivileged user may use."""

    free_percent: float
    free_mib: int
    free_inodes_percent: float


@dataclass(frozen=True, kw_only=True)
class Drain(Flag):
    reason: str = ""


class LeaseMode(StrEnum):
    """Which other work a lease excludes.

    A ``repair`` and a ``no-change`` lease, such as a backup's, may be held at the same time. No other pair may.
    """

    HANDS_OFF = "hands-off"
    """Excludes all other work on the environment, including repairs."""
    NO_CHANGE = "no-change"
    """Excludes changes, but not repairs."""
    REPAIR = "repair"
    """Taken by a healer for a repair that affects the cluster."""


RELOAD, RESTART = "reload", "restart"


@dataclass(frozen=True, kw_only=True)
class Pending:
    """A configuration change that the service has not loaded yet."""

    service: str
    kind: str
    """``reload``: the next converge applies it. ``restart``: the next rollout does."""
    reason: str = ""
    since: float | None = None
    """Epoch seconds, or None if not recorded."""


@dataclass(frozen=True, kw_only=True)
class Vote(Flag):
    """This node's vote in the environment's lease."""

    purpose: str = ""
    mode: str = LeaseMode.HANDS_OFF
    """A :class:`LeaseMode`. An older agent's vote has none, and excludes all other work."""


@dataclass(frozen=True, kw_only=True)
class HostFacts(ServiceFacts):
    NAME = "host"

    hostname: str = ""
    clock: float = 0.0
    """The wall clock at collection time, in epoch seconds."""
    clock_source: str | None = None
    """chrony's time source. None if chrony is not running or not synchronized."""
    clock_offset_seconds: float | None = None
    load: tuple[float, float, float] = (0.0, 0.0, 0.0)
    vcpus: int = 0
    memory_mib: int = 0
    memory_available_mib: int = 0
    disks: dict[str, Disk] = field(default_factory=dict)
    """The file systems that services write to, each keyed by one of its directories."""
    package_lock: bool = False
    failed_units: tuple[str, ...] = ()
    uptime_seconds: float = 0.0
    kernel: str = ""
    pending: tuple[Pending, ...] = ()
    """The services that need a reload or a restart."""
    drains: dict[str, Drain] = field(default_factory=dict)
    disabled_units: dict[str, Flag] = field(default_factory=dict)
    """The units that are temporarily disabled at boot."""
    vote: Vote | None = None
    """None if the vote is free or expired."""
    pause: Flag | None = None
    """The active flag that pauses repairs on this node, if any."""
    announced: Flag | None = None
    """The active announcement, such as a deploy's, that the application may return a status other than 200."""
    units: dict[str, str] = field(default_factory=dict)
    """The systemd states of the units that should run here. ``php-fpm`` is the installed version."""
    falls: dict[str, tuple[float, ...]] = field(default_factory=dict)
    """The times of systemd's recent automatic restarts (epoch seconds), by unit."""
    mail_waiting: int = 0
    """The number of messages that the relay has not accepted yet."""
    mail_waiting_since: float | None = None
    """When the oldest of them arrived, in epoch seconds."""
    mail_bounced: int = 0
    """The number of messages in the last day that the relay rejected, or that expired in the queue."""
    key_expiries: dict[str, float] = field(default_factory=dict)
    """When the signing key of each package source expires (epoch seconds), by the source's inventory variable."""


@dataclass(frozen=True, kw_only=True)
class IdentityFacts(ServiceFacts):
    """The identity that this node was configured with. Not a service: nothing here is measured."""

    NAME = "identity"

    environment: str = ""
    node_id: int = 0
    address: str = ""
    gateways: tuple[str, ...] = ()
    settings: dict[str, str] = field(default_factory=dict)
    """The immutable service settings. Empty if an older agent reported them."""


Facts = TypeVar("Facts", bound=ServiceFacts)


def by_name(*facts: ServiceFacts) -> dict[str, ServiceFacts]:
    return {item.NAME: item for item in facts}


@dataclass(frozen=True, kw_only=True)
class NodeFacts:
    """All facts of one node, from one collection."""

    node: str
    address: str = ""
    seconds: float = 0.0
    """How long the collection took."""
    age_seconds: float = 0.0
    """The age of the oldest facts. 0 unless some come from the healer's cache."""
    services: Mapping[str, ServiceFacts] = field(default_factory=dict)
    """By name. Use :meth:`of` to get those of one service."""
    host: HostFacts = HostFacts(error=NOT_COLLECTED)
    identity: IdentityFacts = IdentityFacts(error=NOT_COLLECTED)
    asked_at: float | None = None
    answered_at: float | None = None
    """The caller's clock before and after the request, in epoch seconds. They bound the node's clock offset."""

    def of(self, kind: type[Facts]) -> Facts:
        """Return the facts of one service. If they were not collected, their ``error`` says so."""
        facts = self.services.get(kind.NAME)
        return facts if isinstance(facts, kind) else kind(error=NOT_COLLECTED)

    def to_dict(self) -> dict[str, Any]:
        """Return the facts as JSON data, which ``trivet.node.status.facts.facts_from_dict`` reads."""
        node_facts = asdict(replace(self, services={}))
        del node_facts["services"]
        return {**node_facts, **{name: asdict(facts) for name, facts in self.services.items()}}

    def drained(self, service: str) -> Drain | None:
        """Return the active drain flag for ``service`` on this node, if any."""
        drain = self.host.drains.get(service) or self.host.drains.get("all")
        if drain is None or (drain.expires is not None and drain.expires <= self.host.clock):
            return None
        return drain


@dataclass(frozen=True)
class Unreachable:
    """Replaces the facts of a node that did not respond."""

    reason: str
    is_set_up: bool = True
    """Whether the agent is installed on the node."""


ClusterFacts = Mapping[str, NodeFacts | Unreachable]
"""The facts of all nodes, by node name."""


def reachable_nodes(facts: ClusterFacts) -> dict[str, NodeFacts]:
    return {name: node for name, node in facts.items() if not isinstance(node, Unreachable)}
