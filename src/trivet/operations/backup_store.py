# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the backups of a new inventory go."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from trivet.errors import InputError
from trivet.machines.ansible.secrets import write_vault
from trivet.machines.ansible.yaml_writer import Literal
from trivet.model import Environment
from trivet.node.specs.backup import ENABLED
from trivet.user_input import is_ipv4, trimmed

SECRETS_FILE = Path("group_vars/all/backup_store.yml")
"""In an inventory folder, encrypted."""
REPOSITORY, VARIABLES = "backup_repository", "backup_variables"
S3_VARIABLES = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
_REMOTE = re.compile(r"s3:\S+/\S+|rest:https?://\S+")


@dataclass(frozen=True, slots=True)
class BackupStore:
    """A restic repository, or a machine that Trivet sets up for one. Neither means no backups.

    Attributes:
        machine: ``HOST`` or ``HOST=PRIVATE``, as for a node.
        credentials: The environment variables that restic needs.
    """

    repository: str = field(default="", repr=False)
    machine: str = ""
    credentials: Mapping[str, str] = field(default_factory=dict, repr=False)

    @classmethod
    def parse(cls, text: str) -> BackupStore:
        """From a repository or a machine, as a user types it.

        Raises:
            InputError: It is neither. The message does not repeat it, since a URL may have a password.
        """
        text = trimmed(text)
        if not text or _REMOTE.fullmatch(text):
            return cls(repository=text)
        host, _, private = (part.strip() for part in text.partition("="))
        if re.fullmatch(r"[\w.-]+", host) and is_ipv4(private or host):
            return cls(machine=f"{host}={private or host}")
        raise InputError(
            "the backup store must be s3:https://HOST/BUCKET, rest:https://HOST/, ADDRESS or HOST=ADDRESS",
            "see docs/how-to/backups.md",
        )

    @property
    def needed_credentials(self) -> tuple[str, ...]:
        """The names of the variables that the repository needs."""
        return S3_VARIABLES if self.repository.startswith("s3:") else ()

    @property
    def variables(self) -> dict[str, Any]:
        """The settings that are not secret."""
        if not (self.repository or self.machine):
            return {}
        is_public = self.repository and "@" not in self.repository
        return {ENABLED.name: True, **({REPOSITORY: self.repository} if is_public else {})}

    def write_secrets(self, environment: Environment) -> None:
        """Encrypt the other settings, if there are any."""
        secrets: dict[str, Any] = {REPOSITORY: Literal(self.repository)} if "@" in self.repository else {}
        if self.credentials:
            secrets[VARIABLES] = {name: Literal(value) for name, value in self.credentials.items()}
        if secrets:
            write_vault(environment.inventory / SECRETS_FILE, secrets)
