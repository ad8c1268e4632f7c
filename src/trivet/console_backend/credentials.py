# SPDX-License-Identifier: GPL-3.0-or-later
"""Links, sessions, tokens and passkeys: a file for each, named by the hash of its secret."""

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
MOST = 50
"""Of each kind, for a person."""
SECRET_BYTES = 32
FORMAT = formats.Format()


@dataclass(frozen=True, slots=True)
class Credential:
    """What a secret stands for.

    Attributes:
        person: as :func:`trivet.model.roles.to_variable` gives one.
        keys: hashes of the SSH keys that the person had. It ends when one of them goes: that one may have made it.
        project: the only one that a token is for.
        role: the most that it may do, whatever its owner may.
        created, expires: epoch seconds.
        public_key, count: of a passkey, and how often it has signed.
        groups: of somebody who came by OpenID Connect; they give the roles.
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
    """SHA-256 in hex digits. The secrets are random, so nothing slower is needed."""
    return hashlib.sha256(text.encode(errors="backslashreplace")).hexdigest()


class Credentials:
    """All of them, in a folder that its owner alone reads."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        folder.mkdir(parents=True, exist_ok=True, mode=0o700)

    def issue(self, draft: Credential, seconds: float, secret: str = "") -> tuple[str, Credential]:
        """A new one with its secret, which is kept nowhere. A person's oldest of the kind makes room for it."""
        for old in self.of(draft.kind, draft.person)[MOST - 1 :]:
            self.revoke(old)
        secret = secret or f"trivet_{secrets.token_urlsafe(SECRET_BYTES)}"
        made = replace(draft, id=hashed(secret), created=time.time(), expires=time.time() + seconds)
        self.save(made)
        return secret, made

    def save(self, credential: Credential) -> None:
        """Write its file."""
        replace_file(self._folder / f"{credential.id}.json", json.dumps(asdict(credential)) + "\n", PRIVATE)

    def find(self, secret: str) -> Credential | None:
        """The one of a secret, unless it has ended."""
        return _read(self._folder / f"{hashed(secret)}.json")

    def of(self, kind: str, person: str | None = None) -> list[Credential]:
        """Those of a kind, of a person or of all; the newest first."""
        found = (item for path in self._folder.glob("*.json") if (item := _read(path)))
        chosen = (item for item in found if item.kind == kind and person in (None, item.person))
        return sorted(chosen, key=lambda item: -item.created)

    def revoke(self, credential: Credential) -> bool:
        """End it; whether this call did. Of two at once, one does."""
        try:
            (self._folder / f"{credential.id}.json").unlink()
        except FileNotFoundError:
            return False
        return True


def _read(path: Path) -> Credential | None:
    """What a file has. One that has ended is removed; one that cannot be read lets nobody in, and stays."""
    try:
        found = Credential(**formats.known_keys(Credential, FORMAT.checked(json.loads(path.read_bytes()))))
        if found.expires > time.time():
            return found
        path.unlink()
    except (OSError, ValueError, TypeError):
        pass
    return None
