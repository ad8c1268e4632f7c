# SPDX-License-Identifier: GPL-3.0-or-later
"""Messages for the errors of restic 0.14 and 0.18: a full, unreachable or damaged repository, or a wrong password."""

from __future__ import annotations

import json

import pytest

from trivet.node.services.backup.restic_errors import (
    UnreadableFile,
    cannot_create_lock,
    describe_lock,
    explain_failure,
    unreadable_files,
)

FULL = """write /store/locks/c90d-tmp-1: no space left on device
github.com/restic/restic/internal/backend/local.(*Local).Save
	github.com/restic/restic/internal/backend/local/local.go:170
main.main
	github.com/restic/restic/cmd/restic/main.go:98
unable to create lock in backend
"""


@pytest.mark.parametrize(
    ("errors", "meaning"),
    [
        (FULL, "the backup repository is full: write /store/locks/c90d-tmp-1: no space left on device"),
        ("Fatal: wrong password or no key found\n", "backup_password does not match the backup repository: "),
        (
            'Fatal: unable to open config file: Head "http://a:9/config": dial tcp: connect: connection refused\n'
            "Is there a repository at the following location?\nrest:http://a:9/\n",
            "the backup repository is unreachable: Fatal: unable to open config file",
        ),
        ("Fatal: unable to start the sftp session, error: EOF", "the backup repository is unreachable: "),
        (
            "error: ciphertext verification failed\nFatal: cannot dump\n",
            "the backup repository is damaged: error: ciphertext",
        ),
        ("client.GetObject: Access Denied.", "the backup repository denied access: "),
        ("Fatal: something new\nand more\n", "restic: Fatal: something new"),
        ("", "restic: no output"),
    ],
)
def test_explains_a_restic_failure(errors: str, meaning: str) -> None:
    assert explain_failure(errors).startswith(meaning)


def test_distinguishes_a_held_lock_from_a_failure_to_create_one() -> None:
    assert cannot_create_lock(FULL)
    assert not cannot_create_lock("unable to create lock in backend: repository is already locked by PID 7 on n1")


HELD = (
    "unable to create lock in backend: repository is already locked exclusively by PID 1030 on demo-3 by root",
    "lock was created at 2026-12-24 19:13:22 (1m4.527974ms ago)",
    "storage ID ebcc47b7",
    "the `unlock` command can be used to remove stale locks",
)


@pytest.mark.parametrize(
    "errors",
    ["\n".join(HELD), json.dumps({"message_type": "exit_error", "code": 11, "message": "\n".join(HELD)})],
)
def test_reports_the_lock_holder(errors: str) -> None:
    assert describe_lock(errors).startswith("locked exclusively by PID 1030 on demo-3 by root")
    assert explain_failure(errors).startswith("the store is locked: locked exclusively by PID 1030 on demo-3")
    assert "since 2026-12-24 19:13:22" in explain_failure(errors)
    assert describe_lock(FULL) == ""


def test_extracts_the_message_from_a_json_error() -> None:
    said = json.dumps({"message_type": "exit_error", "code": 12, "message": "Fatal: wrong password or no key found"})
    assert explain_failure(said).endswith("does not match the backup repository: Fatal: wrong password or no key found")


GONE = (
    '{"message_type":"error","error":{"Op":"lstat","Path":"/m/a","Err":2},"during":"archival","item":"/m/a"}',
    '{"message_type":"error","error":{"message":"lstat /m/b: no such file or directory"},"item":"/m/b"}',
)
UNREAD = '{"message_type":"error","error":{"Op":"read","Path":"/m/c","Err":5},"during":"archival","item":"/m/c"}'


@pytest.mark.parametrize(
    ("lines", "unread"),
    [
        (GONE, ()),
        ((*GONE, UNREAD, UNREAD, "Warning: at least one source file could not be read"), ("/m/c",)),
        (("Warning: at least one source file could not be read",), None),
    ],
)
def test_removed_file_is_not_reported_as_unreadable(lines: tuple[str, ...], unread: tuple[str, ...] | None) -> None:
    found = unreadable_files("\n".join(lines))
    assert found == (None if unread is None else tuple(UnreadableFile(path, "Input/output error") for path in unread))
