# SPDX-License-Identifier: GPL-3.0-or-later
"""The last listing of an inventory, for as long as nothing that Ansible has read for it changes.

It holds what the vault holds, so it is encrypted by the vault's password. Whatever is wrong with it, Ansible is asked.
"""

from __future__ import annotations

import hashlib
import json
import os
import sys
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305

from trivet.errors import TrivetError
from trivet.node.common.atomic import PRIVATE, replace_file
from trivet.paths import cache_directory, made

KEPT_SECONDS = 12 * 3600
"""Less than Ansible keeps the facts of nodes, which a variable may be made of."""
SETTLED_SECONDS = 2.0
"""The coarsest clock of a file system. A younger file could change again without a new time."""
SETTINGS = ("ANSIBLE_", "TRIVET_", "PYTHON", "HOME")
"""How the environment variables begin that bear on a listing."""
SALT_BYTES = 12
ROUNDS = 10_000
"""Of PBKDF2, as in Ansible's vault."""


class KeptListing:
    """What is kept for one inventory. Make it before Ansible is asked.

    Args:
        environment: the variables under which Ansible runs.
    """

    def __init__(self, inventory: Path, environment: Mapping[str, str]) -> None:
        self._inventory = inventory
        self._environment = environment
        self._began = time.time()
        self._file = cache_directory() / "listings" / hashlib.sha256(os.fsencode(inventory.absolute())).hexdigest()

    def read(self) -> str | None:
        """The listing; None where none holds."""
        try:
            content = self._file.read_bytes()
            salt = content[:SALT_BYTES]
            kept = json.loads(self._cipher(salt).decrypt(salt, content[SALT_BYTES:], self._circumstances()))
        except (OSError, ValueError, InvalidTag):
            return None
        is_fresh = 0 <= self._began - kept["began"] < KEPT_SECONDS
        return str(kept["listing"]) if is_fresh and _states(kept["files"]) == kept["files"] else None

    def write(self, listing: str, opened: Iterable[str]) -> None:
        """Keep a listing, unless one of its files was written just now or the cache cannot be written.

        Args:
            opened: the files and folders that Ansible has read for it.
        """
        with suppress(OSError, TrivetError):
            files = _states({*opened, *map(str, self._looked_for())})
            if any(state and state[0] / 1e9 > self._began - SETTLED_SECONDS for state in files.values()):
                return
            salt = os.urandom(SALT_BYTES)
            plain = json.dumps({"began": self._began, "files": files, "listing": listing}).encode()
            for other in made(self._file.parent, 0o700).iterdir():
                if other.stat().st_mtime < self._began - KEPT_SECONDS:
                    other.unlink()
            sealed = self._cipher(salt).encrypt(salt, plain, self._circumstances())
            replace_file(self._file, salt + sealed, PRIVATE, sync=False)

    def _looked_for(self) -> Iterator[Path]:
        """Where a new file would count, and what Ansible reads before anybody can watch."""
        named = ("ANSIBLE_CONFIG", "ANSIBLE_VAULT_PASSWORD_FILE", "ANSIBLE_CACHE_PLUGIN_CONNECTION")
        yield from (Path(self._environment[name]) for name in named)
        beside = (self._inventory.parent, Path.cwd())
        for top in (self._inventory, *(folder / name for folder in beside for name in ("group_vars", "host_vars"))):
            yield top
            for folder, folders, files in os.walk(top, followlinks=True):
                folders[:] = [name for name in folders if not name.startswith(".")]
                yield from (Path(folder, name) for name in (*folders, *files))

    def _circumstances(self) -> bytes:
        settings = {name: value for name, value in self._environment.items() if name.startswith(SETTINGS)}
        return json.dumps([str(self._inventory), str(Path.cwd()), sys.executable, settings], sort_keys=True).encode()

    def _cipher(self, salt: bytes) -> ChaCha20Poly1305:
        password = Path(self._environment["ANSIBLE_VAULT_PASSWORD_FILE"]).read_bytes()
        return ChaCha20Poly1305(hashlib.pbkdf2_hmac("sha256", password, salt, ROUNDS))


def _states(paths: Iterable[str]) -> dict[str, list[int]]:
    """What any change of a file changes, its time first; nothing for one that is not there."""
    states: dict[str, list[int]] = {}
    for path in paths:
        try:
            status = Path(path).stat()
            states[path] = [status.st_ctime_ns, status.st_ino, status.st_size]
        except OSError:
            states[path] = []
    return states
