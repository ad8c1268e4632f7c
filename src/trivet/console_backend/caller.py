# SPDX-License-Identifier: GPL-3.0-or-later
"""The authenticated caller and their permissions: the user's current role, capped by that of their token."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from http import HTTPStatus

from trivet.branches.state import Registry
from trivet.console_backend.credentials import TOKEN, Credential
from trivet.console_backend.wire import Refused
from trivet.model.roles import EVERY_BRANCH, ROLES, Administrator, decode_user, includes_role, role_of
from trivet.push.settings import Project, Settings


@dataclass(frozen=True, slots=True)
class Caller:
    """A user who is authenticated by a session or a token."""

    credential: Credential
    settings: Settings
    registry: Registry | None = None

    @property
    def person(self) -> str:
        """The user's name: that of their SSH key, or an administrator."""
        return decode_user(self.credential.person)

    @property
    def token(self) -> str:
        """The token's name; empty for a browser session."""
        return self.credential.name if self.credential.kind == TOKEN else ""

    @property
    def projects(self) -> Mapping[str, Project]:
        """The projects that the caller can see. All others are treated as nonexistent."""
        is_administrator = isinstance(self.person, Administrator)
        return {
            name: project
            for name, project in self.settings.projects.items()
            if (is_administrator or self.person in project.pushers or self._group_roles(name))
            and self.credential.project in ("", name)
        }

    def role(self, project: str, branch: str = EVERY_BRANCH) -> str:
        if group_roles := self._group_roles(project):
            return max(group_roles, key=ROLES.index)
        roles = self.projects[project].roles
        if isinstance(self.person, Administrator):
            return self.credential.role
        branches = self.registry.role_branches(project, branch) if self.registry else (branch,)
        return min([self.credential.role, *(role_of(roles, self.person, item) for item in branches)], key=ROLES.index)

    def _group_roles(self, project: str) -> list[str]:
        roles_by_group = self.settings.openid.groups if self.settings.openid else {}
        return [
            roles_by_group[group][project]
            for group in self.credential.groups
            if project in roles_by_group.get(group, ())
        ]

    def has_role(self, role: str, project: str, branch: str = EVERY_BRANCH) -> bool:
        """Return whether the caller has at least this role."""
        return project in self.projects and includes_role(self.role(project, branch), role)

    def require_role(self, role: str, project: str, branch: str) -> None:
        if not self.has_role(role, project, branch):
            who = f"the token {self.token}" if self.token else self.person
            message = f"{who} has the role {self.role(project, branch)} on {branch}, but this requires {role}"
            raise Refused(HTTPStatus.FORBIDDEN, message, "ask an admin of the project")

    def require_browser(self) -> None:
        """Raise :class:`Refused` for a token, so that a leaked token cannot create more credentials."""
        if self.token:
            raise Refused(HTTPStatus.FORBIDDEN, "this action is not available with a token", "sign in with a browser")
