# SPDX-License-Identifier: GPL-3.0-or-later
"""This node's vote in the lease, which provides mutual exclusion between runners, healers and backups.

The lease is held by the owner that has the votes of a majority of the nodes (Gray and Cheriton, "Leases", 1989). A vote
lasts until it is released or expires. Expiry uses the node's wall clock, because a vote must survive a reboot, so a
clock step shortens or lengthens it.

Votes are exclusive, except that a ``repair`` and a ``no-change`` vote may coexist
(:class:`trivet.node.health.facts.LeaseMode`).
"""

from __future__ import annotations

import argparse
import fcntl
import json
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TextIO

from trivet.node.common.arguments import Config, Response, Subparsers, add_command
from trivet.node.health.config import LEASE_FILE
from trivet.node.health.facts import LeaseMode


class LeaseRefused(RuntimeError):
    """Another owner has this node's vote."""


def add_commands(subparsers: Subparsers) -> None:
    parser = subparsers.add_parser("lease", help="manage this node's vote in the environment's lease")
    commands = parser.add_subparsers(dest="lease_command", required=True)

    acquire = add_command(commands, "acquire", run_acquire, "give the vote to an owner, or renew it")
    acquire.add_argument("--owner", required=True, help="the owner, unique for each run")
    acquire.add_argument("--purpose", required=True, help="the purpose, as shown to operators")
    acquire.add_argument("--seconds", type=float, required=True, help="time until the vote expires")
    acquire.add_argument(
        "--mode", choices=list(LeaseMode), default=LeaseMode.HANDS_OFF, help="which other work the lease excludes"
    )
    release = add_command(commands, "release", run_release, "release an owner's vote")
    release.add_argument("--owner", required=True)
    add_command(commands, "show", run_show, "show who has the vote")


def run_acquire(args: argparse.Namespace, config: Config) -> Response:
    return {"lease": VoteFile(LEASE_FILE).acquire(args.owner, args.purpose, args.seconds, args.mode)}


def run_release(args: argparse.Namespace, config: Config) -> Response:
    return {"released": VoteFile(LEASE_FILE).release(args.owner)}


def run_show(args: argparse.Namespace, config: Config) -> Response:
    return {"lease": vote()}


def vote() -> Response | None:
    """Return this node's vote, or None if it is free or expired."""
    return VoteFile(LEASE_FILE).vote()


def is_vote_taken(path: Path) -> bool:
    """Return whether this node's vote is taken. Needs no write access and never blocks."""
    try:
        with path.open(encoding="utf-8") as stream:
            fcntl.flock(stream, fcntl.LOCK_SH | fcntl.LOCK_NB)
            return bool(_read(stream))
    except FileNotFoundError:
        return False
    except BlockingIOError:
        # The vote is being acquired, renewed or released. The next poll will show which.
        return True


class VoteFile:
    """A node's vote, stored in a file that survives reboots.

    A healer's concurrent vote is stored under the key ``repair``.
    """

    def __init__(self, path: Path) -> None:
        self._path = path

    def acquire(self, owner: str, purpose: str, seconds: float, mode: str = LeaseMode.HANDS_OFF) -> Response:
        """Grant or renew the vote. Raise ``LeaseRefused`` if another owner has it in a conflicting mode."""
        with self._locked() as stream:
            votes = _read(stream)
            for existing in votes:
                if existing["owner"] != owner and not _are_compatible(mode, existing.get("mode")):
                    raise LeaseRefused(
                        f"the lease is held by {existing['owner']} since {existing['since_text']} for: "
                        f"{existing['purpose']}; it expires in {existing['expires'] - time.time():.0f} s"
                    )
            now = time.time()
            since = next((existing["since"] for existing in votes if existing["owner"] == owner), now)
            lease = {
                "owner": owner,
                "purpose": purpose,
                "mode": str(mode),
                "since": since,
                "since_text": time.strftime("%Y-%m-%d %H:%M:%S UTC", time.gmtime(since)),
                "expires": now + seconds,
            }
            _write(stream, [*(existing for existing in votes if existing["owner"] != owner), lease])
        return lease

    def release(self, owner: str) -> bool:
        """Release an owner's vote, and return whether there was one."""
        with self._locked() as stream:
            votes = _read(stream)
            remaining = [existing for existing in votes if existing["owner"] != owner]
            if len(remaining) < len(votes):
                _write(stream, remaining)
        return len(remaining) < len(votes)

    def vote(self) -> Response | None:
        """Return the unexpired vote, if any. A healer's vote is returned only if it is the only one."""
        with self._locked() as stream:
            return next(iter(_read(stream)), None)

    @contextmanager
    def _locked(self) -> Iterator[TextIO]:
        self._path.parent.mkdir(parents=True, exist_ok=True)
        handle = os.open(self._path, os.O_RDWR | os.O_CREAT, 0o600)
        with os.fdopen(handle, "r+", encoding="utf-8") as stream:
            fcntl.flock(stream, fcntl.LOCK_EX)
            yield stream


def _are_compatible(one: str, other: object) -> bool:
    return {str(one), other} == {LeaseMode.NO_CHANGE.value, LeaseMode.REPAIR.value}


def _read(stream: TextIO) -> list[Response]:
    """Return the unexpired votes, with a healer's last."""
    stream.seek(0)
    try:
        lease: Response = json.loads(stream.read() or "{}")
    except ValueError:
        # An incomplete write after a power failure. That vote was never acknowledged.
        return []
    repair_vote = lease.pop("repair", {})
    return [vote for vote in (lease, repair_vote) if vote.get("expires", 0) > time.time()]


def _write(stream: TextIO, votes: list[Response]) -> None:
    first, *concurrent = sorted(votes, key=lambda vote: vote["mode"] == LeaseMode.REPAIR) or [{}]
    content = {**first, "repair": concurrent[0]} if concurrent else first
    stream.seek(0)
    stream.truncate()
    stream.write(json.dumps(content))
    stream.flush()
    os.fsync(stream.fileno())
