# SPDX-License-Identifier: GPL-3.0-or-later
"""What restic says when a store does not do as it is asked, in words for an operator. Pure."""

from __future__ import annotations

import errno
import json
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

MEANINGS = (
    ("the store is full", ("no space left", "quota", "insufficient storage", "disk full", "storage full")),
    ("the store was made with another password than backup_password", ("wrong password",)),
    (
        "the store is damaged",
        ("ciphertext verification failed", "hash does not match", "invalid data returned", "does not match id"),
    ),
    (
        "the store refuses this environment",
        ("access denied", "accessdenied", "forbidden", "unauthorized", "permission denied", "invalidaccesskeyid"),
    ),
    (
        "the store does not answer",
        (
            *("connection refused", "connection reset", "connection timed out", "timeout", "timed out"),
            *("no route to host", "no such host", "network is unreachable", "unable to start the sftp session"),
        ),
    ),
    (
        "its place has no store",
        ("config: no such file", "<config/> does not exist", "key does not exist", "bucket does not exist"),
    ),
)
"""What it means when one of these is said, the most telling first. In small letters."""
_TRACE = re.compile(r"^(\s|/|[\w./-]+\.[\w().*]+$)")
"""A line of where in its own program restic was."""

_LOCK = re.compile(r"repository is already (locked .*?by PID \d+ on .*)")
_SINCE = re.compile(r"lock was created at (\S+ \S+) \((.+?)(?:\.\d+)?s ago\)")
GONE = (errno.ENOENT, errno.ENOTDIR, errno.ESTALE)
GONE_WORDS = ("no such file or directory", "not a directory", "stale file handle", "stale nfs file handle")
"""Of a file that was removed between the look at its folder and its own turn: it is no part of the backup."""


BUSY = "the store is locked"


def explained(errors: str) -> str:
    """What a failed command means, and the line that says so."""
    if lock := lock_of(errors):
        return f"{BUSY}: {lock}"
    lines = [line.strip() for line in _plain(errors).splitlines() if line.strip() and not _TRACE.match(line)]
    for meaning, said in MEANINGS:
        for line in reversed(lines):
            if any(words in line.lower() for words in said):
                return f"{meaning}: {line[:400]}"
    fatal = [line for line in lines if line.startswith("Fatal")]
    return f"restic: {(fatal or lines or ['no word'])[-1][:400]}"


def _plain(errors: str) -> str:
    """The same without JSON, in which restic 0.18 says why it ends."""
    return "\n".join(str(said.get("message", "")) if said else line for line, said in _lines(errors, "exit_error"))


def _lines(errors: str, kind: str) -> Iterator[tuple[str, dict[str, Any] | None]]:
    """Each line, and what it says as JSON when that is of a kind."""
    for line in errors.split("\n"):
        try:
            said = json.loads(line)
        except ValueError:
            said = None
        yield line, said if isinstance(said, dict) and said.get("message_type") == kind else None


def lock_refused(errors: str) -> bool:
    """Whether the store has no room or right for a lock, while nobody else has one."""
    return "unable to create lock" in errors and "already locked" not in errors


def lock_of(errors: str) -> str:
    """Who has the lock that a command was refused for, and since when; empty when it was for something else."""
    said = _plain(errors)
    held, since = _LOCK.search(said), _SINCE.search(said)
    if held is None:
        return ""
    return f"{held[1].strip()}, since {since[1]} ({since[2]}s ago)" if since else held[1].strip()


@dataclass(frozen=True)
class Unread:
    """A file that could not be read, and why."""

    path: str
    reason: str


def unread_of(errors: str) -> tuple[Unread, ...] | None:
    """Files that are there and could not be read, each once, by what restic says with ``--json``.

    None when it names no file at all: then something else was wrong.
    """
    said = [said for _, said in _lines(errors, "error") if said is not None]
    found = {str(item.get("item", "")): _reason(item.get("error") or {}) for item in said}
    return tuple(Unread(path, reason) for path, reason in found.items() if reason) if said else None


def _reason(problem: dict[str, Any]) -> str:
    """Why a file could not be read; empty for one that is gone."""
    number = problem.get("Err")
    reason = str(problem.get("message") or (os.strerror(number) if isinstance(number, int) else "no word"))
    return "" if number in GONE or any(words in reason.lower() for words in GONE_WORDS) else reason
