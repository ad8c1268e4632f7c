# SPDX-License-Identifier: GPL-3.0-or-later
"""What a person may do in a project: the platform's three roles and a fourth, each with all rights before it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from trivet.errors import InputError

VIEWER, CONTRIBUTOR, ADMIN, OPERATOR = ROLES = ("viewer", "contributor", "admin", "operator")
"""Sees what there is and what happened; changes code and data, and enters applications; removes, and sets variables;
changes machines, and restores."""
EVERY_BRANCH = "*"

Roles = Mapping[str, Mapping[str, str]]
"""Roles by person, by branch; ``*`` is every other branch."""

PERSON_VARIABLE = "TRIVET_PUSHER"
"""Has the name of who acts, from the connection of a client to the hook of Git."""
_MARK = "administrator:"


class Administrator(str):
    """The name of who may do everything: root of a grid machine or of a controller, or a repository that is followed.

    A type, and nothing that a name could look like: that of a person may be an address of mail.
    """

    __slots__ = ()


def to_variable(who: str) -> str:
    """What another process of this machine is told of who acts.

    Raises:
        InputError: a person has a name that would make them an administrator.
    """
    if isinstance(who, Administrator):
        return f"{_MARK}{who}"
    if who.startswith(_MARK):
        raise InputError(f"{who!r} cannot name a person")
    return who


def from_variable(text: str) -> str:
    """Read what :func:`to_variable` gave: an :class:`Administrator` or the name of a person."""
    return Administrator(text.removeprefix(_MARK)) if text.startswith(_MARK) else text


def role_of(roles: Roles, person: str, branch: str) -> str:
    """The role of somebody who has a key, for a branch. Without a word of the inventory it is contributor."""
    own = roles.get(person, {})
    return own.get(branch) or own.get(EVERY_BRANCH) or CONTRIBUTOR


def suffices(role: str, needed: str) -> bool:
    """Whether a role has the rights of another one."""
    return ROLES.index(role) >= ROLES.index(needed)


def roles_of(value: Any, people: Iterable[str], where: str) -> dict[str, dict[str, str]]:
    """Read and check the roles of a project.

    Args:
        value: of the inventory: a role by person, or roles by branch by person.
        people: who has a key.
        where: what stands before it, for messages.

    Raises:
        InputError: naming the person.
    """
    if not isinstance(value, Mapping):
        raise InputError(f"{where} takes the role of each person, as {{anna: admin, ben: viewer}}")
    known = set(people)
    found = {}
    for person, given in value.items():
        if person not in known:
            raise InputError(f"{where}: {person} has no key in this project")
        own = given if isinstance(given, Mapping) else {EVERY_BRANCH: given}
        for branch, role in own.items():
            if role not in ROLES:
                raise InputError(f"{where}.{person}: {role!r} is no role for {branch}; there is {', '.join(ROLES)}")
        found[str(person)] = {str(branch): str(role) for branch, role in own.items()}
    return found
