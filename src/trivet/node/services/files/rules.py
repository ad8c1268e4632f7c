# SPDX-License-Identifier: GPL-3.0-or-later
"""Health rules for GlusterFS: connected peers, running daemons, no pending heals, and writes visible on all nodes."""

from __future__ import annotations

from collections.abc import Iterator

from trivet.node.health.cluster import Cluster, Rules, format_count, join_names
from trivet.node.health.findings import Finding, State
from trivet.node.services.files.facts import FilesFacts
from trivet.node.specs.files import MOUNT, VOLUME

SERVICE = "files"


def findings(cluster: Cluster) -> Iterator[Finding]:
    members = {node: facts.of(FilesFacts) for node, facts in cluster.members()}
    machines = {node: facts.of(FilesFacts) for node, facts in cluster.machines()}
    for node, files in machines.items():
        if node not in members:
            # A web node only mounts the volume.
            if files.error is None:
                yield from _check_mount(cluster, node, files)
            else:
                command = cluster.logs(node, "trivet-shared")
                yield Finding(SERVICE, node, State.UNKNOWN, f"no response: {files.error}", command)
        elif unreachable := cluster.unresponsive_finding(SERVICE, node, files, "glusterd", files.glusterd):
            yield unreachable
        else:
            yield from _check_pool(cluster, node, files)
            yield from _check_processes(cluster, node, files)
            yield from _check_mount(cluster, node, files)
    if members and cluster.expectation.count != 1:
        yield from _check_healing(cluster, members)
    yield from _check_write_marks(cluster, members, machines)


def _check_pool(cluster: Cluster, node: str, files: FilesFacts) -> Iterator[Finding]:
    command = cluster.on(node, "gluster peer status")
    expected = cluster.expectation.count - 1
    if len(files.peers) != expected:
        reason = f"knows {len(files.peers)} of {expected} peers"
        yield Finding(SERVICE, node, State.BROKEN, reason, command)
    not_joined = [peer.name for peer in files.peers if peer.state not in ("", "Peer in Cluster")]
    if not_joined:
        reason = f"has peers that are not in state 'Peer in Cluster': {join_names(not_joined)}"
        yield Finding(SERVICE, node, State.BROKEN, reason, command)
    lost = frozenset(cluster.expectation.node_at(peer.name) or peer.name for peer in files.peers if not peer.connected)
    if lost:
        reason = f"is not connected to {join_names(lost)}"
        yield Finding(SERVICE, node, cluster.absence(SERVICE, lost, frozenset()), reason, command)


def _check_processes(cluster: Cluster, node: str, files: FilesFacts) -> Iterator[Finding]:
    volume = cluster.terms[VOLUME]
    if finding := cluster.unit(SERVICE, node, "glusterd", files.glusterd):
        yield finding
    command = cluster.on(node, f"gluster volume status {volume}")
    if files.volume_status != "Started":
        reason = f"volume {volume} is {files.volume_status or 'in an unknown state'}"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, f"gluster volume start {volume}"))
    if files.replicas != cluster.expectation.count:
        reason = f"volume {volume} has {files.replicas} replicas instead of {cluster.expectation.count}"
        yield Finding(SERVICE, node, State.BROKEN, reason, cluster.on(node, f"gluster volume info {volume}"))
    if not files.brick_online:
        yield Finding(SERVICE, node, State.BROKEN, "its brick is offline", command)
    if not files.self_heal_online and cluster.expectation.count > 1:
        yield Finding(SERVICE, node, State.BROKEN, "its self-heal daemon is offline", command)


def _check_mount(cluster: Cluster, node: str, files: FilesFacts) -> Iterator[Finding]:
    mount, volume = cluster.terms[MOUNT], cluster.terms[VOLUME]
    if not files.mounted:
        command = cluster.on(node, f"mount {mount}")
        yield Finding(SERVICE, node, State.BROKEN, f"{mount} is not mounted", command)
    elif not files.writable:
        reason = f"{mount} is not writable: {files.mount_error or 'no reason given'}"
        yield Finding(
            SERVICE, node, State.BROKEN, reason, cluster.on(node, f"findmnt {mount}"), late=files.mount_timed_out
        )
    # Available even without the heal report, which hangs when a brick does.
    lost = frozenset(cluster.expectation.node_at(address) or address for address in files.bricks_unheard)
    if lost:
        reason = f"its mount is disconnected from the brick on {join_names(lost)}"
        command = cluster.on(node, f"gluster volume status {volume}")
        yield Finding(SERVICE, node, cluster.absence(SERVICE, lost, frozenset()), reason, command)


def _check_healing(cluster: Cluster, members: dict[str, FilesFacts]) -> Iterator[Finding]:
    info = f"gluster volume heal {cluster.terms[VOLUME]} info"
    pending: dict[str, int] = {}
    split_brain = 0
    alive = [node for node, files in members.items() if files.error is None]
    asked = {node: members[node] for node in alive if members[node].heal_asked}
    if not asked and not all(members[node].heal_index_empty for node in alive):
        command = cluster.on(alive[0], f"{info} summary")
        yield Finding(SERVICE, None, State.UNKNOWN, "no node was queried for the heal status", command)
    for node, files in asked.items():
        command = cluster.on(node, f"{info} summary")
        if files.heal_error is not None:
            yield Finding(SERVICE, node, State.UNKNOWN, f"cannot read the heal status: {files.heal_error}", command)
            continue
        lost = frozenset(
            cluster.expectation.node_at(brick.brick.partition(":")[0]) or brick.brick
            for brick in files.heal
            if not brick.connected
        )
        if lost:
            reason = f"cannot reach the brick on {join_names(lost)}"
            yield Finding(SERVICE, node, cluster.absence(SERVICE, lost, frozenset()), reason, command)
        if len(files.heal) != cluster.expectation.count:
            reason = f"sees {len(files.heal)} of {cluster.expectation.count} bricks"
            yield Finding(SERVICE, node, State.BROKEN, reason, command)
        for brick in files.heal:
            # The bricks count the same files, so the maximum is more accurate than the sum.
            split_brain = max(split_brain, brick.split_brain or 0)
            pending[brick.brick] = max(pending.get(brick.brick, 0), brick.pending or 0)
    first = next(iter(members))
    if split_brain:
        reason = f"{format_count(split_brain, 'file')} in split-brain"
        yield Finding(SERVICE, None, State.BROKEN, reason, cluster.on(first, f"{info} split-brain"))
    if bricks := [brick.partition(":")[0] for brick, count in pending.items() if count]:
        reason = f"{format_count(max(pending.values()), 'file')} to heal (reported by {join_names(bricks)})"
        yield Finding(SERVICE, None, State.BUSY, reason, cluster.on(first, f"{info} summary"))


def _check_write_marks(
    cluster: Cluster, members: dict[str, FilesFacts], machines: dict[str, FilesFacts]
) -> Iterator[Finding]:
    """Check that each member's earlier write mark is visible on all other machines."""
    mount = cluster.terms[MOUNT]
    # Web nodes only act as readers here; their own marks are not checked.
    readers = {node: files for node, files in machines.items() if files.writable}
    ages = {node: facts.age_seconds for node, facts in cluster.machines()}
    for writer, files in members.items():
        written, previous = files.written, files.previous
        # Marks cannot be compared after the clock was set back.
        if not files.writable or written is None or previous is None or previous >= written:
            continue
        stale_readers = [
            node
            for node, other in readers.items()
            # Cached facts may have been read before the mark was written.
            if node != writer and ages[node] < written - previous and other.seen.get(writer, float("-inf")) < previous
        ]
        if stale_readers:
            reason = f"a write from {writer} is not visible on {join_names(stale_readers)}"
            command = cluster.on(stale_readers[0], f"findmnt {mount}")
            yield Finding(SERVICE, None, State.BROKEN, reason, command)


RULES = Rules(findings)
