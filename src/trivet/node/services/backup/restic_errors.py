# SPDX-License-Identifier: GPL-3.0-or-later
"""Translate restic's error output into messages for operators."""

from __future__ import annotations

import errno
import json
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

KNOWN_FAILURES = (
    ("the backup repository is full", ("no space left", "quota", "insufficient storage", "disk full", "storage full")),
    ("backup_password does not match the backup repository", ("wrong password",)),
    (
        "the backup repository is damaged",
        ("ciphertext verification failed", "hash does not match", "invalid data returned", "does not match id"),
    ),
    (
        "the backup repository denied access",
        ("access denied", "accessdenied", "forbidden", "unauthorized", "permission denied", "invalidaccesskeyid"),
    ),
    (
        "the backup repository is unreachable",
        (
            *("connection refused", "connection reset", "connection timed out", "timeout", "timed out"),
            *("no route to host", "no such host", "network is unreachable", "unable to start the sftp session"),
        ),
    ),
    (
        "the backup repository does not exist",
        ("config: no such file", "<config/> does not exist", "key does not exist", "bucket does not exist"),
    ),
)
"""Each message with the lower-case restic phrases that indicate it, most specific first."""
_TRACE = re.compile(r"^(\s|/|[\w./-]+\.[\w().*]+$)")
"""Matches a line of a Go stack trace."""

_LOCK = re.compile(r"repository is already (locked .*?by PID \d+ on .*)")
_SINCE = re.compile(r"lock was created at (\S+ \S+) \((.+?)(?:\.\d+)?s ago\)")
MISSING_ERRNOS = (errno.ENOENT, errno.ENOTDIR, errno.ESTALE)
MISSING_PHRASES = ("no such file or directory", "not a directory", "stale file handle", "stale nfs file handle")
"""Errors for a file that was removed after its directory was listed. Such a file is not part of the backup."""


BUSY = "the store is locked"
"""The controller matches this text, so it must not change."""


def explain_failure(errors: str) -> str:
    """Return the cause of a restic failure, followed by the output line that shows it."""
    if lock := describe_lock(errors):
        return f"{BUSY}: {lock}"
    lines = [line.strip() for line in _plain(errors).splitlines() if line.strip() and not _TRACE.match(line)]
    for meaning, phrases in KNOWN_FAILURES:
        for line in reversed(lines):
            if any(phrase in line.lower() for phrase in phrases):
                return f"{meaning}: {line[:400]}"
    fatal = [line for line in lines if line.startswith("Fatal")]
    return f"restic: {(fatal or lines or ['no output'])[-1][:400]}"


def _plain(errors: str) -> str:
    """Replace the JSON exit errors of restic 0.18 with their messages."""
    return "\n".join(
        str(parsed.get("message", "")) if parsed else line for line, parsed in _lines(errors, "exit_error")
    )


def _lines(errors: str, kind: str) -> Iterator[tuple[str, dict[str, Any] | None]]:
    """Yield each line with its parsed JSON if it has the given message type, else with None."""
    for line in errors.split("\n"):
        try:
            parsed = json.loads(line)
        except ValueError:
            parsed = None
        yield line, parsed if isinstance(parsed, dict) and parsed.get("message_type") == kind else None


def cannot_create_lock(errors: str) -> bool:
    """Return whether creating a lock failed for lack of space or permission, rather than because of another lock."""
    return "unable to create lock" in errors and "already locked" not in errors


def describe_lock(errors: str) -> str:
    """Describe the lock that blocked a command; empty if it failed for another reason."""
    text = _plain(errors)
    held, since = _LOCK.search(text), _SINCE.search(text)
    if held is None:
        return ""
    return f"{held[1].strip()}, since {since[1]} ({since[2]}s ago)" if since else held[1].strip()


@dataclass(frozen=True)
class UnreadableFile:
    path: str
    reason: str


def unreadable_files(errors: str) -> tuple[UnreadableFile, ...] | None:
    """Return the files that exist but were unreadable, according to restic's ``--json`` output.

    Returns None if the output names no file, which means that the failure had another cause.
    """
    parsed = [parsed for _, parsed in _lines(errors, "error") if parsed is not None]
    reasons = {str(item.get("item", "")): _reason(item.get("error") or {}) for item in parsed}
    return tuple(UnreadableFile(path, reason) for path, reason in reasons.items() if reason) if parsed else None


def _reason(problem: dict[str, Any]) -> str:
    """Return why a file could not be read; empty if it no longer exists."""
    code = problem.get("Err")
    reason = str(problem.get("message") or (os.strerror(code) if isinstance(code, int) else "unknown error"))
    return "" if code in MISSING_ERRNOS or any(phrase in reason.lower() for phrase in MISSING_PHRASES) else reason
