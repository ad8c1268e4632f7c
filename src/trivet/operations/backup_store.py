# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup repository of a new inventory."""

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
from trivet.user_input import is_ipv4, trim_pasted

SECRETS_FILE = Path("group_vars/all/backup_store.yml")
"""Relative to the inventory directory. The file is encrypted."""
REPOSITORY, VARIABLES = "backup_repository", "backup_variables"
S3_VARIABLES = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")
_REMOTE = re.compile(r"s3:\S+/\S+|rest:https?://\S+")


@dataclass(frozen=True, slots=True)
class BackupStore:
    """A restic repository, or a machine on which Trivet sets one up. If both are empty, backups are disabled.

    Attributes:
        machine: ``HOST`` or ``HOST=PRIVATE``, as for a node.
        credentials: The environment variables that restic needs.
    """

    repository: str = field(default="", repr=False)
    machine: str = ""
    credentials: Mapping[str, str] = field(default_factory=dict, repr=False)

    @classmethod
    def parse(cls, text: str) -> BackupStore:
        """Parse a repository URL or a machine address.

        Raises:
            InputError: It is neither. The message omits the input, because a URL may contain a password.
        """
        text = trim_pasted(text)
        if not text or _REMOTE.fullmatch(text):
            return cls(repository=text)
        host, _, private = (part.strip() for part in text.partition("="))
        if re.fullmatch(r"[\w.-]+", host) and is_ipv4(private or host):
            return cls(machine=f"{host}={private or host}")
        raise InputError(
            "the backup repository must be s3:https://HOST/BUCKET, rest:https://HOST/, ADDRESS or HOST=ADDRESS",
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
        """Write the secret settings, if there are any, to an encrypted file."""
        secrets: dict[str, Any] = {REPOSITORY: Literal(self.repository)} if "@" in self.repository else {}
        if self.credentials:
            secrets[VARIABLES] = {name: Literal(value) for name, value in self.credentials.items()}
        if secrets:
            write_vault(environment.inventory / SECRETS_FILE, secrets)
