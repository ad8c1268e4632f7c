# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for DNS: every watcher and every gdnsd responds.

Dead addresses and provider errors are informational, so that they cannot block the change that fixes them.
"""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.dns.facts import STATUS_COMMAND, DnsFacts
from trivet.node.specs.dns import SERVER_UNIT, WATCHER_UNIT

SERVICE = "dns"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Check DNS on all nodes, reporting each set of dead addresses once."""
    dead_reports: dict[str, str] = {}
    for node, facts in cluster.members():
        dns = facts.of(DnsFacts)
        for unit, part in ((WATCHER_UNIT, dns), (SERVER_UNIT, dns.server)):
            if unreachable := cluster.unresponsive_finding(
                SERVICE, node, part, unit, facts.host.units.get(unit, "unknown")
            ):
                yield unreachable
        if dns.failure:
            reason = f"cannot publish the addresses: {dns.failure}"
            yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.logs(node, WATCHER_UNIT))
        if not dns.has_majority:
            reason = (
                f"cannot reach the watcher on {join_names(dns.unheard)}, "
                "so gateway failover and provider updates are off"
            )
            yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.on(node, STATUS_COMMAND))
        elif dns.dead_summary:
            dead_reports.setdefault(dns.dead_summary, node)
    for reason, node in dead_reports.items():
        yield Finding(SERVICE, None, State.HEALTHY, reason, cluster.on(node, STATUS_COMMAND))


RULES = Rules(findings)
