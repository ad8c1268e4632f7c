# SPDX-License-Identifier: GPL-3.0-or-later
"""Error reporting when a backup cannot be read completely from the repository."""

from __future__ import annotations

import shlex

import pytest

from trivet.changes.backup import verify
from trivet.errors import GridError, RemoteError, TrivetError
from trivet.machines.remote import NodeCommand
from trivet.model import Node
from trivet.node.services.backup.catalogue import Backup, Database, Files

BACKUP = Backup(
    "20261221-050200", "production", "n2", 0.0, 1.0, Database("d", 1, 1, "10.11", {}), Files("f", 1, 1, 1, "/srv")
)


@pytest.mark.parametrize(
    ("store", "error", "words"),
    [
        (
            "echo half; echo 'pack is damaged' >&2; exit 1",
            RemoteError,
            "cannot read the files of 20261221-050200: pack is",
        ),
        ("echo whole", GridError, "the reader failed"),
    ],
)
def test_repository_error_takes_precedence_over_the_reader_error(
    store: str, error: type[TrivetError], words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    command = NodeCommand(("sh", "-c", shlex.join(["sh", "-c", store])))
    monkeypatch.setattr(verify, "node_command", lambda *_words, **_options: command)
    with pytest.raises(error, match=words), verify.stream_backup(Node("n1", 1, "10.0.0.1"), BACKUP, "files") as stream:
        stream.read()
        raise GridError("the reader failed")
