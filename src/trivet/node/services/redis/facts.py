# SPDX-License-Identifier: GPL-3.0-or-later
"""Facts about a node's Redis instances and Sentinel."""

from __future__ import annotations

from dataclasses import dataclass, field

from trivet.node.health.facts import ServiceFacts

_MISSING = "no facts were collected"


@dataclass(frozen=True, kw_only=True)
class RedisReplica:
    """A replica as listed by its primary."""

    address: str
    port: int
    state: str
    """``online``, or ``wait_bgsave`` and ``send_bulk`` during a full resync."""
    offset: int = 0
    lag_seconds: int = 0


@dataclass(frozen=True, kw_only=True)
class RedisInstance(ServiceFacts):
    role: str = ""
    """``master`` or ``slave``, as Redis reports it."""
    loading: bool = False
    offset: int = 0
    """Replication offset: written (primary) or applied (replica), in bytes."""
    replicas: tuple[RedisReplica, ...] = ()
    primary_address: str = ""
    primary_link_up: bool = False
    primary_sync_in_progress: bool = False
    failover_state: str = "no-failover"
    used_memory: int = 0
    max_memory: int = 0
    """Bytes; ``max_memory`` 0 means unlimited."""
    uncounted_memory: int = 0
    """The part of ``used_memory`` that does not count toward ``max_memory``: replica buffers."""

    @property
    def is_working_primary(self) -> bool:
        return self.error is None and self.role == "master" and not self.loading

    @property
    def memory_percent(self) -> float:
        """Usage as Redis counts it for eviction; 0 if memory is unlimited."""
        counted = max(0, self.used_memory - self.uncounted_memory)
        return 100 * counted / self.max_memory if self.max_memory > 0 else 0.0


@dataclass(frozen=True, kw_only=True)
class SentinelView(ServiceFacts):
    """The local Sentinel's view of one instance."""

    address: str = ""
    port: int = 0
    flags: tuple[str, ...] = ()
    failover_state: str = "none"
    other_sentinels: int = 0
    quorum: str = ""
    """The reply to ``SENTINEL CKQUORUM``. Starts with OK or an error code."""
    tilt: bool = False


@dataclass(frozen=True, kw_only=True)
class RedisFacts(ServiceFacts):
    NAME = "redis"

    instances: dict[str, RedisInstance] = field(default_factory=dict)
    sentinels: dict[str, SentinelView] = field(default_factory=dict)

    def instance(self, name: str) -> RedisInstance:
        """Return an instance's facts, inheriting the error if Redis could not be queried at all."""
        if self.error is not None:
            return RedisInstance(error=self.error, down=self.down)
        return self.instances.get(name, RedisInstance(error=_MISSING))

    def sentinel(self, name: str) -> SentinelView:
        if self.error is not None:
            return SentinelView(error=self.error, down=self.down)
        return self.sentinels.get(name, SentinelView(error=_MISSING))

    def is_failing_over(self, name: str) -> bool:
        """Return whether a Sentinel failover or a Redis ``FAILOVER`` is in progress."""
        sentinel = self.sentinel(name)
        return (
            "failover_in_progress" in sentinel.flags
            or sentinel.failover_state not in ("none", "no-failover", "")
            or self.instance(name).failover_state != "no-failover"
        )


FACTS = RedisFacts
