# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for each Redis instance: one primary, synced replicas, and Sentinels that agree and have a quorum."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

from trivet.node.health.cluster import Cluster, Rules, join_names
from trivet.node.health.facts import NodeFacts
from trivet.node.health.findings import Finding, State
from trivet.node.services.proxy.facts import HOLD_SERVER, ProxiesFacts
from trivet.node.services.proxy.findings import hold_findings
from trivet.node.services.redis.facts import RedisFacts, RedisInstance, SentinelView
from trivet.node.services.redis.roles import redis_primaries

SERVICE = "redis"
_NEVER_EVICTS = ("session",)
"""Instances that reject writes when full (``noeviction``). The cache evicts keys instead."""
_MISSING_INSTANCE = RedisInstance(error="no facts were collected")
_MISSING_VIEW = SentinelView(error="no facts were collected")


def findings(cluster: Cluster) -> Iterator[Finding]:
    for name in cluster.expectation.redis_instances:
        checker = _InstanceChecker(cluster, name)
        for finding in checker.findings():
            yield replace(finding, reason=f"{name}: {finding.reason}")


@dataclass(frozen=True)
class _InstanceChecker:
    """Checks one instance across all nodes."""

    cluster: Cluster
    name: str

    def findings(self) -> Iterator[Finding]:
        for node, facts in self.cluster.members():
            instance = _instance_facts(facts.of(RedisFacts), self.name)
            yield from self._check_instance(node, instance)
            yield from self._check_memory(node, instance)
            if self._uses_sentinel():
                yield from self._check_sentinel(node, _sentinel_view(facts.of(RedisFacts), self.name))
        yield from self._check_primaries()
        yield from self._check_proxies()
        yield from hold_findings(self.cluster, SERVICE, (f"redis_{self.name}_primary",))

    def _uses_sentinel(self) -> bool:
        return self.cluster.expectation.count > 1

    def _command(self, node: str) -> str:
        return self.cluster.on(node, "trivet-agent redis status")

    def _is_failing_over(self) -> bool:
        """Return whether a Sentinel failover or a Redis ``FAILOVER`` is in progress."""
        return any(
            "failover_in_progress" in _sentinel_view(facts.of(RedisFacts), self.name).flags
            or _sentinel_view(facts.of(RedisFacts), self.name).failover_state not in ("none", "no-failover", "")
            or _instance_facts(facts.of(RedisFacts), self.name).failover_state != "no-failover"
            for _, facts in self.cluster.members()
        )

    def _busy_or_broken(self) -> State:
        return State.BUSY if self._is_failing_over() else State.BROKEN

    def _primary(self) -> tuple[str, NodeFacts] | None:
        members = dict(self.cluster.members())
        primaries = redis_primaries(members, self.name)
        return (primaries[0], members[primaries[0]]) if len(primaries) == 1 else None

    def _check_instance(self, node: str, instance: RedisInstance) -> Iterator[Finding]:
        if unreachable := self.cluster.unresponsive_finding(SERVICE, node, instance, f"redis-{self.name}", "unknown"):
            yield unreachable
        elif instance.loading:
            yield Finding(SERVICE, node, State.BUSY, "is loading its data", self._command(node))
        elif instance.role == "slave":
            yield from self._check_replica(node, instance)
        elif instance.role != "master":
            reason = f"is neither primary nor replica ({instance.role or 'no role'})"
            yield Finding(SERVICE, node, State.BROKEN, reason, self._command(node))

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
        primary = self._primary()
        address = self.cluster.expectation.address_of(primary[0]) if primary else None
        upstream = self.cluster.expectation.node_at(replica.primary_address)
        if primary and upstream != primary[0]:
            reason = f"replicates from {upstream or replica.primary_address}, but the primary is {primary[0]}"
            yield Finding(SERVICE, node, self._busy_or_broken(), reason, self._command(node))
        elif replica.primary_sync_in_progress:
            yield Finding(SERVICE, node, State.BUSY, "is running a full resync from its primary", self._command(node))
        elif not replica.primary_link_up:
            reason = f"has no link to its primary {address or replica.primary_address}"
            yield Finding(SERVICE, node, self._busy_or_broken(), reason, self._command(node))
        elif primary:
            yield from self._check_lag(node, replica, _instance_facts(primary[1].of(RedisFacts), self.name))

    def _check_lag(self, node: str, replica: RedisInstance, primary: RedisInstance) -> Iterator[Finding]:
        limits = self.cluster.expectation.thresholds
        listing = next(
            (item for item in primary.replicas if self.cluster.expectation.node_at(item.address) == node),
            None,
        )
        if listing is None:
            yield Finding(SERVICE, node, State.BUSY, "is not listed by its primary yet", self._command(node))
        elif listing.state != "online":
            reason = f"is listed as {listing.state} by its primary"
            yield Finding(SERVICE, node, State.BUSY, reason, self._command(node))
        elif (
            listing.lag_seconds > limits.replica_lag_seconds
            or primary.offset - replica.offset > limits.replica_lag_bytes
        ):
            behind = max(0, primary.offset - replica.offset)
            reason = f"is {behind} bytes and {listing.lag_seconds} s behind its primary"
            yield Finding(SERVICE, node, State.BUSY, reason, self._command(node))

    def _check_sentinel(self, node: str, view: SentinelView) -> Iterator[Finding]:
        if unreachable := self.cluster.unresponsive_finding(SERVICE, node, view, "redis-sentinel", "unknown"):
            yield unreachable
            return
        command = self._command(node)
        if view.tilt:
            yield Finding(SERVICE, node, State.BUSY, "its Sentinel is in TILT mode and cannot fail over", command)
        if not view.quorum.startswith("OK"):
            reason = f"its Sentinel has no quorum: {view.quorum or 'no response'}"
            yield Finding(SERVICE, node, State.BROKEN, reason, command)
        others = self.cluster.expectation.count - 1
        if view.other_sentinels != others:
            reason = f"its Sentinel knows {view.other_sentinels} of {others} other Sentinels"
            yield Finding(SERVICE, node, State.BROKEN, reason, command)
        down = [flag for flag in view.flags if flag in ("s_down", "o_down", "disconnected")]
        if down:
            reason = f"its Sentinel considers the primary down ({join_names(down)})"
            yield Finding(SERVICE, node, self._busy_or_broken(), reason, command)
        primary = self._primary()
        reported = self.cluster.expectation.node_at(view.address)
        if primary and reported != primary[0]:
            reason = f"its Sentinel reports {reported or view.address}, but the primary is {primary[0]}"
            yield Finding(SERVICE, node, self._busy_or_broken(), reason, command)

    def _check_primaries(self) -> Iterator[Finding]:
        members = dict(self.cluster.members())
        primaries = redis_primaries(members, self.name)
        if self._is_failing_over():
            yield Finding(SERVICE, None, State.BUSY, "a failover is in progress")
        if len(primaries) > 1:
            reason = f"{len(primaries)} nodes have the primary role: {join_names(primaries)}"
            yield Finding(SERVICE, None, self._busy_or_broken(), reason, self._command(primaries[0]))
        elif not primaries and members:
            instances = [_instance_facts(facts.of(RedisFacts), self.name) for facts in members.values()]
            any_unknown = any(instance.error is not None and not instance.down for instance in instances)
            state = State.UNKNOWN if any_unknown else self._busy_or_broken()
            yield Finding(SERVICE, None, state, "no node is primary", self._command(next(iter(members))))
        if primaries and self._uses_sentinel():
            reported = {
                view.address
                for facts in members.values()
                if (view := _sentinel_view(facts.of(RedisFacts), self.name)).error is None
            }
            if len(reported) > 1:
                reason = f"the Sentinels disagree on the primary ({join_names(frozenset(reported))})"
                yield Finding(SERVICE, None, self._busy_or_broken(), reason, self._command(primaries[0]))

    def _check_proxies(self) -> Iterator[Finding]:
        """Check that every HAProxy routes to the primary only."""
        primary = self._primary()
        if primary is None:
            return
        for node, facts in self.cluster.machines():
            if facts.of(ProxiesFacts).error is not None:
                continue
            statuses = {
                item.server: item
                for item in facts.of(ProxiesFacts).backend(f"redis_{self.name}_primary")
                if item.server != HOLD_SERVER
            }
            targets = {name for name, server in statuses.items() if server.usable}
            if targets == {primary[0]}:
                continue
            reason = f"its HAProxy routes to {join_names(frozenset(targets)) or 'no node'} instead of only {primary[0]}"
            command = self.cluster.on(node, "trivet-agent proxy states")
            yield Finding(SERVICE, node, self._busy_or_broken(), reason, command)


def _instance_facts(facts: RedisFacts, name: str) -> RedisInstance:
    """Return an instance's facts, inheriting the error if Redis could not be queried at all."""
    if facts.error is not None:
        return RedisInstance(error=facts.error, down=facts.down)
    return facts.instances.get(name, _MISSING_INSTANCE)


def _sentinel_view(facts: RedisFacts, name: str) -> SentinelView:
    if facts.error is not None:
        return SentinelView(error=facts.error, down=facts.down)
    return facts.sentinels.get(name, _MISSING_VIEW)


RULES = Rules(findings)
