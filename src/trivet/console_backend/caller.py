# SPDX-License-Identifier: GPL-3.0-or-later
"""Who asks, and what they may do: the role of the person now, and no more than their token has. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from http import HTTPStatus

from trivet.console_backend.credentials import TOKEN, Credential
from trivet.console_backend.wire import Refused
from trivet.model.roles import EVERY_BRANCH, OPERATOR, ROLES, Administrator, from_variable, role_of, suffices
from trivet.push.settings import Project, Settings


@dataclass(frozen=True, slots=True)
class Caller:
    """Somebody with a session or a token."""

    credential: Credential
    settings: Settings

    @property
    def person(self) -> str:
        """The name of a key, or an administrator."""
        return from_variable(self.credential.person)

    @property
    def token(self) -> str:
        """The name of the token; empty in a browser."""
        return self.credential.name if self.credential.kind == TOKEN else ""

    @property
    def projects(self) -> Mapping[str, Project]:
        """Those that they see; others are as unknown as none."""
        everywhere = isinstance(self.person, Administrator)
        return {
            name: project
            for name, project in self.settings.projects.items()
            if (everywhere or self.person in project.pushers or self._of_groups(name))
            and self.credential.project in ("", name)
        }

    def role(self, project: str, branch: str = EVERY_BRANCH) -> str:
        """Their role for a branch of one of their projects."""
        if given := self._of_groups(project):
            return max(given, key=ROLES.index)
        roles = self.projects[project].roles
        own = OPERATOR if isinstance(self.person, Administrator) else role_of(roles, self.person, branch)
        return min(own, self.credential.role, key=ROLES.index)

    def _of_groups(self, project: str) -> list[str]:
        known = self.settings.openid.groups if self.settings.openid else {}
        return [known[group][project] for group in self.credential.groups if project in known.get(group, ())]

    def may(self, role: str, project: str, branch: str = EVERY_BRANCH) -> bool:
        """Whether they have a role, or more."""
        return project in self.projects and suffices(self.role(project, branch), role)

    def need(self, role: str, project: str, branch: str) -> None:
        """Raise :class:`Refused` unless they have a role."""
        if not self.may(role, project, branch):
            who = f"the token {self.token}" if self.token else self.person
            message = f"{who} is {self.role(project, branch)} of {branch}, and this takes {role}"
            raise Refused(HTTPStatus.FORBIDDEN, message, "ask an admin of the project")

    def need_browser(self) -> None:
        """Raise :class:`Refused` for a token: one that leaked must not make others."""
        if self.token:
            raise Refused(HTTPStatus.FORBIDDEN, "a token cannot do this", "sign in with a browser")
