# SPDX-License-Identifier: GPL-3.0-or-later
"""The names: every watcher and every gdnsd answers.

A dead address and a provider that refuses are notes. They must not halt the change that would mend them.
"""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, listed
from trivet.node.health.findings import Finding, State
from trivet.node.services.dns.facts import STATUS, DnsFacts
from trivet.node.specs.dns import SERVER_UNIT, WATCHER_UNIT

SERVICE = "dns"


def findings(cluster: Cluster) -> Iterator[Finding]:
    """Judge the names on all nodes; each loss once."""
    losses: dict[str, str] = {}
    for node, facts in cluster.members():
        said = facts.of(DnsFacts)
        for unit, part in ((WATCHER_UNIT, said), (SERVER_UNIT, said.server)):
            if silent := cluster.silent(SERVICE, node, part, unit, facts.host.units.get(unit, "unknown")):
                yield silent
        if said.failure:
            reason = f"the addresses could not be published: {said.failure}"
            yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.logs(node, WATCHER_UNIT))
        if not said.has_majority:
            reason = f"hears no watcher of {listed(said.unheard)}: it drops no gateway address, and tells no provider"
            yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.on(node, STATUS))
        elif said.loss:
            losses.setdefault(said.loss, node)
    for reason, node in losses.items():
        yield Finding(SERVICE, None, State.HEALTHY, reason, cluster.on(node, STATUS))


RULES = Rules(findings)
