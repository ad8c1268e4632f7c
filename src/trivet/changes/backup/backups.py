# SPDX-License-Identifier: GPL-3.0-or-later
"""Create, list, stop and delete backups."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from trivet.changes.run.lease import run_owner
from trivet.changes.run.remote import query_reachable
from trivet.changes.run.tracked_run import track_run
from trivet.errors import ChangeHalted, InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.common.command import transient
from trivet.node.health.facts import LeaseMode
from trivet.node.services.backup.catalogue import Backup, parse_manifest
from trivet.node.specs.backup import ENABLED

CREATE_SECONDS = 24 * 3600.0
QUERY_SECONDS = 900.0
PRUNE_SECONDS = 7 * 3600.0
STOP_SECONDS = 180.0
MANUAL_BACKUP_UNIT = "trivet-backup-by-hand"

LogFunction = Callable[[str, str], None]
"""Receives a progress message as (node, text)."""


@dataclass(frozen=True, slots=True)
class Listing:
    """The backups of an environment.

    Attributes:
        backups: the complete backups, oldest first.
        damaged: the reason why each other backup cannot be restored, by id.
        told: messages about running backups and problems.
    """

    backups: list[Backup]
    damaged: dict[str, str]
    told: list[str]


def require_backups(environment: Environment) -> None:
    if not environment.terms[ENABLED]:
        raise InputError(
            f"backups are not enabled for {environment.name}: set backup_enabled: true in its inventory",
            f"trivet converge {environment.label}",
        )


def reachable_node(nodes: Nodes) -> Node:
    """Return the first reachable service node. Raise RemoteError if there is none."""
    environment = nodes.environment
    reached = [result.node for result in nodes.run_on(environment.nodes, ["true"], timeout=15) if result.reached]
    if not reached:
        raise RemoteError(f"no node of {environment.name} is reachable", f"trivet status {environment.label}")
    return environment.node(reached[0])


def list_backups(nodes: Nodes) -> Listing:
    response = nodes.agent(reachable_node(nodes), "backup", "list", timeout=QUERY_SECONDS)
    return Listing([parse_manifest(item) for item in response["backups"]], response["damaged"], response["told"])


def get_backup(nodes: Nodes, name: str) -> Backup:
    """Return the backup with this id or name, or the newest if ``name`` is empty.

    Raises:
        InputError: the backup does not exist or cannot be restored.
    """
    return find_backup(nodes.environment, list_backups(nodes), name)


def find_backup(environment: Environment, listing: Listing, name: str) -> Backup:
    label = environment.label
    if reason := listing.damaged.get(name):
        raise InputError(f"backup {name} cannot be restored: {reason}", f"trivet backup list {label}")
    if not listing.backups:
        raise InputError(f"{label} has no backup yet", f"trivet backup create {label}")
    backups = listing.backups
    backup = next((item for item in backups if name in (item.id, item.keep)), None) if name else backups[-1]
    if backup is None:
        raise InputError(f"{environment.name} has no backup {name}", f"trivet backup list {label}")
    return backup


def create(environment: Environment, keep: str, *, anywhere: bool, log: LogFunction) -> Backup:
    """Create a backup now. Its lease blocks other changes but not self-healing.

    Args:
        keep: a name under which to retain it indefinitely; empty for normal retention.
        anywhere: if no node is eligible, use an ineligible one such as the database writer.

    Raises:
        ChangeHalted: no node is eligible.
        RemoteError: the backup failed. Earlier backups are unaffected.
    """
    require_backups(environment)
    purpose = f"backup {keep}".strip()
    with Nodes(environment) as nodes, track_run(nodes, "backup", purpose, mode=LeaseMode.NO_CHANGE) as run:
        node = _eligible_node(nodes, anywhere=anywhere)
        log(node.name, "creating the backup")
        backup = _run_backup(nodes, node, keep, run.owner, log)
        run.result = {"backup": backup.id, "node": node.name}
        return backup


def _eligible_node(nodes: Nodes, *, anywhere: bool) -> Node:
    environment = nodes.environment
    responses = query_reachable(nodes, environment.nodes, "backup", "fit")
    reasons_by_node = {name: response["why"] for name, response in responses.items()}
    eligible = [name for name, reason in reasons_by_node.items() if reason is None]
    if eligible or (anywhere and reasons_by_node):
        return environment.node((eligible or list(reasons_by_node))[0])
    reasons = "; ".join(f"{name} {reason}" for name, reason in reasons_by_node.items()) or "none is reachable"
    raise ChangeHalted(
        f"no node is eligible to run a backup: {reasons}", f"trivet backup create {environment.label} --anywhere"
    )


def _run_backup(nodes: Nodes, node: Node, keep: str, owner: str, log: LogFunction) -> Backup:
    argv = ["backup", "create", "--owner", owner, "--keep", keep, "--anywhere"]
    # A separate unit runs at low priority, and can be stopped even if this process has died.
    unit = ["--collect", "--wait", "--pipe", f"--unit={MANUAL_BACKUP_UNIT}"]
    low_priority = ["--property=Nice=15", "--property=CPUWeight=20", "--property=IOSchedulingClass=idle"]
    try:
        result = nodes.follow(
            node,
            transient([*unit, *low_priority], "trivet-agent", *argv),
            lambda line: log(node.name, line),
            CREATE_SECONDS,
        )
    except BaseException:
        nodes.run_agent(node, ("backup", "stop"), STOP_SECONDS)
        raise
    return parse_manifest(nodes.parse_response(result, argv[:2]))


def stop(environment: Environment) -> list[str]:
    """Stop any running backup, and return the nodes that were running one. No new backup starts for an hour."""
    require_backups(environment)
    argv = ("backup", "stop", "--owner", run_owner())
    with Nodes(environment) as nodes:
        reachable_node(nodes)
        results = nodes.in_parallel(lambda node: nodes.run_agent(node, argv, STOP_SECONDS), environment.nodes)
        return [item.node for item in results if item.reached and nodes.parse_response(item, argv[:2])["stopped"]]


def delete(environment: Environment, names: Sequence[str]) -> list[str]:
    """Delete backups from the repository and return their ids. Raise InputError for an unknown name."""
    require_backups(environment)
    with Nodes(environment) as nodes:
        listing = list_backups(nodes)
        ids = [name if name in listing.damaged else find_backup(environment, listing, name).id for name in names]
        nodes.agent(reachable_node(nodes), "backup", "forget", *ids, timeout=PRUNE_SECONDS)
    return ids
