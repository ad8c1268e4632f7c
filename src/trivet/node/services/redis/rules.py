# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for each Redis instance: one primary, synced replicas, and Sentinels that agree and have a quorum."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from trivet.node.health.cluster import Cluster, Rules, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.services.proxy.findings import hold_findings
from trivet.node.services.redis.facts import RedisFacts, RedisInstance, SentinelView
from trivet.node.services.redis.roles import redis_primaries

SERVICE = "redis"
_NEVER_EVICTS = ("session",)
"""Instances that reject writes when full (``noeviction``). The cache evicts keys instead."""


def findings(cluster: Cluster) -> Iterator[Finding]:
    for name in cluster.expectation.redis_instances:
        for finding in _InstanceChecker(cluster, name).findings():
            yield replace(finding, reason=f"{name}: {finding.reason}")


class _InstanceChecker:
    """Checks one instance across all nodes."""

    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.name = cluster, name
        self.members = {node: facts.of(RedisFacts) for node, facts in cluster.members()}
        self.primaries = redis_primaries(dict(cluster.members()), name)
        self.primary = self.primaries[0] if len(self.primaries) == 1 else None
        self.uses_sentinel = cluster.expectation.count > 1
        self.is_failing_over = any(redis.is_failing_over(name) for redis in self.members.values())
        self.busy_or_broken = State.BUSY if self.is_failing_over else State.BROKEN

    def findings(self) -> Iterator[Finding]:
        for node, redis in self.members.items():
            yield from self._check_instance(node, redis.instance(self.name))
            yield from self._check_memory(node, redis.instance(self.name))
            if self.uses_sentinel:
                yield from self._check_sentinel(node, redis.sentinel(self.name))
        yield from self._check_primaries()
        yield from self._check_proxies()
        yield from hold_findings(self.cluster, SERVICE, (f"redis_{self.name}_primary",))

    def _command(self, node: str) -> str:
        return self.cluster.on(node, "trivet-agent redis status")

    def _finding(self, node: str, state: State, reason: str) -> Finding:
        return Finding(SERVICE, node, state, reason, self._command(node))

    def _check_instance(self, node: str, instance: RedisInstance) -> Iterator[Finding]:
        if unreachable := self.cluster.unresponsive_finding(SERVICE, node, instance, f"redis-{self.name}", "unknown"):
            yield unreachable
        elif instance.loading:
            yield self._finding(node, State.BUSY, "is loading its data")
        elif instance.role == "slave":
            yield from self._check_replica(node, instance)
        elif instance.role != "master":
            yield self._finding(node, State.BROKEN, f"is neither primary nor replica ({instance.role or 'no role'})")

    def _check_memory(self, node: str, instance: RedisInstance) -> Iterator[Finding]:
        """Check the memory of an instance that cannot evict. Replicas are included, because they may be promoted."""
        limits = self.cluster.expectation.thresholds
        if self.name not in _NEVER_EVICTS or instance.memory_percent < limits.redis_filling_percent:
            return
        percent, limit = f"{instance.memory_percent:.1f} %", f"{instance.max_memory // 2**20} MiB"
        # Suggest a converge: the setting applies live, and unlike a rollout a converge runs while unhealthy.
        command = f"raise redis_{self.name}_maxmemory_mib, then: trivet converge {self.cluster.expectation.argument}"
        if instance.memory_percent > limits.redis_full_percent:
            reason = f"uses {percent} of its {limit} and does not evict keys, so it will reject writes when full"
            yield Finding(SERVICE, node, State.BROKEN, reason, command)
        else:
            yield Finding(SERVICE, node, State.HEALTHY, f"uses {percent} of its {limit}", command)

    def _check_replica(self, node: str, replica: RedisInstance) -> Iterator[Finding]:
        address = self.cluster.expectation.address_of(self.primary) if self.primary else None
        upstream = self.cluster.expectation.node_at(replica.primary_address)
        if self.primary and upstream != self.primary:
            reason = f"replicates from {upstream or replica.primary_address}, but the primary is {self.primary}"
            yield self._finding(node, self.busy_or_broken, reason)
        elif replica.primary_sync_in_progress:
            yield self._finding(node, State.BUSY, "is running a full resync from its primary")
        elif not replica.primary_link_up:
            reason = f"has no link to its primary {address or replica.primary_address}"
            yield self._finding(node, self.busy_or_broken, reason)
        elif self.primary:
            yield from self._check_lag(node, replica, self.members[self.primary].instance(self.name))

    def _check_lag(self, node: str, replica: RedisInstance, primary: RedisInstance) -> Iterator[Finding]:
        limits = self.cluster.expectation.thresholds
        listing = next(
            (item for item in primary.replicas if self.cluster.expectation.node_at(item.address) == node), None
        )
        behind = primary.offset - replica.offset
        if listing is None:
            yield self._finding(node, State.BUSY, "is not listed by its primary yet")
        elif listing.state != "online":
            yield self._finding(node, State.BUSY, f"is listed as {listing.state} by its primary")
        elif listing.lag_seconds > limits.replica_lag_seconds or behind > limits.replica_lag_bytes:
            reason = f"is {max(0, behind)} bytes and {listing.lag_seconds} s behind its primary"
            yield self._finding(node, State.BUSY, reason)

    def _check_sentinel(self, node: str, view: SentinelView) -> Iterator[Finding]:
        if unreachable := self.cluster.unresponsive_finding(SERVICE, node, view, "redis-sentinel", "unknown"):
            yield unreachable
            return
        if view.tilt:
            yield self._finding(node, State.BUSY, "its Sentinel is in TILT mode and cannot fail over")
        if not view.quorum.startswith("OK"):
            yield self._finding(node, State.BROKEN, f"its Sentinel has no quorum: {view.quorum or 'no response'}")
        others = self.cluster.expectation.count - 1
        if view.other_sentinels != others:
            reason = f"its Sentinel knows {view.other_sentinels} of {others} other Sentinels"
            yield self._finding(node, State.BROKEN, reason)
        if down := [flag for flag in view.flags if flag in ("s_down", "o_down", "disconnected")]:
            reason = f"its Sentinel considers the primary down ({join_names(down)})"
            yield self._finding(node, self.busy_or_broken, reason)
        reported = self.cluster.expectation.node_at(view.address)
        if self.primary and reported != self.primary:
            reason = f"its Sentinel reports {reported or view.address}, but the primary is {self.primary}"
            yield self._finding(node, self.busy_or_broken, reason)

    def _check_primaries(self) -> Iterator[Finding]:
        members, primaries = self.members, self.primaries
        if self.is_failing_over:
            yield Finding(SERVICE, None, State.BUSY, "a failover is in progress")
        if len(primaries) > 1:
            reason = f"{len(primaries)} nodes have the primary role: {join_names(primaries)}"
            yield Finding(SERVICE, None, self.busy_or_broken, reason, self._command(primaries[0]))
        elif not primaries and members:
            instances = [redis.instance(self.name) for redis in members.values()]
            any_unknown = any(instance.error is not None and not instance.down for instance in instances)
            state = State.UNKNOWN if any_unknown else self.busy_or_broken
            yield Finding(SERVICE, None, state, "no node is primary", self._command(next(iter(members))))
        views = [redis.sentinel(self.name) for redis in members.values()]
        reported = frozenset(view.address for view in views if view.error is None)
        if primaries and self.uses_sentinel and len(reported) > 1:
            reason = f"the Sentinels disagree on the primary ({join_names(reported)})"
            yield Finding(SERVICE, None, self.busy_or_broken, reason, self._command(primaries[0]))

    def _check_proxies(self) -> Iterator[Finding]:
        for node, facts in self.cluster.machines():
            proxies = facts.of(ProxiesFacts)
            targets = [item.server for item in proxies.usable_servers(f"redis_{self.name}_primary")]
            if self.primary and proxies.error is None and targets != [self.primary]:
                reason = f"its HAProxy routes to {join_names(targets) or 'no node'} instead of only {self.primary}"
                command = self.cluster.on(node, "trivet-agent proxy states")
                yield Finding(SERVICE, node, self.busy_or_broken, reason, command)


RULES = Rules(findings)
