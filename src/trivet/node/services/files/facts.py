# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's GlusterFS."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.health.facts import ServiceFacts


@dataclass(frozen=True, kw_only=True)
class Peer:
    """Another member of the storage pool."""

    name: str
    connected: bool
    state: str = ""


@dataclass(frozen=True, kw_only=True)
class BrickHeal:
    """One brick's heal backlog. The counts are None if the brick did not respond."""

    brick: str
    connected: bool
    pending: int | None = None
    split_brain: int | None = None


@dataclass(frozen=True, kw_only=True)
class FilesFacts(ServiceFacts):
    NAME = "files"

    glusterd: str = "unknown"
    peers: tuple[Peer, ...] = ()
    volume_status: str = ""
    replicas: int = 0
    brick_online: bool = False
    """The local brick process is running."""
    self_heal_online: bool = False
    heal_asked: bool = True
    """False if this health check left the heal query to another node."""
    heal: tuple[BrickHeal, ...] = ()
    heal_error: str | None = None
    """Why the heal query failed. None if it succeeded, or if the volume has a single replica."""
    heal_index_empty: bool = False
    """Whether the local brick is known to list no file to heal. If that holds on all nodes, no heal query is needed."""
    bricks_unheard: tuple[str, ...] = ()
    """Addresses of the bricks that the local mount is not connected to."""
    mounted: bool = False
    writable: bool = False
    mount_error: str | None = None
    mount_timed_out: bool = False
    written: float | None = None
    previous: float | None = None
    """This node's write marks, in epoch seconds of its own clock: the one just written, and the one from two writes
    earlier, which every node must have seen. Both are None if the current mark was too recent to replace."""
    seen: dict[str, float] = field(default_factory=dict)
    """Each node's latest mark as read through the local mount."""


FACTS = FilesFacts
