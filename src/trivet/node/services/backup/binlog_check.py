# SPDX-License-Identifier: GPL-3.0-or-later
"""How much of binary logs can be repeated.

``mariadb-binlog`` passes over a log that is missing, and over what a disk has changed unless it is asked.

A server that lost its power leaves a log whose last change is not whole. The next log, which begins with the
start of the server, goes on without it. Where commits are not synced, InnoDB may have more changes than such a log.
"""

from __future__ import annotations

import itertools
import os
import re
import subprocess
import time
from calendar import timegm
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from trivet.node.common.errors import AgentError

READER = ("mariadb-binlog", "--no-defaults", "--verify-binlog-checksum")
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "TZ": "UTC"}
HEAD_BYTES = 4096
NEWEST = 4
"""So many are looked at for a gap: it is before the first log with a change since the server started."""
_EVENT = re.compile(rb"^#(\d{6} +\d+:\d\d:\d\d) server id \d+ +end_log_pos (\d+)")
_CHANGE = re.compile(rb"\tGTID (\d+)-\d+-(\d+)")
_ENDS = (b"\tXid = ", b"\tQuery\t")
"""What the last event of a change has."""
_LIST = re.compile(rb"\tGtid list \[([^\]]*)\]")
_POSITION = re.compile(rb"(\d+)-\d+-(\d+)")


@dataclass(slots=True)
class _End:
    """The end of what can be read of a log.

    Attributes:
        moment: when the last event was written, epoch seconds.
        size: where the last event ends that names its end, bytes. No whole change is after it.
        changes: number of the last change that is whole, by its domain (MariaDB's GTID).
    """

    changes: dict[bytes, int]
    moment: float = 0.0
    size: int = 0


def intact(logs: Sequence[Path], until: float, tell: Callable[[str], None], position: str = "") -> list[Path]:
    """The logs that can be repeated up to a moment. One that is damaged is cut after its last whole change.

    Args:
        logs: copies, in their order.
        until: epoch seconds; infinite for everything.
        tell: takes what is lost.
        position: the GTID of the backup that they go on from: what is missing before it is missed by nobody.

    Raises:
        AgentError: something before the moment is missing; says up to when there is everything.
    """
    good: list[Path] = []
    if logs and position and _begins_later(logs[0], position):
        raise AgentError(f"the binary logs begin after the backup, with {logs[0].name}")
    for number, path in enumerate(logs):
        if good and int(path.suffix[1:]) != int(good[-1].suffix[1:]) + 1:
            raise AgentError(f"the store lacks the binary log before {path.name}: {_instead(_end(good[-1]).moment)}")
        if good and _lacks(path, good[-1], position):
            last = _last_change(good)
            if until <= last:
                return good
            raise AgentError(f"changes before the binary log {path.name} were lost with their node: {_instead(last)}")
        good.append(path)
        if _whole(path):
            continue
        end, after = _end(path), logs[number + 1 : number + 2]
        os.truncate(path, end.size)
        if after and _goes_on(after[0], end):
            continue
        if until <= end.moment:
            return good
        if until < float("inf") or after:
            raise AgentError(f"the binary log {path.name} is damaged: {_instead(end.moment)}")
        tell(f"the last binary log is not whole: what came after {_written(end.moment)} is lost")
    return good


def lead_on(logs: Sequence[Path], position: str) -> bool:
    """Whether a node's own logs go on from a backup, as far as their begin and the newest ones tell; reads only.

    Args:
        position: the GTID of the backup.
    """
    newest = itertools.pairwise(logs[-NEWEST:])
    return not _begins_later(logs[0], position) and not any(_lacks(path, former, position) for former, path in newest)


def counts_anew(logs: Sequence[Path], position: str, ended: float) -> bool:
    """Whether a log begins with the cluster's change number 1 although a backup before it had counted further.

    A member may do that once all were down. Its numbers then do not tell which changes a backup has.

    Args:
        position: the GTID of the backup.
        ended: when the backup ended, epoch seconds.
    """
    if b"0" not in _numbers(position.encode()):
        return False
    for path in logs:
        with _read(path) as text:
            first = next(filter(None, map(_CHANGE.search, text.read(HEAD_BYTES).splitlines())), None)
        event = _EVENT.match(first.string) if first and (_domain(first[1]), first[2]) == (b"0", b"1") else None
        if event and _moment_of(event) > ended:
            return True
    return False


def _moment_of(event: re.Match[bytes]) -> float:
    return timegm(time.strptime(event[1].decode(), "%y%m%d %H:%M:%S"))


def _begins_later(path: Path, position: str) -> bool:
    """Whether changes after a position came before a log."""
    known = _numbers(position.encode())
    return any(number > known.get(domain, number) for domain, number in _begin(path)[1].items())


def _lacks(path: Path, former: Path, position: str) -> bool:
    """Whether the first change of a log does not follow the last one before it: numbers of changes have no gaps.

    A server that lost its power gets from its cluster what it missed, and not what its binary log has lost.
    """
    with _read(path) as text:
        first = _CHANGE.search(text.read(HEAD_BYTES))
    if first is None:
        return False
    domain, number = _domain(first[1]), int(first[2])
    before = _begin(path)[1].get(domain)
    known = _numbers(position.encode()).get(domain, 0)
    if before is None or number <= max(before, known) + 1:
        return False
    # After a power loss a server may name an earlier change than the last one that it has written.
    return number > _end(former).changes.get(domain, 0) + 1


def _last_change(logs: Sequence[Path]) -> float:
    """When the last log ended that has a change, epoch seconds: one without may be of a later start of the server."""
    ends = ((_end(path), _begin(path)[1]) for path in reversed(logs))
    return next((end.moment for end, before in ends if end.changes != before), 0.0)


def _instead(moment: float) -> str:
    return f"everything up to {_written(moment)} can be restored, by --to '{_written(moment)}'"


def _written(moment: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(moment))


def _whole(path: Path) -> bool:
    done = subprocess.run([*READER, str(path)], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=ENVIRONMENT)
    return done.returncode == 0


@contextmanager
def _read(path: Path) -> Iterator[IO[bytes]]:
    """The text of a log, as far as it can be read."""
    command = [*READER, str(path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, env=ENVIRONMENT) as process:
        assert process.stdout is not None
        yield process.stdout
        process.kill()


def _end(path: Path) -> _End:
    """Look for the end of what can be read.

    Raises:
        AgentError: nothing can.
    """
    found, begun = _End(_begin(path)[1]), None
    with _read(path) as lines:
        for line in lines:
            if event := _EVENT.match(line):
                found.moment = _moment_of(event)
                # MariaDB 11 gives no end for the events between the start of a change and its commit.
                found.size = int(event[2]) or found.size
                begun = _CHANGE.search(line) or begun
                if begun and any(word in line for word in _ENDS):
                    found.changes[_domain(begun[1])] = int(begun[2])
    if not found.size:
        raise AgentError(f"nothing of the binary log {path.name} can be read")
    return found


def _goes_on(path: Path, end: _End) -> bool:
    """Whether a log is of a server that began after a power loss, with no change more than the log before has."""
    started, changes = _begin(path)
    return started and all(number <= end.changes.get(domain, 0) for domain, number in changes.items())


def _begin(path: Path) -> tuple[bool, dict[bytes, int]]:
    """Whether a log began with a start of the server, and the last change before it, by its domain."""
    with _read(path) as text:
        head = text.read(HEAD_BYTES)
    listed = _LIST.search(head)
    return b" at startup" in head, _numbers(listed[1]) if listed else {}


def _numbers(positions: bytes) -> dict[bytes, int]:
    """The number of the last change of each domain."""
    changes: dict[bytes, int] = {}
    for domain, number in _POSITION.findall(positions):
        changes[_domain(domain)] = max(int(number), changes.get(_domain(domain), 0))
    return changes


def _domain(written: bytes) -> bytes:
    """A cluster that an earlier Trivet formed counts in domain 1, and counts on in 0 once all members were down."""
    return b"0" if written == b"1" else written
