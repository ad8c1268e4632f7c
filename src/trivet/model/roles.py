# SPDX-License-Identifier: GPL-3.0-or-later
"""The roles of users in a project: viewer, contributor and admin, as in Magento Cloud, plus operator.

Each role includes the rights of the roles before it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from trivet.errors import InputError

VIEWER, CONTRIBUTOR, ADMIN, OPERATOR = ROLES = ("viewer", "contributor", "admin", "operator")
"""A viewer reads state and history. A contributor changes code and data, and has shell access. An admin deletes
environments and sets variables. An operator changes machines and restores backups."""
EVERY_BRANCH = "*"

Roles = Mapping[str, Mapping[str, str]]
"""Roles by user, then by branch. The branch ``*`` matches every branch that is not listed."""

USER_VARIABLE = "TRIVET_PUSHER"
"""The environment variable that passes the connected user's name to the Git hook."""
_ADMINISTRATOR_PREFIX = "administrator:"


class Administrator(str):
    """A user with all rights: root on a grid machine or controller, or a mirrored upstream repository.

    Administrators are marked by this type, not by a special name, because an ordinary user's name may be any email
    address.
    """

    __slots__ = ()


def encode_user(user: str) -> str:
    """Encode a user name for another local process. Reject an ordinary name that would decode as an administrator."""
    if isinstance(user, Administrator):
        return f"{_ADMINISTRATOR_PREFIX}{user}"
    if user.startswith(_ADMINISTRATOR_PREFIX):
        raise InputError(f"{user!r} is not a valid user name")
    return user


def decode_user(text: str) -> str:
    return Administrator(text.removeprefix(_ADMINISTRATOR_PREFIX)) if text.startswith(_ADMINISTRATOR_PREFIX) else text


def role_of(roles: Roles, user: str, branch: str) -> str:
    """Return a user's role on a branch. The default is contributor."""
    by_branch = roles.get(user, {})
    return by_branch.get(branch) or by_branch.get(EVERY_BRANCH) or CONTRIBUTOR


def includes_role(role: str, needed: str) -> bool:
    return ROLES.index(role) >= ROLES.index(needed)


def parse_roles(value: Any, users: Iterable[str], where: str) -> dict[str, dict[str, str]]:
    """Parse and validate a project's roles.

    Args:
        value: For each user, either a role or a dictionary of roles by branch.
        users: The users who have a key.
        where: The prefix for error messages.
    """
    if not isinstance(value, Mapping):
        raise InputError(f"{where} must map users to roles, such as {{anna: admin, ben: viewer}}")
    known = set(users)
    roles = {}
    for user, given in value.items():
        if user not in known:
            raise InputError(f"{where}: {user} has no key in this project")
        by_branch = given if isinstance(given, Mapping) else {EVERY_BRANCH: given}
        for branch, role in by_branch.items():
            if role not in ROLES:
                raise InputError(f"{where}.{user}: unknown role {role!r} for {branch}; use {', '.join(ROLES)}")
        roles[str(user)] = {str(branch): str(role) for branch, role in by_branch.items()}
    return roles
