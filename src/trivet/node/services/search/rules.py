# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for search: all nodes in one green cluster, with shard allocation enabled."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import TRANSITIONAL_STATES, Cluster, Rules, format_count, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.proxy.findings import server_findings
from trivet.node.services.search.facts import SearchFacts
from trivet.node.specs.search import ENGINE, HTTP_PORT

SERVICE = "search"


def findings(cluster: Cluster) -> Iterator[Finding]:
    results = (_check_node(cluster, node, facts.of(SearchFacts)) for node, facts in cluster.members())
    node_findings = [finding for finding in results if finding is not None]
    yield from node_findings
    yield from _check_cluster(cluster)
    yield from server_findings(cluster, SERVICE, ("search",), node_findings)


def _check_node(cluster: Cluster, node: str, search: SearchFacts) -> Finding | None:
    unit = cluster.terms[ENGINE]
    if search.error is None and not search.in_cluster:
        return Finding(SERVICE, node, State.BROKEN, "has not joined a cluster", cluster.logs(node, unit))
    return cluster.unresponsive_finding(SERVICE, node, search, unit, search.unit)


def _check_cluster(cluster: Cluster) -> Iterator[Finding]:
    views = {node: facts.of(SearchFacts) for node, facts in cluster.members() if facts.of(SearchFacts).in_cluster}
    uuids = {node: search.cluster_uuid for node, search in views.items()}
    if len(set(uuids.values())) > 1:
        parts = ", ".join(f"{node}: {uuid}" for node, uuid in uuids.items())
        yield Finding(SERVICE, None, State.BROKEN, f"there is more than one cluster ({parts})")
    yield from _check_size(cluster, views)
    # Report shard problems once, from the node with the worst view.
    if views:
        node = max(views, key=lambda name: _severity(views[name]))
        yield from _check_shards(cluster, node, views[node])
        yield from _check_allocation(cluster, views[node])
        yield from _check_replicas(cluster, node, views[node])


def _check_size(cluster: Cluster, views: dict[str, SearchFacts]) -> Iterator[Finding]:
    expected = cluster.expectation.count
    wrong_sizes = {node: search.nodes for node, search in views.items() if search.nodes != expected}
    if not wrong_sizes:
        return
    absent = frozenset(node.name for node in cluster.expectation.nodes) - views.keys()
    transitioning = frozenset(
        node
        for node, facts in cluster.members()
        if facts.of(SearchFacts).error is not None and facts.of(SearchFacts).unit in TRANSITIONAL_STATES
    )
    size_summary = ", ".join(f"{node} sees {count}" for node, count in wrong_sizes.items())
    reason = f"the cluster should have {format_count(expected, 'node')}: {size_summary}"
    if absent:
        reason += f"; missing: {join_names(absent)}"
    command = _curl(cluster, next(iter(wrong_sizes)), "_cat/nodes?v")
    yield Finding(SERVICE, None, cluster.absence(SERVICE, absent, transitioning), reason, command)


def _severity(search: SearchFacts) -> tuple[int, int, int, int]:
    colours = ("green", "yellow", "red")
    colour = colours.index(search.status) if search.status in colours else len(colours)
    moving = search.initializing_shards + search.relocating_shards
    return int(search.allocation != "all"), colour, moving, search.unassigned_shards + search.pending_tasks


def _check_shards(cluster: Cluster, node: str, search: SearchFacts) -> Iterator[Finding]:
    command = _curl(cluster, node, "_cat/shards?v")
    shards, replicas = (format_count(search.unassigned_shards, noun) for noun in ("shard", "replica"))
    if moving := search.initializing_shards + search.relocating_shards:
        reason = f"is {search.status}: {format_count(moving, 'shard')} initializing or relocating"
        yield Finding(SERVICE, None, State.BUSY, reason, command)
    elif search.status == "green":
        return
    elif search.status == "yellow" and cluster.expectation.count == 1:
        reason = f"is yellow: {replicas} cannot be assigned in a single-node cluster"
        yield Finding(SERVICE, None, State.HEALTHY, reason)
    elif search.full_nodes:
        cause = f"the disk of {join_names(search.full_nodes)} is above the engine's watermark"
        reason = f"is {search.status}: {shards} unassigned because {cause}"
        yield Finding(SERVICE, None, State.BROKEN, reason, cluster.on(search.full_nodes[0], "df -h /var/lib"))
    elif search.status == "yellow" and search.older_nodes and not search.pending_tasks:
        # Must not halt the upgrade, which is what resolves this. The node with the only copy is already upgraded.
        reason = f"is yellow: {replicas} unassigned until the upgrade of {join_names(search.older_nodes)}"
        yield Finding(SERVICE, None, State.HEALTHY, reason, command)
    elif search.status == "yellow" and _will_be_assigned(cluster, search):
        reason = f"is yellow: {replicas} waiting to be assigned"
        yield Finding(SERVICE, None, State.BUSY, reason, command)
    else:
        reason = f"is {search.status or 'in an unknown state'}: {shards} unassigned"
        explain = _curl(cluster, node, "_cluster/allocation/explain?pretty")
        yield Finding(SERVICE, None, State.BROKEN, reason, explain)


def _will_be_assigned(cluster: Cluster, search: SearchFacts) -> bool:
    """Return whether replicas are only waiting for pending tasks, a returning node or the end of a drain."""
    pending = bool(search.delayed_shards or search.pending_tasks)
    return pending or search.nodes < cluster.expectation.count or bool(cluster.drained(SERVICE))


def _check_allocation(cluster: Cluster, search: SearchFacts) -> Iterator[Finding]:
    if search.allocation == "all":
        return
    drained = cluster.drained(SERVICE)
    drain_detail = f" while {join_names(drained)} is drained" if drained else ", and no node is drained"
    reason = f"shard allocation is limited to {search.allocation}{drain_detail}"
    command = None if drained else cluster.clean_command
    if search.allocation_flag is not None:
        flag_description, command = cluster.describe_flag(search.allocation_flag, "limited")
        reason = f"{reason}; {flag_description}"
    yield Finding(SERVICE, None, State.BUSY if drained else State.BROKEN, reason, command)


def _check_replicas(cluster: Cluster, node: str, search: SearchFacts) -> Iterator[Finding]:
    """Report indices without replicas. The index template adds one, but the creator of an index can override that."""
    if cluster.expectation.count > 1 and search.single_copies:
        reason = f"indices without a replica are lost if their node fails: {join_names(search.single_copies)}"
        yield Finding(SERVICE, None, State.HEALTHY, reason, _curl(cluster, node, "_cat/indices?v"))


def _curl(cluster: Cluster, node: str, path: str) -> str:
    server = f"{cluster.expectation.address_of(node)}:{cluster.terms[HTTP_PORT]}"
    return cluster.on(node, f"curl --noproxy '*' -s 'http://{server}/{path}'")


RULES = Rules(findings)
