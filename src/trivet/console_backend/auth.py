# SPDX-License-Identifier: GPL-3.0-or-later
"""Sign-in links, sessions and API tokens."""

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
    MAX_PER_USER,
    PASSKEY,
    SESSION,
    SESSION_SECONDS,
    TOKEN,
    Credential,
    Credentials,
)
from trivet.console_backend.wire import Data, Refused
from trivet.errors import InputError
from trivet.model.roles import ADMIN, EVERY_BRANCH, ROLES, decode_user, encode_user, role_of

MAX_TOKEN_DAYS = 366
_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9 ._-]{0,39}")


class Authenticator:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.credentials = Credentials(site.folder / "credentials")
        self.audit = Audit(site.folder / "audit")

    def link(self, person: str) -> str:
        """Return a single-use sign-in URL. Its secret is in the query string, which the router does not log."""
        secret, _ = self.credentials.issue(
            Credential(LINK, encode_user(person), self.site.keys_of(person)), LINK_SECONDS
        )
        return f"{self.site.address}/sign-in?code={secret}"

    def caller(self, secret: str, kinds: tuple[str, ...] = (SESSION, TOKEN)) -> Caller:
        """Return the caller that a secret identifies, or raise ``Refused`` if it is unknown, expired or revoked."""
        credential = self.credentials.find(secret)
        if credential and credential.kind in kinds and self._has_keys(credential):
            caller = Caller(credential, self.site.settings(), self.site.registry)
            if caller.projects:
                return caller
        raise self._unauthorized(kinds)

    def sign_in(self, code: str) -> Data:
        """Exchange a sign-in link's secret for a session."""
        caller = self.caller(code, (LINK,))
        if not self.credentials.revoke(caller.credential):
            raise self._unauthorized((LINK,))
        return self.create_session(caller, "a link")

    def create_session(self, caller: Caller, method: str) -> Data:
        draft = Credential(SESSION, caller.credential.person, caller.credential.keys, groups=caller.credential.groups)
        for project in caller.projects if draft.groups else ("",):
            self.audit.record(caller, f"signed in with {method}", project)
        return {"secret": self.credentials.issue(draft, SESSION_SECONDS)[0], "seconds": SESSION_SECONDS}

    def sign_out(self, caller: Caller) -> Data:
        caller.require_browser()
        self.credentials.revoke(caller.credential)
        self.audit.record(caller, "signed out")
        return {}

    def who(self, caller: Caller) -> Data:
        """Return the caller's identity, and their roles by project and branch."""
        roles = {
            name: {branch: caller.role(name, branch) for branch in (EVERY_BRANCH, *item.roles.get(caller.person, ()))}
            for name, item in caller.projects.items()
        }
        return {"person": caller.person, "token": caller.token, "expires": caller.credential.expires, "roles": roles}

    def people(self, caller: Caller) -> Data:
        """Return the members of the caller's projects, and the tokens and passkeys that the caller may revoke."""
        caller.require_browser()
        people = [
            {
                "name": person,
                "project": name,
                "roles": {EVERY_BRANCH: role_of(item.roles, person, EVERY_BRANCH), **item.roles.get(person, {})},
            }
            for name, item in caller.projects.items()
            for person in item.pushers
        ]
        return {"people": people, "credentials": [_public_fields(item) for item in self._revocable(caller)]}

    def create_token(self, caller: Caller, name: str, project: str, role: str, days: str) -> Data:
        self.check_new(caller, TOKEN, name)
        if project not in caller.projects or role not in ROLES:
            raise InputError(
                f"a token's project must be one of {', '.join(caller.projects)}, and its role one of {', '.join(ROLES)}"
            )
        if not re.fullmatch("[0-9]{1,3}", days) or not 1 <= int(days) <= MAX_TOKEN_DAYS:
            raise InputError(f"a token's lifetime must be 1 to {MAX_TOKEN_DAYS} days")
        if not any(caller.has_role(role, project, branch) for branch in self.who(caller)["roles"][project]):
            raise Refused(
                HTTPStatus.FORBIDDEN,
                f"{caller.person} does not have the {role} role in {project}",
                "choose a lower role",
            )
        draft = Credential(TOKEN, caller.credential.person, caller.credential.keys, name, project, role)
        secret, token = self.credentials.issue(draft, int(days) * DAY_SECONDS)
        self.audit.record(caller, f"created the token {name} with the {role} role", project)
        return {**_public_fields(token), "secret": secret}

    def check_new(self, caller: Caller, kind: str, name: str) -> None:
        """Raise ``TrivetError`` unless the caller may create a token or passkey with this name."""
        caller.require_browser()
        if caller.credential.groups:
            raise Refused(
                HTTPStatus.FORBIDDEN,
                f"single sign-on users cannot create a {kind}, because it could outlast their group membership",
                "ask a user with an SSH key",
            )
        existing = [
            item.name for item in self.credentials.of_kind(kind, caller.credential.person) if self._has_keys(item)
        ]
        if not _NAME.fullmatch(name):
            raise InputError(f"a {kind} name must be up to 40 letters, digits, spaces and . _ -")
        if name in existing:
            raise InputError(f"you already have a {kind} named {name}", "revoke it, or choose another name")
        if len(existing) >= MAX_PER_USER:
            raise InputError(f"you have reached the limit of {MAX_PER_USER} {kind}s", "revoke one")

    def revoke(self, caller: Caller, id: str) -> Data:
        caller.require_browser()
        credential = next((item for item in self._revocable(caller) if item.id == id), None)
        if credential is None:
            raise Refused(HTTPStatus.NOT_FOUND, "token or passkey not found")
        self.credentials.revoke(credential)
        self.audit.record(
            caller,
            f"revoked the {credential.kind} {credential.name} of {decode_user(credential.person)}",
            credential.project,
        )
        return {}

    def _revocable(self, caller: Caller) -> list[Credential]:
        credentials = filter(self._has_keys, (*self.credentials.of_kind(TOKEN), *self.credentials.of_kind(PASSKEY)))
        return [
            item
            for item in credentials
            if item.person == caller.credential.person or caller.has_role(ADMIN, item.project)
        ]

    def _has_keys(self, credential: Credential) -> bool:
        return set(credential.keys) <= set(self.site.keys_of(credential.person))

    def _unauthorized(self, kinds: tuple[str, ...]) -> Refused:
        return Refused(
            HTTPStatus.UNAUTHORIZED, f"this {' or '.join(kinds)} is unknown or has expired", self.site.sign_in
        )


def _public_fields(credential: Credential) -> Data:
    fields = {key: getattr(credential, key) for key in ("id", "kind", "name", "project", "role", "created", "expires")}
    return {**fields, "person": decode_user(credential.person)}
