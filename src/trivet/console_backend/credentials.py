# SPDX-License-Identifier: GPL-3.0-or-later
"""Sign-in links, sessions, tokens and passkeys, each stored in a file named after the hash of its secret."""

from __future__ import annotations

import hashlib
import json
import secrets
import time
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path

from trivet.model.roles import OPERATOR
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.node.health import formats

LINK, SESSION, TOKEN, PASSKEY = "link", "session", "token", "passkey"
LINK_SECONDS = 120
SESSION_SECONDS = 12 * 3600
DAY_SECONDS = 86400
MAX_PER_USER = 50
"""Maximum number of credentials of each kind per user."""
SECRET_BYTES = 32
FORMAT = formats.Format()


@dataclass(frozen=True, slots=True)
class Credential:
    """The identity and permissions that a secret grants.

    Attributes:
        person: The user, encoded by :func:`trivet.model.roles.encode_user`.
        keys: Hashes of the user's SSH keys at creation. Removing any of them invalidates the credential, because that
            key may have created it.
        project: The project that a token is restricted to.
        role: The highest role that it grants, whatever its owner's role.
        created, expires: Epoch seconds.
        public_key, count: A passkey's public key and signature counter.
        groups: The OpenID Connect groups that determine the user's roles.
    """

    kind: str
    person: str
    keys: list[str] = field(default_factory=list)
    name: str = ""
    project: str = ""
    role: str = OPERATOR
    id: str = ""
    created: float = 0.0
    expires: float = 0.0
    public_key: str = ""
    count: int = 0
    groups: list[str] = field(default_factory=list)


def hashed(text: str) -> str:
    """Return the SHA-256 hex digest. Secrets are random, so a slow password hash is unnecessary."""
    return hashlib.sha256(text.encode(errors="backslashreplace")).hexdigest()


class Credentials:
    """The credential files, in a directory that only its owner can read."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        directory.mkdir(parents=True, exist_ok=True, mode=0o700)

    def issue(self, draft: Credential, seconds: float, secret: str = "") -> tuple[str, Credential]:
        """Create a credential, and return its secret, which is never stored. At the limit, revoke the user's oldest."""
        for old in self.of_kind(draft.kind, draft.person)[MAX_PER_USER - 1 :]:
            self.revoke(old)
        secret = secret or f"trivet_{secrets.token_urlsafe(SECRET_BYTES)}"
        credential = replace(draft, id=hashed(secret), created=time.time(), expires=time.time() + seconds)
        self.save(credential)
        return secret, credential

    def save(self, credential: Credential) -> None:
        replace_file(self._directory / f"{credential.id}.json", json.dumps(asdict(credential)) + "\n", PRIVATE)

    def find(self, secret: str) -> Credential | None:
        """Return the unexpired credential for a secret, if any."""
        return _read(self._directory / f"{hashed(secret)}.json")

    def of_kind(self, kind: str, person: str | None = None) -> list[Credential]:
        """Return the credentials of a kind, optionally for one user, newest first."""
        credentials = (item for path in self._directory.glob("*.json") if (item := _read(path)))
        matching = (item for item in credentials if item.kind == kind and person in (None, item.person))
        return sorted(matching, key=lambda item: -item.created)

    def revoke(self, credential: Credential) -> bool:
        """Delete a credential, and return whether this call did so. Only one of several concurrent calls does."""
        try:
            (self._directory / f"{credential.id}.json").unlink()
        except FileNotFoundError:
            return False
        return True


def _read(path: Path) -> Credential | None:
    """Read a credential file. An expired one is deleted; an unreadable one is ignored and kept."""
    try:
        credential = Credential(**formats.known_keys(Credential, FORMAT.checked(json.loads(path.read_bytes()))))
        if credential.expires > time.time():
            return credential
        path.unlink()
    except (OSError, ValueError, TypeError):
        pass
    return None
