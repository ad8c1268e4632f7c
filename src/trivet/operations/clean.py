# SPDX-License-Identifier: GPL-3.0-or-later
"""List the flags that a run or an operator left on the nodes, and remove them under the lease."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Any

from trivet.changes.run.tracked_run import track_run
from trivet.errors import InputError, LeaseHeld, RemoteError
from trivet.machines.remote import Nodes, RemoteResult
from trivet.model import Environment, labels
from trivet.node.agent.journal import OPEN_STATES, is_change
from trivet.operations.serializable import Serializable

LIST_TIMEOUT_SECONDS = 120.0
"""A search cluster without quorum is slow to respond."""
CLEAR_TIMEOUT_SECONDS = 300.0
USAGE_EXIT_CODE = 2
"""The exit code of an agent that does not support the command."""


@dataclass(frozen=True, slots=True)
class StaleFlag:
    """A flag on a node, or on the cluster if ``node`` is None. Times are epoch seconds, or None if unknown.

    Attributes:
        ending: Removing it any further would drop connections, so it ends at ``expires``.
        leased: Whether its owner currently holds the lease.
    """

    node: str | None
    kind: str
    subject: str
    owner: str
    what: str
    since: float | None
    expires: float | None
    expired: bool
    ending: bool
    leased: bool = False

    @property
    def key(self) -> tuple[str | None, str, str, str]:
        """Identifies the flag across listings."""
        return self.node, self.kind, self.subject, self.owner


@dataclass(frozen=True, slots=True)
class Selection:
    """A filter for flags.

    Attributes:
        owner: Only this owner's flags; None for all owners.
        expired: Only expired flags.
    """

    owner: str | None = None
    expired: bool = False

    def has(self, flag: StaleFlag) -> bool:
        return self.owner in (None, flag.owner) and (flag.expired or not self.expired)


@dataclass(frozen=True, slots=True)
class StaleFlags(Serializable):
    """The flags that are set in an environment.

    Attributes:
        silent: The error for each node, or kind of flag on a node, that could not be read.
        lease: A node's vote for the current lease (owner, purpose, since_text, expires), or None.
        interrupted: The journals of unfinished changes (id, owner, state).
    """

    environment: str
    selection: Selection
    flags: tuple[StaleFlag, ...]
    silent: dict[str, str]
    lease: dict[str, Any] | None
    interrupted: tuple[dict[str, Any], ...]


@dataclass(frozen=True, slots=True)
class Cleaned(Serializable):
    """The flags that were removed and those that remain, according to a second listing.

    Attributes:
        ending: Flags that will expire, because removing them any further would drop connections.
        problems: The errors of nodes that failed or were unreachable.
    """

    removed: tuple[StaleFlag, ...]
    ending: tuple[StaleFlag, ...]
    left: tuple[StaleFlag, ...]
    problems: tuple[str, ...]


def left_behind(environment: Environment, selection: Selection) -> StaleFlags:
    """List the flags on every node. An unreachable node is reported in the result, not raised as an error."""
    with Nodes(environment) as nodes:
        return _list_flags(nodes, selection)


def clean(environment: Environment, shown: StaleFlags, *, force: bool = False) -> Cleaned:
    """Remove the listed flags under the lease, and list the flags again.

    Flags that other owners have set since the listing are kept.

    Args:
        force: Proceed even if an interrupted change may need its flags to resume.

    Raises:
        LeaseHeld: A run holds the lease.
        InputError: A change is interrupted, and ``force`` is not set.
    """
    with Nodes(environment) as nodes:
        before = _list_flags(nodes, shown.selection)
        check_removable(environment, before, force=force)
        known = {flag.key for flag in shown.flags}
        to_remove = [flag for flag in before.flags if flag.key in known]
        with track_run(nodes, "clean", "clean") as run:
            problems = _remove(nodes, to_remove, expired=shown.selection.expired)
            run.result = {"flags": [f"{flag.node or 'cluster'}: {flag.kind} {flag.subject}" for flag in to_remove]}
            run.failure = "; ".join(problems)
        after = _list_flags(nodes, shown.selection)
    problems += [f"{name}: {reason}" for name, reason in after.silent.items()]
    remaining = {flag.key: flag for flag in after.flags}
    # A flag on a node that became unreachable may still exist.
    removed = (flag for flag in to_remove if flag.key not in remaining and flag.node not in after.silent)
    return Cleaned(
        removed=tuple(removed),
        ending=tuple(flag for flag in after.flags if flag.ending),
        left=tuple(flag for flag in after.flags if not flag.ending),
        problems=tuple(problems),
    )


def check_removable(environment: Environment, stale: StaleFlags, *, force: bool) -> None:
    """Raise an error if a run holds the lease or, without ``force``, an interrupted change may own the flags."""
    if not stale.flags:
        return
    if stale.lease:
        holder = (
            f"{stale.lease['owner']} has held the lease since {stale.lease['since_text']} for: {stale.lease['purpose']}"
        )
        owned = sum(flag.leased for flag in stale.flags)
        ownership = (
            f"it owns {owned} of the flags"
            if owned
            else "it owns none of the flags, but only one run may act at a time"
        )
        raise LeaseHeld(
            f"{environment.label}: {holder}; {ownership}; nothing was removed",
            f"trivet rollout status {environment.label}",
        )
    blocking = [journal for journal in stale.interrupted if stale.selection.owner in (None, journal["owner"])]
    if blocking and not force:
        journals = ", ".join(f"{item['id']} of {item['owner']} ({labels.label(item['state'])})" for item in blocking)
        raise InputError(
            f"{environment.label}: an interrupted change needs its flags to resume or roll back: {journals}; "
            "nothing was removed; resume, abort or roll it back (for a scale-out or scale-in, repeat its command), "
            "or add --force to abandon it",
            f"trivet rollout status {environment.label}",
        )


def _remove(nodes: Nodes, flags: Iterable[StaleFlag], *, expired: bool) -> list[str]:
    """Clear the flags by node, kind and owner, and return the errors.

    A cluster flag is shared by all nodes, so the first node that succeeds removes it.
    """
    problems = []
    targets = dict.fromkeys((flag.node, flag.kind, flag.owner) for flag in flags)
    for name, kind, owner in targets:
        argv = ["flags", "clear", "--kind", kind, "--owner", owner, *(["--expired"] if expired else [])]
        failures = []
        for node in nodes.environment.nodes:
            if name in (None, node.name):
                try:
                    nodes.agent(node, *argv, timeout=CLEAR_TIMEOUT_SECONDS)
                    break
                except RemoteError as error:
                    failures.append(error.message)
        else:
            problems += failures
    return problems


def _list_flags(nodes: Nodes, selection: Selection) -> StaleFlags:
    environment = nodes.environment
    errors: dict[str, str] = {}
    flags: dict[tuple[str | None, str, str, str], StaleFlag] = {}
    votes: list[dict[str, Any]] = []
    for result in nodes.run_on(environment.nodes, ["trivet-agent", "flags", "list"], LIST_TIMEOUT_SECONDS):
        response, problem = _parse_response(result, environment)
        if response is None:
            errors[result.node] = problem
            continue
        for kind, reason in response["unknown"].items():
            errors[f"{result.node} ({kind})"] = reason
        votes += [response["lease"]] if response["lease"] else []
        for item in response["flags"]:
            flag = _parse_flag(result.node, item)
            flags.setdefault(flag.key, flag)
    owners = {vote["owner"] for vote in votes}
    all_flags = (replace(flag, leased=flag.owner in owners) for flag in flags.values())
    return StaleFlags(
        environment=environment.label,
        selection=selection,
        flags=tuple(flag for flag in all_flags if selection.has(flag)),
        silent=errors,
        lease=votes[0] if votes else None,
        interrupted=_unfinished_journals(nodes, errors),
    )


def _parse_response(result: RemoteResult, environment: Environment) -> tuple[dict[str, Any] | None, str]:
    """Return an agent's parsed response, or None and an error message."""
    if not result.reached:
        return None, f"unreachable: {result.error}"
    if result.code == USAGE_EXIT_CODE:
        return None, f"its agent is older than this command: trivet converge {environment.label}"
    try:
        response = json.loads(result.output)
    except ValueError:
        response = None
    if result.code != 0 or not isinstance(response, dict):
        detail = response.get("error") if isinstance(response, dict) else result.error or result.output.strip()
        return None, f"its agent failed: {detail or result.reason}"
    return response, ""


def _parse_flag(node: str, item: dict[str, Any]) -> StaleFlag:
    keys = ("kind", "subject", "owner", "what", "since", "expires", "expired", "ending")
    return StaleFlag(None if item["scope"] == "cluster" else node, **{key: item[key] for key in keys})


def _unfinished_journals(nodes: Nodes, errors: dict[str, str]) -> tuple[dict[str, Any], ...]:
    """Return the journals of unfinished changes, without duplicates. Agents without journal support are skipped."""
    journals: dict[str, dict[str, Any]] = {}
    reached = [node for node in nodes.environment.nodes if node.name not in errors]
    for result in nodes.run_on(reached, ["trivet-agent", "journal", "list"]):
        if result.code == USAGE_EXIT_CODE:
            continue
        response, problem = _parse_response(result, nodes.environment)
        if response is None:
            errors[f"{result.node} (journal)"] = problem
            continue
        journals |= {
            item["id"]: item
            for item in response["journals"]
            if item["state"] in OPEN_STATES and is_change(item["change"])
        }
    return tuple(journals.values())
