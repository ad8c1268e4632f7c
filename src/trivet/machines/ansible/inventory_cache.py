# SPDX-License-Identifier: GPL-3.0-or-later
"""Cache an inventory's listing until one of the files that Ansible read for it changes.

The listing contains vault secrets, so it is encrypted with the vault password. Any error counts as a cache miss.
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
from trivet.paths import cache_directory, ensure_directory

MAX_AGE_SECONDS = 12 * 3600
"""Shorter than the lifetime of Ansible's fact cache, because variables may depend on facts."""
MIN_FILE_AGE_SECONDS = 2.0
"""The coarsest file system timestamp resolution. A newer file could change again and keep its timestamp."""
VARIABLE_PREFIXES = ("ANSIBLE_", "TRIVET_", "PYTHON", "HOME")
"""Prefixes of the environment variables that affect a listing."""
SALT_BYTES = 12
PBKDF2_ROUNDS = 10_000
"""As in Ansible Vault."""


class ListingCache:
    """The cache entry of one inventory. Create it before running Ansible, because it records the start time.

    Args:
        environment: The environment variables that Ansible runs with.
    """

    def __init__(self, inventory: Path, environment: Mapping[str, str]) -> None:
        self._inventory = inventory
        self._environment = environment
        self._started_at = time.time()
        self._file = cache_directory() / "listings" / hashlib.sha256(os.fsencode(inventory.absolute())).hexdigest()

    def read(self) -> str | None:
        """Return the cached listing, or None if it is missing or stale."""
        try:
            content = self._file.read_bytes()
            salt = content[:SALT_BYTES]
            entry = json.loads(self._cipher(salt).decrypt(salt, content[SALT_BYTES:], self._associated_data()))
        except (OSError, ValueError, InvalidTag):
            return None
        is_fresh = 0 <= self._started_at - entry["began"] < MAX_AGE_SECONDS
        return str(entry["listing"]) if is_fresh and _file_signatures(entry["files"]) == entry["files"] else None

    def write(self, listing: str, source_paths: Iterable[str]) -> None:
        """Cache a listing, unless one of its source files was just modified or the cache is not writable.

        Args:
            source_paths: The files and directories that Ansible read.
        """
        with suppress(OSError, TrivetError):
            files = _file_signatures({*source_paths, *map(str, self._watched_paths())})
            if any(state and state[0] / 1e9 > self._started_at - MIN_FILE_AGE_SECONDS for state in files.values()):
                return
            salt = os.urandom(SALT_BYTES)
            plaintext = json.dumps({"began": self._started_at, "files": files, "listing": listing}).encode()
            for entry in ensure_directory(self._file.parent, 0o700).iterdir():
                if entry.stat().st_mtime < self._started_at - MAX_AGE_SECONDS:
                    entry.unlink()
            ciphertext = self._cipher(salt).encrypt(salt, plaintext, self._associated_data())
            replace_file(self._file, salt + ciphertext, PRIVATE, sync=False)

    def _watched_paths(self) -> Iterator[Path]:
        """Yield the paths where a new file would matter, and those that Ansible reads before tracking starts."""
        path_variables = ("ANSIBLE_CONFIG", "ANSIBLE_VAULT_PASSWORD_FILE", "ANSIBLE_CACHE_PLUGIN_CONNECTION")
        yield from (Path(self._environment[name]) for name in path_variables)
        parents = (self._inventory.parent, Path.cwd())
        for top in (
            self._inventory,
            *(directory / name for directory in parents for name in ("group_vars", "host_vars")),
        ):
            yield top
            for directory, subdirectories, files in os.walk(top, followlinks=True):
                subdirectories[:] = [name for name in subdirectories if not name.startswith(".")]
                yield from (Path(directory, name) for name in (*subdirectories, *files))

    def _associated_data(self) -> bytes:
        settings = {name: value for name, value in self._environment.items() if name.startswith(VARIABLE_PREFIXES)}
        return json.dumps([str(self._inventory), str(Path.cwd()), sys.executable, settings], sort_keys=True).encode()

    def _cipher(self, salt: bytes) -> ChaCha20Poly1305:
        password = Path(self._environment["ANSIBLE_VAULT_PASSWORD_FILE"]).read_bytes()
        return ChaCha20Poly1305(hashlib.pbkdf2_hmac("sha256", password, salt, PBKDF2_ROUNDS))


def _file_signatures(paths: Iterable[str]) -> dict[str, list[int]]:
    """Return ctime, inode and size by path; an empty list for a missing file."""
    signatures: dict[str, list[int]] = {}
    for path in paths:
        try:
            status = Path(path).stat()
            signatures[path] = [status.st_ctime_ns, status.st_ino, status.st_size]
        except OSError:
            signatures[path] = []
    return signatures
