# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for Galera: every member is Primary, Synced, ready and connected, with one cluster and one writer."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import NOT_RUNNING, TRANSITIONAL_STATES, Cluster, Rules, join_names
from trivet.node.health.facts import NodeFacts
from trivet.node.health.findings import Finding, State
from trivet.node.services.backup.facts import BackupFacts
from trivet.node.services.database.clients import describe_client
from trivet.node.services.database.facts import UNLIMITED_BYTES, DatabaseFacts
from trivet.node.services.database.roles import proxy_writer, writers
from trivet.node.services.proxy.facts import ProxiesFacts
from trivet.node.services.proxy.findings import hold_findings, server_findings

SERVICE = "database"
_TRANSFER_STATES = ("Joining", "Joiner", "Donor", "Joined", "Waiting")
"""Prefixes of ``wsrep_local_state_comment`` on the joiner or donor of a state transfer."""


def findings(cluster: Cluster) -> Iterator[Finding]:
    results = (_check_node(cluster, node, facts) for node, facts in cluster.members())
    node_findings = [finding for finding in results if finding is not None]
    yield from node_findings
    yield from _informational_findings(cluster)
    yield from _check_cluster(cluster, {node: facts.of(DatabaseFacts) for node, facts in cluster.members()})
    yield from server_findings(cluster, SERVICE, ("db_writer", "db_reader"), node_findings)
    yield from hold_findings(cluster, SERVICE, ("db_writer",))
    yield from _check_writer(cluster)


def _check_node(cluster: Cluster, node: str, facts: NodeFacts) -> Finding | None:
    database = facts.of(DatabaseFacts)
    if database.transfer is not None:
        reason = f"a state transfer is running ({database.transfer})"
        return Finding(SERVICE, node, State.BUSY, reason, cluster.logs(node, "mariadb"))
    if unreachable := cluster.unresponsive_finding(SERVICE, node, database, "mariadb", database.unit):
        return unreachable
    if not database.wsrep:
        if cluster.expectation.count == 1:
            return None
        return Finding(SERVICE, node, State.BROKEN, "replication is disabled", cluster.logs(node, "mariadb"))
    problem = _check_membership(database, facts.of(BackupFacts))
    if problem is None:
        return None
    return Finding(SERVICE, node, *problem, cluster.on(node, "trivet-agent database status"))


def _informational_findings(cluster: Cluster) -> Iterator[Finding]:
    names = {item.address: item.name for item in cluster.expectation.machines}
    for node, facts in cluster.members():
        database = facts.of(DatabaseFacts)
        if database.transaction_limit_bytes < UNLIMITED_BYTES:
            reason = (
                f"transaction size is limited to {database.transaction_limit_bytes // 2**20} MiB; with any limit, "
                f"MariaDB rejects an UPDATE that joins a derived table (error 4165, MDEV-28750), which Magento uses "
                f"to save prices; set database_max_transaction_mib to 0"
            )
            yield Finding(SERVICE, node, State.HEALTHY, reason, cluster.on(node, "trivet-agent database status"))
        for client in database.huge:
            command = cluster.on(node, f"mariadb-admin kill {client.number}")
            yield Finding(
                SERVICE, node, State.HEALTHY, f"very large transaction: {describe_client(client, names)}", command
            )


def _check_membership(database: DatabaseFacts, backup: BackupFacts) -> tuple[State, str] | None:
    if database.cluster_status != "Primary":
        return State.BROKEN, f"is not in a primary component ({database.cluster_status}, {database.state})"
    if backup.made_by and database.state.startswith("Donor"):
        return State.HEALTHY, f"is desynced for a backup, so it does not slow down writes ({backup.made_by})"
    if database.state.startswith(_TRANSFER_STATES):
        return State.BUSY, f"is {database.state}"
    if not database.connected:
        return State.BROKEN, "is not connected to the cluster"
    if database.state != "Synced":
        return State.BROKEN, f"is {database.state or 'in an unknown state'}, not Synced"
    if not database.ready:
        return State.BROKEN, "is Synced, but not ready for queries"
    if database.flow_control:
        return State.BUSY, f"flow control is delaying writes (receive queue {database.receive_queue})"
    return None


def _check_cluster(cluster: Cluster, views: dict[str, DatabaseFacts]) -> Iterator[Finding]:
    if views and cluster.expectation.count > 1 and all(map(_is_outside_primary, views.values())):
        reason = f"no member is in a primary component (checked: {join_names(list(views))})"
        yield Finding(
            SERVICE, None, State.BROKEN, reason, f"trivet recover {cluster.expectation.argument} database --plan"
        )
    members = {
        node: database
        for node, database in views.items()
        if database.error is None and database.wsrep and database.cluster_status == "Primary"
    }
    uuids: dict[str, list[str]] = {}
    for node, database in members.items():
        uuids.setdefault(database.cluster_uuid, []).append(node)
    if len(uuids) > 1:
        parts = "; ".join(f"{join_names(nodes)}: {uuid or 'none'}" for uuid, nodes in uuids.items())
        yield Finding(SERVICE, None, State.BROKEN, f"there is more than one cluster ({parts})")
    expected = cluster.expectation.count
    sizes = {node: database.size for node, database in members.items() if database.size != expected}
    if not sizes:
        return
    absent = frozenset(node.name for node in cluster.expectation.nodes) - members.keys()
    transitioning = frozenset(node for node, database in views.items() if _is_transitioning(database))
    size_summary = ", ".join(f"{node} sees {size}" for node, size in sizes.items())
    reason = f"the cluster should have {expected} members: {size_summary}"
    if absent:
        reason += f"; missing: {join_names(absent)}"
    command = cluster.on(next(iter(sizes)), "trivet-agent database status")
    yield Finding(SERVICE, None, cluster.absence(SERVICE, absent, transitioning), reason, command)


def _is_outside_primary(database: DatabaseFacts) -> bool:
    """Return whether a member is known to be outside a primary component. A starting or slow one may be inside."""
    if _is_transitioning(database):
        return False
    if database.error is None:
        return database.cluster_status != "Primary"
    return database.down or database.unit in NOT_RUNNING


def _is_transitioning(database: DatabaseFacts) -> bool:
    return database.transfer is not None or (database.error is not None and database.unit in TRANSITIONAL_STATES)


def _check_writer(cluster: Cluster) -> Iterator[Finding]:
    for node, facts in cluster.machines():
        if facts.of(ProxiesFacts).error is None and proxy_writer(facts.of(ProxiesFacts)) is None:
            command = cluster.on(node, "trivet-agent proxy states")
            yield Finding(SERVICE, node, State.BROKEN, "its HAProxy has no writer", command)
    proxy_writers = writers(dict(cluster.machines()))
    if len(set(proxy_writers.values())) > 1:
        summary = ", ".join(f"{proxy}: {name}" for proxy, name in proxy_writers.items())
        command = cluster.on(next(iter(proxy_writers)), "trivet-agent proxy states")
        # Only BUSY: Galera accepts writes on any member, and the proxies synchronize quickly.
        reason = f"the proxies disagree on the writer ({summary})"
        yield Finding(SERVICE, None, State.BUSY, reason, command)


RULES = Rules(findings)
