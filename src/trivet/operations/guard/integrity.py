# SPDX-License-Identifier: GPL-3.0-or-later
"""List and accept the changes that the nodes' integrity check has noticed."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from trivet.errors import InputError, RemoteError
from trivet.machines.remote import Nodes
from trivet.model import Environment
from trivet.operations.serializable import Serializable
from trivet.user_input import trim_pasted

LIST_SECONDS = 30.0
ACCEPT_SECONDS = 300.0
"""Accepting waits for a running check."""


@dataclass(frozen=True, slots=True)
class IntegrityChange(Serializable):
    """Something new in the database or in a shared mount.

    Attributes:
        at: When it was noticed, in epoch seconds.
        kind: ``administrator``, ``role``, ``integration``, ``trigger``, ``script`` or ``file``.
        description: Names the row or file, and what is new. It contains text from the database.
    """

    id: str
    at: float
    kind: str
    description: str


@dataclass(frozen=True, slots=True)
class IntegrityReport(Serializable):
    """The changes that nobody has accepted, oldest first.

    Attributes:
        checked: The time of the last check in epoch seconds, or None.
        problems: Why the list may be incomplete.
    """

    checked: float | None
    changes: tuple[IntegrityChange, ...]
    problems: tuple[str, ...]


def list_changes(environment: Environment) -> IntegrityReport:
    response = _ask(environment, ["list"], LIST_SECONDS)
    return IntegrityReport(response["checked"], _changes(response["changes"]), tuple(response["problems"]))


def accept(environment: Environment, ids: Sequence[str]) -> tuple[IntegrityChange, ...]:
    """Accept changes by ID. If one is unknown, raise ``InputError`` and accept none."""
    names, hint = [trim_pasted(name) for name in ids], f"trivet guard changes {environment.label}"
    if not names:
        raise InputError("give the ID of a change", hint)
    if not (unknown := [name for name in names if not re.fullmatch(r"[0-9a-f]{1,64}", name)]):
        response = _ask(environment, ["accept", *names], ACCEPT_SECONDS)
        if not (unknown := response["unknown"]):
            return _changes(response["accepted"])
    raise InputError(f"there is no change {unknown[0]!r}, so nothing was accepted", hint)


def accept_all(environment: Environment) -> tuple[IntegrityChange, ...]:
    return _changes(_ask(environment, ["accept", "--all"], ACCEPT_SECONDS)["accepted"])


def _changes(items: Sequence[Mapping[str, Any]]) -> tuple[IntegrityChange, ...]:
    return tuple(IntegrityChange(item["id"], item["at"], item["kind"], item["description"]) for item in items)


def _ask(environment: Environment, words: Sequence[str], seconds: float) -> dict[str, Any]:
    """Return the first response. The nodes share the list."""
    if any(node.door for node in environment.nodes):
        raise InputError("branch environments have no guard")
    errors = []
    with Nodes(environment) as nodes:
        for node in environment.nodes:
            try:
                return nodes.agent(node, "integrity", *words, timeout=seconds)
            except RemoteError as error:
                is_old = "invalid choice: 'integrity'" in error.message
                errors.append(f"{node.name} needs a converge" if is_old else error.message)
    reasons = "; ".join(errors)
    command = "converge" if "needs a converge" in reasons else "status"
    raise RemoteError(f"cannot reach the list of changes: {reasons}", f"trivet {command} {environment.label}")
