# SPDX-License-Identifier: GPL-3.0-or-later
"""Determine how far binary logs can be replayed.

``mariadb-binlog`` ignores missing logs, and detects corruption only if asked to verify checksums.

After a power failure, a log ends with an incomplete transaction. The next log begins at server startup and continues
without it. If commits are not synced, InnoDB may contain transactions that the log does not.
"""

from __future__ import annotations

import itertools
import os
import re
import subprocess
import time
from calendar import timegm
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from trivet.node.common.errors import AgentError
from trivet.node.services.backup.progress import Report

READER = ("mariadb-binlog", "--no-defaults", "--verify-binlog-checksum")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "TZ": "UTC"}
HEAD_BYTES = 4096
RECENT_LOGS = 4
"""Number of recent logs to check for a gap. A gap precedes the first log with a change after a server start."""
_EVENT = re.compile(rb"^#(\d{6} +\d+:\d\d:\d\d) server id \d+ +end_log_pos (\d+)")
_CHANGE = re.compile(rb"\tGTID (\d+)-\d+-(\d+)")
_ENDS = (b"\tXid = ", b"\tQuery\t")
"""Markers of a transaction's last event."""
_LIST = re.compile(rb"\tGtid list \[([^\]]*)\]")
_POSITION = re.compile(rb"(\d+)-\d+-(\d+)")


@dataclass(slots=True)
class _LogEnd:
    """The end of the readable part of a log.

    Attributes:
        moment: Time of the last event, in epoch seconds.
        size: Offset after the last event that states its end position. No complete transaction follows it.
        changes: Sequence number of the last complete transaction, by GTID domain.
    """

    changes: dict[bytes, int]
    moment: float = 0.0
    size: int = 0


def replayable_logs(logs: Sequence[Path], until: float, report: Report, position: str = "") -> list[Path]:
    """Return the logs that can be replayed up to a given time. A damaged log is cut after its last complete change.

    Args:
        logs: Copies of the logs, in order.
        until: Epoch seconds, or infinity for all changes.
        report: Receives a message if changes are lost.
        position: The backup's GTID. Gaps before it do not matter.

    Raises:
        AgentError: Changes before ``until`` are missing. The message gives the latest restorable time.
    """
    usable: list[Path] = []
    if logs and position and _starts_after(logs[0], position):
        raise AgentError(f"there is a gap between the backup and the first binary log, {logs[0].name}")
    for number, path in enumerate(logs):
        if usable and int(path.suffix[1:]) != int(usable[-1].suffix[1:]) + 1:
            raise AgentError(
                f"the binary log before {path.name} is missing: {_restore_hint(_find_end(usable[-1]).moment)}"
            )
        if usable and _has_gap_before(path, usable[-1], position):
            last = _last_change_time(usable)
            if until <= last:
                return usable
            raise AgentError(
                f"changes before binary log {path.name} were lost in a node failure: {_restore_hint(last)}"
            )
        usable.append(path)
        if _is_intact(path):
            continue
        end, after = _find_end(path), logs[number + 1 : number + 2]
        os.truncate(path, end.size)
        if after and _continues_after_restart(after[0], end):
            continue
        if until <= end.moment:
            return usable
        if until < float("inf") or after:
            raise AgentError(f"binary log {path.name} is damaged: {_restore_hint(end.moment)}")
        report(f"the last binary log is incomplete: changes after {format_time(end.moment)} are lost")
    return usable


def continues_from(logs: Sequence[Path], position: str) -> bool:
    """Return whether a node's logs continue from a backup's GTID. Reads only the first and the most recent logs."""
    newest = itertools.pairwise(logs[-RECENT_LOGS:])
    return not _starts_after(logs[0], position) and not any(
        _has_gap_before(path, previous, position) for previous, path in newest
    )


def has_sequence_reset(logs: Sequence[Path], position: str, ended: float) -> bool:
    """Return whether the cluster's sequence numbers restarted at 1 after a backup.

    This can happen after all members were down. The numbers then no longer show which changes the backup contains.

    Args:
        position: The backup's GTID.
        ended: When the backup finished, in epoch seconds.
    """
    if b"0" not in _sequence_numbers(position.encode()):
        return False
    for path in logs:
        first = next(filter(None, map(_CHANGE.search, _head(path).splitlines())), None)
        event = _EVENT.match(first.string) if first and (_domain(first[1]), first[2]) == (b"0", b"1") else None
        if event and _event_time(event) > ended:
            return True
    return False


def _event_time(event: re.Match[bytes]) -> float:
    return timegm(time.strptime(event[1].decode(), "%y%m%d %H:%M:%S"))


def _starts_after(path: Path, position: str) -> bool:
    """Return whether there are changes between a GTID position and the start of a log."""
    known = _sequence_numbers(position.encode())
    return any(number > known.get(domain, number) for domain, number in _read_header(path)[1].items())


def _has_gap_before(path: Path, previous: Path, position: str) -> bool:
    """Return whether sequence numbers are missing between a log and the previous one.

    After a power failure, a server receives the changes it missed from the cluster, but not those its log lost.
    """
    first = _CHANGE.search(_head(path))
    if first is None:
        return False
    domain, number = _domain(first[1]), int(first[2])
    before = _read_header(path)[1].get(domain)
    known = _sequence_numbers(position.encode()).get(domain, 0)
    if before is None or number <= max(before, known) + 1:
        return False
    # After a power failure, the log header may list an earlier change than the last one written.
    return number > _find_end(previous).changes.get(domain, 0) + 1


def _last_change_time(logs: Sequence[Path]) -> float:
    """Return the end time of the last log that contains a change. An empty log may be from a later server start."""
    ends = ((_find_end(path), _read_header(path)[1]) for path in reversed(logs))
    return next((end.moment for end, before in ends if end.changes != before), 0.0)


def _restore_hint(timestamp: float) -> str:
    return f"use --to '{format_time(timestamp)}' to restore everything up to that time"


def format_time(timestamp: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(timestamp))


def _is_intact(path: Path) -> bool:
    result = subprocess.run([*READER, str(path)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=ENVIRONMENT)
    return result.returncode == 0


@contextmanager
def _read(path: Path) -> Iterator[IO[bytes]]:
    """Stream the readable part of a log as text."""
    command = [*READER, str(path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=ENVIRONMENT) as process:
        assert process.stdout is not None
        yield process.stdout
        process.kill()


def _head(path: Path) -> bytes:
    with _read(path) as text:
        return text.read(HEAD_BYTES)


def _find_end(path: Path) -> _LogEnd:
    end, transaction = _LogEnd(_read_header(path)[1]), None
    with _read(path) as lines:
        for line in lines:
            if event := _EVENT.match(line):
                end.moment = _event_time(event)
                # MariaDB 11 gives no end position for events between the start of a transaction and its commit.
                end.size = int(event[2]) or end.size
                transaction = _CHANGE.search(line) or transaction
                if transaction and any(word in line for word in _ENDS):
                    end.changes[_domain(transaction[1])] = int(transaction[2])
    if not end.size:
        raise AgentError(f"binary log {path.name} is unreadable")
    return end


def _continues_after_restart(path: Path, end: _LogEnd) -> bool:
    """Return whether a log starts at a server restart and needs no change that the previous log lacks."""
    started, changes = _read_header(path)
    return started and all(number <= end.changes.get(domain, 0) for domain, number in changes.items())


def _read_header(path: Path) -> tuple[bool, dict[bytes, int]]:
    """Return whether a log begins at server startup, and the last sequence number before it, by domain."""
    head = _head(path)
    listed = _LIST.search(head)
    return b" at startup" in head, _sequence_numbers(listed[1]) if listed else {}


def _sequence_numbers(positions: bytes) -> dict[bytes, int]:
    changes: dict[bytes, int] = {}
    for domain, number in _POSITION.findall(positions):
        changes[_domain(domain)] = max(int(number), changes.get(_domain(domain), 0))
    return changes


def _domain(domain: bytes) -> bytes:
    """Map domain 1 to 0. Clusters formed by earlier Trivet versions switch from 1 to 0 after a full outage."""
    return b"0" if domain == b"1" else domain
