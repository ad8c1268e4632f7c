# SPDX-License-Identifier: GPL-3.0-or-later
"""Lets people in by a link, knows them by their secret, and gives them tokens."""

from __future__ import annotations

import re
from http import HTTPStatus

from trivet.console_backend.audit import Audit
from trivet.console_backend.caller import Caller
from trivet.console_backend.config import Site
from trivet.console_backend.credentials import (
    DAY_SECONDS,
    LINK,
    LINK_SECONDS,
    MOST,
    PASSKEY,
    SESSION,
    SESSION_SECONDS,
    TOKEN,
    Credential,
    Credentials,
)
from trivet.console_backend.wire import Data, Refused
from trivet.errors import InputError
from trivet.model.roles import ADMIN, EVERY_BRANCH, ROLES, from_variable, role_of, to_variable

LONGEST_DAYS = 366
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9 ._-]{0,39}")


class Authenticator:
    """The way into the console of a site."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.credentials = Credentials(site.folder / "credentials")
        self.audit = Audit(site.folder / "audit")

    def link(self, person: str) -> str:
        """An address that signs somebody in, once. Its secret is in the query, which the router does not log."""
        secret, _ = self.credentials.issue(
            Credential(LINK, to_variable(person), self.site.keys_of(person)), LINK_SECONDS
        )
        return f"{self.site.address}/sign-in?code={secret}"

    def caller(self, secret: str, kinds: tuple[str, ...] = (SESSION, TOKEN)) -> Caller:
        """Whom a secret stands for.

        Raises:
            Refused: nobody, or nobody any more.
        """
        found = self.credentials.find(secret)
        if found and found.kind in kinds and self._has_keys(found):
            caller = Caller(found, self.site.settings())
            if caller.projects:
                return caller
        raise self._unknown(kinds)

    def sign_in(self, code: str) -> Data:
        """Exchange the secret of a link for that of a session."""
        caller = self.caller(code, (LINK,))
        if not self.credentials.revoke(caller.credential):
            raise self._unknown((LINK,))
        return self.admit(caller, "a link")

    def admit(self, caller: Caller, by: str) -> Data:
        """A session for somebody who has shown who they are."""
        draft = Credential(SESSION, caller.credential.person, caller.credential.keys, groups=caller.credential.groups)
        for project in caller.projects if draft.groups else ("",):
            self.audit.note(caller, f"signed in by {by}", project)
        return {"secret": self.credentials.issue(draft, SESSION_SECONDS)[0], "seconds": SESSION_SECONDS}

    def sign_out(self, caller: Caller) -> Data:
        """End a session."""
        caller.need_browser()
        self.credentials.revoke(caller.credential)
        self.audit.note(caller, "signed out")
        return {}

    def who(self, caller: Caller) -> Data:
        """Who somebody is, and their roles by branch by project."""
        roles = {
            name: {branch: caller.role(name, branch) for branch in (EVERY_BRANCH, *item.roles.get(caller.person, ()))}
            for name, item in caller.projects.items()
        }
        return {"person": caller.person, "token": caller.token, "expires": caller.credential.expires, "roles": roles}

    def people(self, caller: Caller) -> Data:
        """The people of somebody's projects, and the tokens and passkeys that they may revoke."""
        caller.need_browser()
        people = [
            {
                "name": person,
                "project": name,
                "roles": {EVERY_BRANCH: role_of(item.roles, person, EVERY_BRANCH), **item.roles.get(person, {})},
            }
            for name, item in caller.projects.items()
            for person in item.pushers
        ]
        return {"people": people, "credentials": [_told(item) for item in self._revocable(caller)]}

    def make_token(self, caller: Caller, name: str, project: str, role: str, days: str) -> Data:
        """A new token, with its secret."""
        self.check_new(caller, TOKEN, name)
        if project not in caller.projects or role not in ROLES:
            raise InputError(f"a token takes one of {', '.join(caller.projects)}, and one of {', '.join(ROLES)}")
        if not re.fullmatch("[0-9]{1,3}", days) or not 1 <= int(days) <= LONGEST_DAYS:
            raise InputError(f"a token lasts 1 to {LONGEST_DAYS} days")
        if not any(caller.may(role, project, branch) for branch in self.who(caller)["roles"][project]):
            raise Refused(HTTPStatus.FORBIDDEN, f"{caller.person} is not {role} in {project}", "choose a lower role")
        draft = Credential(TOKEN, caller.credential.person, caller.credential.keys, name, project, role)
        secret, made = self.credentials.issue(draft, int(days) * DAY_SECONDS)
        self.audit.note(caller, f"made the token {name} as {role}", project)
        return {**_told(made), "secret": secret}

    def check_new(self, caller: Caller, kind: str, name: str) -> None:
        """Raise a TrivetError unless somebody may have a further token or passkey of this name."""
        caller.need_browser()
        if caller.credential.groups:
            raise Refused(HTTPStatus.FORBIDDEN, f"a {kind} would outlive your groups", "ask somebody with an SSH key")
        own = [item.name for item in self.credentials.of(kind, caller.credential.person) if self._has_keys(item)]
        if not _NAME.fullmatch(name):
            raise InputError(f"the name of a {kind} takes up to 40 letters, digits, blanks and . _ -")
        if name in own:
            raise InputError(f"you have a {kind} {name}", "revoke it, or choose another name")
        if len(own) >= MOST:
            raise InputError(f"you have {MOST} {kind}s, which is the most", "revoke one")

    def revoke(self, caller: Caller, id: str) -> Data:
        """End a token or a passkey."""
        caller.need_browser()
        found = next((item for item in self._revocable(caller) if item.id == id), None)
        if found is None:
            raise Refused(HTTPStatus.NOT_FOUND, "there is no such token or passkey")
        self.credentials.revoke(found)
        self.audit.note(
            caller, f"revoked the {found.kind} {found.name} of {from_variable(found.person)}", found.project
        )
        return {}

    def _revocable(self, caller: Caller) -> list[Credential]:
        every = filter(self._has_keys, (*self.credentials.of(TOKEN), *self.credentials.of(PASSKEY)))
        return [item for item in every if item.person == caller.credential.person or caller.may(ADMIN, item.project)]

    def _has_keys(self, credential: Credential) -> bool:
        return set(credential.keys) <= set(self.site.keys_of(credential.person))

    def _unknown(self, kinds: tuple[str, ...]) -> Refused:
        return Refused(
            HTTPStatus.UNAUTHORIZED, f"this {' or '.join(kinds)} is unknown, or has ended", self.site.sign_in
        )


def _told(item: Credential) -> Data:
    told = {key: getattr(item, key) for key in ("id", "kind", "name", "project", "role", "created", "expires")}
    return {**told, "person": from_variable(item.person)}
