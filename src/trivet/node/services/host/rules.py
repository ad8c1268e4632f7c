# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for the host: identity, clocks, free disk space, inodes and memory, and pending maintenance."""

from __future__ import annotations

import time
from collections.abc import Iterator
from itertools import combinations

from trivet.node.health.cluster import Cluster, Rules, format_utc, join_names
from trivet.node.health.facts import RESTART, HostFacts, NodeFacts, Pending
from trivet.node.health.findings import Finding, State
from trivet.node.services.gateway.facts import GatewayFacts
from trivet.node.services.host.mail_queue import mail_problems
from trivet.node.specs.backup import NO_BACKUPS, NO_BACKUPS_HINT
from trivet.node.specs.host import KEY_WARNING_DAYS, NODE_FILE
from trivet.node.specs.registry import service_of_unit

SERVICE = "host"
OWN_UNITS = ("trivet-agent", "trivet-heal")
"""Trivet's own units, which belong to none of the shop's services."""


def findings(cluster: Cluster) -> Iterator[Finding]:
    if cluster.expectation.lacks_backups:
        yield Finding(SERVICE, None, State.HEALTHY, NO_BACKUPS, NO_BACKUPS_HINT)
    if cluster.expectation.lacks_redundancy:
        reason = "no redundancy: the shop is down whenever its only node is"
        yield Finding(SERVICE, None, State.HEALTHY, reason, "trivet grow --help")
    for node, unreachable in cluster.unreachable().items():
        command = cluster.on(node, "systemctl is-system-running") + "  # if it is lost: docs/how-to/outages.md"
        if not unreachable.is_set_up:
            command = f"trivet converge {cluster.expectation.argument}"
        yield Finding(SERVICE, node, State.BROKEN, f"{node} is unreachable: {unreachable.reason}", command)
    for node, facts in cluster.machines():
        yield from _check_identity(cluster, node, facts)
        if facts.host.error is not None:
            reason = f"not responding: {facts.host.error}"
            yield Finding(SERVICE, node, State.UNKNOWN, reason, cluster.on(node, "trivet-agent collect"))
        else:
            yield from _check_resources(cluster, node, facts.host)
            yield from _check_maintenance(cluster, node, facts.host)
            yield from _check_units(cluster, node, facts.host)
        gateway = facts.of(GatewayFacts)
        if gateway.error is None and gateway.firewall is False:
            reason = "the firewall is not loaded: nftables has no table inet trivet, and every port is open"
            yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, "systemctl reload-or-restart nftables"))
    yield from _check_hostnames(cluster)
    yield from _check_clocks(cluster)
    yield from _check_signing_keys(cluster)


def _check_identity(cluster: Cluster, node: str, facts: NodeFacts) -> Iterator[Finding]:
    identity, command = facts.identity, cluster.on(node, f"cat {NODE_FILE.default}")
    if facts.node != node:
        reason = f"{cluster.expectation.address_of(node)} identifies itself as {facts.node}"
        yield Finding(SERVICE, node, State.BROKEN, reason, command)
    if identity.error is not None or not identity.environment:
        reason = f"cannot read the node's identity: {identity.error or 'no environment is recorded'}"
        yield Finding(SERVICE, node, State.UNKNOWN, reason, command)
    elif identity.environment != cluster.expectation.environment:
        reason = f"the node was set up for {identity.environment}, not for {cluster.expectation.environment}"
        yield Finding(SERVICE, node, State.BROKEN, reason, command)


def _check_resources(cluster: Cluster, node: str, host: HostFacts) -> Iterator[Finding]:
    limits = cluster.expectation.thresholds
    for path, disk in host.disks.items():
        if disk.free_percent < limits.disk_free_percent:
            reason = f"{path} has {disk.free_percent} % free ({disk.free_mib} MiB)"
            yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, f"du -xh -d2 {path}"))
        if disk.free_inodes_percent < limits.inodes_free_percent:
            reason = f"{path} has {disk.free_inodes_percent} % of its inodes free"
            yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, f"du -x --inodes -d2 {path}"))
    available = 100 * host.memory_available_mib / host.memory_mib if host.memory_mib else 0.0
    if available < limits.memory_available_percent:
        reason = f"only {host.memory_available_mib} of {host.memory_mib} MiB of memory are available"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, "systemd-cgtop -m -n 1"))


def _check_maintenance(cluster: Cluster, node: str, host: HostFacts) -> Iterator[Finding]:
    if host.package_lock:
        command = cluster.on(node, "fuser -v /var/lib/dpkg/lock-frontend /var/lib/dpkg/lock")
        yield Finding(SERVICE, node, State.BUSY, "the package manager is running (its lock is held)", command)
    for item in host.pending:
        yield _pending_finding(cluster, node, item)
    for unit, flag in host.disabled_units.items():
        reason, next_command = cluster.describe_flag(flag, f"{unit} was disabled at boot")
        service = service_of_unit(unit, cluster.terms)
        # If the service is also drained, both flags belong to one rollout, whose readiness check ignores its drain.
        by_drain = cluster.drain(service, node) is not None
        yield Finding(SERVICE, node, State.BUSY, reason, next_command, by_drain=by_drain)
    if host.pause is not None:
        reason = f"automatic repairs are paused by {host.pause.owner}"
        yield Finding(SERVICE, node, State.HEALTHY, reason, f"trivet agent resume {cluster.expectation.argument}")
    for problem in mail_problems(host):
        yield Finding(SERVICE, node, State.HEALTHY, problem.reason, cluster.on(node, problem.command))
    if host.failed_units:
        # Only a note: each service's rules assess its own units.
        reason = f"failed units: {join_names(host.failed_units)}"
        yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.on(node, "systemctl --failed"))


def _pending_finding(cluster: Cluster, node: str, item: Pending) -> Finding:
    """Return a note, because the service still works with its old configuration."""
    since = "" if item.since is None else f" since {format_utc(item.since)}"
    if item.kind != RESTART:
        pending_action, command = "a reload", f"trivet converge {cluster.expectation.argument}"
    elif len(cluster.expectation.nodes) == 1:
        pending_action, command = "a restart (with downtime)", f"trivet node restart {cluster.expectation.argument}"
    else:
        pending_action, command = "a restart by the next rollout", f"trivet node restart {cluster.expectation.argument}"
    reason = f"{item.service} is waiting for {pending_action}{since}" + (f": {item.reason}" if item.reason else "")
    return Finding(SERVICE, node, State.HEALTHY, reason, command)


def _check_units(cluster: Cluster, node: str, host: HostFacts) -> Iterator[Finding]:
    """Check Trivet's own units, if they should run on the node. Draining and repairs depend on them."""
    for unit in OWN_UNITS:
        if finding := cluster.unit(SERVICE, node, unit, host.units.get(unit, "active")):
            yield finding


def _check_hostnames(cluster: Cluster) -> Iterator[Finding]:
    names: dict[str, list[str]] = {}
    for node, facts in cluster.machines():
        if facts.host.error is None:
            names.setdefault(facts.host.hostname, []).append(node)
    for name, nodes in names.items():
        if len(nodes) > 1:
            command = cluster.on(nodes[1], "hostnamectl")
            yield Finding(SERVICE, None, State.BROKEN, f"{join_names(nodes)} have the same hostname: {name}", command)


def _check_signing_keys(cluster: Cluster) -> Iterator[Finding]:
    """Yield notes, because an expired key blocks only package installation."""
    expiring = {
        (setting, expires, expires <= facts.host.clock)
        for _node, facts in cluster.machines()
        for setting, expires in facts.host.key_expiries.items()
        if expires - facts.host.clock <= KEY_WARNING_DAYS * 86400
    }
    for setting, expires, expired in sorted(expiring):
        reason = (
            f"the signing key of {setting} {'expired' if expired else 'expires'} on "
            f"{time.strftime('%Y-%m-%d', time.gmtime(expires))}; apt rejects the source from then on"
        )
        command = f"trivet converge {cluster.expectation.argument}  # with a key_file: renew that first"
        yield Finding(SERVICE, None, State.HEALTHY, reason, command)


def _check_clocks(cluster: Cluster) -> Iterator[Finding]:
    limit = cluster.expectation.thresholds.clock_seconds
    hosts = {node: facts for node, facts in cluster.machines() if facts.host.error is None}
    for node, facts in hosts.items():
        offset = facts.host.clock_offset_seconds
        if offset is not None and abs(offset) > limit:
            reason = f"the clock is {offset:+.2f} s off from {facts.host.clock_source}"
            yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, "chronyc tracking"))
    for one, other in combinations(hosts, 2):
        skew = _minimum_clock_skew(hosts[one], hosts[other])
        if skew > limit:
            reason = f"the clocks of {one} and {other} are at least {skew:.1f} s apart"
            yield Finding(SERVICE, None, State.BROKEN, reason, cluster.on(other, "chronyc tracking"))


def _minimum_clock_skew(one: NodeFacts, other: NodeFacts) -> float:
    """Return a lower bound for the difference between two nodes' clocks in seconds, or 0 if it was not measured.

    Each clock was read between the request and the response, which bounds its offset from the caller's clock.
    """
    if one.asked_at is None or one.answered_at is None or other.asked_at is None or other.answered_at is None:
        return 0.0
    return max(
        0.0,
        (one.host.clock - one.answered_at) - (other.host.clock - other.asked_at),
        (other.host.clock - other.answered_at) - (one.host.clock - one.asked_at),
    )


RULES = Rules(findings)
