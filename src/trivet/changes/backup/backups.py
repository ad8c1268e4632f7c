# SPDX-License-Identifier: GPL-3.0-or-later
"""Has backups made on a node that is fit for it, and lists those that the store has."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from trivet.changes.run.lease import run_owner
from trivet.changes.run.tracked_run import recorded
from trivet.errors import ChangeHalted, InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment, Node
from trivet.node.common.command import transient
from trivet.node.health.facts import LeaseMode
from trivet.node.services.backup.catalogue import Backup, backup_of
from trivet.node.specs.backup import ENABLED

MAKE_SECONDS = 24 * 3600.0
ASK_SECONDS = 900.0
PRUNE_SECONDS = 7 * 3600.0
STOP_SECONDS = 180.0
BY_HAND = "trivet-backup-by-hand"

Tell = Callable[[str, str], None]
"""Takes a line of progress: the node that it is about, and the words."""


@dataclass(frozen=True, slots=True)
class Listing:
    """What is known of an environment's backups.

    Attributes:
        backups: all whole ones, the oldest first.
        damaged: why others cannot be restored, by their ids.
        told: what is under way or wrong, in words.
    """

    backups: list[Backup]
    damaged: dict[str, str]
    told: list[str]


def need_backups(environment: Environment) -> None:
    """Refuse an environment that has none.

    Raises:
        InputError: naming the setting.
    """
    if not environment.terms[ENABLED]:
        raise InputError(
            f"{environment.name} is not backed up: set backup_enabled: true in its inventory",
            f"trivet converge {environment.label}",
        )


def some_node(nodes: Nodes) -> Node:
    """A service node that answers.

    Raises:
        RemoteError: none does.
    """
    environment = nodes.environment
    reached = [result.node for result in nodes.run_on(environment.nodes, ["true"], timeout=15) if result.reached]
    if not reached:
        raise RemoteError(f"no node of {environment.name} answers", f"trivet status {environment.label}")
    return environment.node(reached[0])


def read_all(nodes: Nodes) -> Listing:
    """Ask the store, and the nodes."""
    answer = nodes.agent(some_node(nodes), "backup", "list", timeout=ASK_SECONDS)
    return Listing([backup_of(item) for item in answer["backups"]], answer["damaged"], answer["told"])


def chosen(nodes: Nodes, name: str) -> Backup:
    """One backup by its id or its name; the newest without.

    Raises:
        InputError: there is none, or it cannot be restored.
    """
    return named(nodes.environment, read_all(nodes), name)


def named(environment: Environment, there: Listing, name: str) -> Backup:
    """The same of a listing that was read already. Pure."""
    label = environment.label
    if why := there.damaged.get(name):
        raise InputError(f"backup {name} cannot be restored: {why}", f"trivet backup list {label}")
    if not there.backups:
        raise InputError(f"{label} has no backup yet", f"trivet backup create {label}")
    backups = there.backups
    found = next((item for item in backups if name in (item.id, item.keep)), None) if name else backups[-1]
    if found is None:
        raise InputError(f"{environment.name} has no backup {name}", f"trivet backup list {label}")
    return found


def create(environment: Environment, keep: str, *, anywhere: bool, tell: Tell) -> Backup:
    """Make a backup now; no change of the environment begins meanwhile, and repairs go on.

    Args:
        keep: the name by which it is kept for good; empty for one that goes by its age.
        anywhere: take the node of the database writer too, when no other is fit.

    Raises:
        ChangeHalted: no node is fit.
        RemoteError: it failed; the backups of before are untouched.
    """
    need_backups(environment)
    purpose = f"backup {keep}".strip()
    with Nodes(environment) as nodes, recorded(nodes, "backup", purpose, mode=LeaseMode.NO_CHANGE) as run:
        node = _fit(nodes, anywhere=anywhere)
        tell(node.name, "makes the backup")
        made = _made(nodes, node, keep, run.owner, tell)
        run.result = {"backup": made.id, "node": node.name}
        return made


def _fit(nodes: Nodes, *, anywhere: bool) -> Node:
    environment = nodes.environment
    words = ("backup", "fit")
    results = nodes.at_once(lambda node: nodes.asked(node, words), environment.nodes)
    answers = {result.node: nodes.answer(result, words)["why"] for result in results if result.reached}
    fit = [name for name, why in answers.items() if why is None]
    if fit or (anywhere and answers):
        return environment.node((fit or list(answers))[0])
    reasons = "; ".join(f"{name} {why}" for name, why in answers.items()) or "none answers"
    raise ChangeHalted(
        f"no node may make a backup now: {reasons}", f"trivet backup create {environment.label} --anywhere"
    )


def _made(nodes: Nodes, node: Node, keep: str, owner: str, tell: Tell) -> Backup:
    words = ["backup", "create", "--owner", owner, "--keep", keep, "--anywhere"]
    # In a unit of its own: it gives way to customers, and can be ended when this runner is not there any more.
    unit = ["--collect", "--wait", "--pipe", f"--unit={BY_HAND}"]
    gentle = ["--property=Nice=15", "--property=CPUWeight=20", "--property=IOSchedulingClass=idle"]
    try:
        result = nodes.follow(
            node, transient([*unit, *gentle], "trivet-agent", *words), lambda line: tell(node.name, line), MAKE_SECONDS
        )
    except BaseException:
        nodes.asked(node, ("backup", "stop"), STOP_SECONDS)
        raise
    return backup_of(nodes.answer(result, words[:2]))


def stop(environment: Environment) -> list[str]:
    """Stop the backup that is being made; none is begun for an hour.

    Returns:
        The nodes that were making one.

    Raises:
        InputError: the environment is not backed up.
        RemoteError: no node answers, or one does not end it.
    """
    need_backups(environment)
    words = ("backup", "stop", "--owner", run_owner())
    with Nodes(environment) as nodes:
        some_node(nodes)
        results = nodes.at_once(lambda node: nodes.asked(node, words, STOP_SECONDS), environment.nodes)
        return [item.node for item in results if item.reached and nodes.answer(item, words[:2])["stopped"]]


def forget(environment: Environment, names: Sequence[str]) -> list[str]:
    """Have the store forget backups; their ids.

    Raises:
        InputError: there is none of a name.
    """
    need_backups(environment)
    with Nodes(environment) as nodes:
        there = read_all(nodes)
        ids = [name if name in there.damaged else named(environment, there, name).id for name in names]
        nodes.agent(some_node(nodes), "backup", "forget", *ids, timeout=PRUNE_SECONDS)
    return ids


def manifest(backup: Backup) -> str:
    """A backup as the text that :func:`backup_of` reads."""
    return json.dumps(backup.to_dict())
