# SPDX-License-Identifier: GPL-3.0-or-later
"""The environment's lease, which is held on a majority of nodes and renewed in the background."""

from __future__ import annotations

import calendar
import getpass
import os
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from types import TracebackType
from typing import Any, Protocol

from trivet.containers.locks import try_lock
from trivet.errors import LeaseHeld, RemoteError
from trivet.machines.remote import Nodes
from trivet.machines.remote.login import timeout_factor
from trivet.node.health.facts import LeaseMode
from trivet.paths import state_directory

# Long enough to survive a one-minute network outage. A killed runner blocks others for at most this long.
LEASE_SECONDS = 90
RENEW_SECONDS = 12
POLL_SECONDS = 2.0
TIME_FORMAT = "%Y-%m-%d %H:%M:%S UTC"
MAX_CLOCK_SKEW_SECONDS = 600.0
"""Maximum gap between the lock file's mtime and the lease's start. Another host may have had the same name and pid."""


def _now() -> float:
    """Return a monotonic time that includes system suspend, during which the lease still expires on the nodes."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def lease_periods() -> tuple[float, float]:
    """Return the lease's duration and the interval between its renewals, in seconds."""
    return LEASE_SECONDS * timeout_factor(), RENEW_SECONDS * timeout_factor()


def run_owner() -> str:
    """Return this run's identity: ``user@host:pid``."""
    return f"{getpass.getuser()}@{socket.gethostname()}:{os.getpid()}"


class HeldLease(Protocol):
    def check(self) -> None:
        """Raise LeaseHeld if the lease could not be renewed."""


@dataclass(frozen=True, slots=True)
class Holder:
    """One node's vote for a lease owner.

    Attributes:
        since: formatted UTC time.
        expires: epoch seconds on the node's clock.
        mode: what the lease blocks. Votes from older agents have no mode and block everything.
    """

    owner: str
    purpose: str
    since: str
    expires: float
    mode: str = LeaseMode.HANDS_OFF

    @property
    def summary(self) -> str:
        return f"{self.owner} since {_short_time(self.since)} ({self.purpose})"


def _short_time(since: str) -> str:
    """Shorten a timestamp: drop the seconds, and the date if it is today."""
    day, _, clock = since.removesuffix(" UTC").rpartition(" ")
    hour = clock[:5]
    return f"{hour} UTC" if day in ("", time.strftime("%Y-%m-%d", time.gmtime())) else f"{day} {hour} UTC"


class Lease:
    """Context manager that holds the lease and renews it in the background.

    Args:
        owner: unique id of this run.
        purpose: shown to other operators.
        mode: what the lease blocks. Self-healing continues under :attr:`LeaseMode.NO_CHANGE`.
        take_over: wait for a lease that is no longer renewed to expire, then acquire it.
        at_once: with ``take_over``, do not wait if the owner is a dead local process. Its commands may still be
            running on the nodes, so use this only for work that is safe to run twice concurrently.

    Raises:
        LeaseHeld: no majority of nodes granted the lease.
    """

    def __init__(
        self,
        nodes: Nodes,
        owner: str,
        purpose: str,
        *,
        mode: LeaseMode = LeaseMode.HANDS_OFF,
        take_over: bool = False,
        at_once: bool = False,
        log: Callable[[str], None] = lambda text: None,
    ) -> None:
        self._nodes = nodes
        self._label = nodes.environment.label
        self._owner = owner
        self._purpose = purpose
        self._mode = mode
        self._may_take_over = take_over
        self._at_once = at_once
        self._liveness_lock = ExitStack()
        self._log = log
        self._ended = threading.Event()
        self._renewal_error: str | None = None
        self._valid_until = 0.0
        self._seconds, self._renew_seconds = lease_periods()
        self._thread = threading.Thread(target=self._renew, name="lease", daemon=True)

    def __enter__(self) -> Lease:
        requested_at = _now()
        refusals = self._request_votes()
        if refusals is not None:
            self._release()
            if not self._may_take_over:
                raise self._held_error(self._other_votes(), refusals)
            requested_at = self._take_over(refusals)
        self._valid_until = requested_at + self._seconds - self._renew_seconds
        self._liveness_lock.enter_context(hold_liveness_lock(self._owner))
        self._thread.start()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._ended.set()
        self._thread.join(timeout=self._renew_seconds)
        self._release()
        self._liveness_lock.close()

    def check(self) -> None:
        """Raise LeaseHeld if the lease could not be renewed, since another runner may have acquired it."""
        if _now() > self._valid_until:
            raise LeaseHeld("the lease could not be renewed: " + (self._renewal_error or "no response"))

    def _take_over(self, refusals: str) -> float:
        """Acquire the lease once the previous owner's votes expire, and return the time of the request.

        Raises:
            LeaseHeld: the owner is still renewing its votes.
        """
        initial_votes = self._other_votes()
        if not initial_votes:
            raise self._held_error(initial_votes, refusals)
        holder, owners = next(iter(initial_votes.values())), _owners(initial_votes)
        if self._at_once and all(is_dead_local_run(owner, since) for owner, since in owners.items()):
            for owner in owners:
                self._release(owner)
            requested_at = _now()
            if (refusal := self._request_votes()) is None:
                self._log(f"took over the lease from dead local process {holder.owner}")
                return requested_at
            refusals = refusal
        seconds_left = max(vote.expires for vote in initial_votes.values()) - time.time()
        self._log(
            f"{self._label} is locked by {holder.summary}; "
            f"taking over the lease in {max(seconds_left, 0):.0f} s unless it is renewed"
        )
        deadline = _now() + self._seconds + 2 * self._renew_seconds
        while _now() < deadline:
            time.sleep(POLL_SECONDS)
            current_votes = self._other_votes()
            if any(
                name in initial_votes and vote.expires > initial_votes[name].expires
                for name, vote in current_votes.items()
            ):
                raise self._held_error(current_votes, refusals, "; the lease is still being renewed")
            requested_at = _now()
            refusal = (
                self._request_votes() if len(current_votes) <= len(self._nodes.environment.nodes) // 2 else refusals
            )
            if refusal is None:
                self._log(f"took over the expired lease from {holder.owner}")
                return requested_at
            refusals = refusal
        raise self._held_error(self._other_votes(), refusals)

    def _other_votes(self) -> dict[str, Holder]:
        return {name: vote for name, vote in _votes(self._nodes).items() if vote.owner != self._owner}

    def _held_error(self, node_votes: Mapping[str, Holder], refusals: str, suffix: str = "") -> LeaseHeld:
        """Build the error that names the lease holder, or the reasons why no majority granted the lease."""
        holder = _majority_owner(node_votes, self._nodes) or next(iter(node_votes.values()), None)
        next_command = f"wait, or see: trivet activity runs {self._label}"
        if holder is None:
            return LeaseHeld(f"no majority of the nodes of {self._label} granted the lease: {refusals}", next_command)
        return LeaseHeld(f"{self._label} is locked by {holder.summary}{suffix}", next_command)

    def _request_votes(self) -> str | None:
        environment = self._nodes.environment
        arguments = (
            "lease",
            "acquire",
            "--owner",
            self._owner,
            "--purpose",
            self._purpose,
            "--seconds",
            str(self._seconds),
            # Older agents do not accept --mode; their votes always block everything.
            *(("--mode", self._mode.value) if self._mode is not LeaseMode.HANDS_OFF else ()),
        )
        granted, errors = 0, []
        for node in environment.nodes:
            try:
                self._nodes.agent(node, *arguments, timeout=15)
                granted += 1
            except RemoteError as error:
                errors.append(error.message)
        return None if granted > len(environment.nodes) // 2 else "; ".join(errors)

    def _renew(self) -> None:
        while not self._ended.wait(self._renew_seconds):
            requested_at = _now()
            try:
                self._renewal_error = self._request_votes()
            except Exception as error:  # keep the thread alive: check() relies on the time of the last success
                self._renewal_error = str(error)
            if self._renewal_error is None:
                self._valid_until = requested_at + self._seconds - self._renew_seconds
            elif (other := _majority_owner(_votes(self._nodes), self._nodes)) and other.owner != self._owner:
                # Not an outage: another run has taken over the lease and may already be acting.
                self._valid_until = 0.0

    def _release(self, owner: str = "") -> None:
        argv = ["trivet-agent", "lease", "release", "--owner", owner or self._owner]
        for node in self._nodes.environment.nodes:
            self._nodes.run(node, argv, timeout=10)


def _owners(node_votes: Mapping[str, Holder]) -> dict[str, str]:
    """Return each owner with the time of its earliest vote."""
    earliest: dict[str, str] = {}
    for vote in node_votes.values():
        earliest[vote.owner] = min(vote.since, earliest.get(vote.owner, vote.since))
    return earliest


def _votes(nodes: Nodes) -> dict[str, Holder]:
    return {name: vote for name, vote in query_votes(nodes).items() if vote is not None}


def query_votes(nodes: Nodes) -> dict[str, Holder | None]:
    """Return the vote of each reachable node, or None for a node that has not voted."""
    node_votes: dict[str, Holder | None] = {}
    for node in nodes.environment.nodes:
        try:
            lease = nodes.agent(node, "lease", "show", timeout=15)["lease"]
        except RemoteError:
            continue
        node_votes[node.name] = _parse_vote(lease) if lease else None
    return node_votes


def _parse_vote(lease: Mapping[str, Any]) -> Holder:
    mode = lease.get("mode", LeaseMode.HANDS_OFF)
    return Holder(lease["owner"], lease["purpose"], lease["since_text"], lease["expires"], mode)


def lease_holder(nodes: Nodes) -> str | None:
    """Describe the lease holder, or return None if no owner has a majority of the votes."""
    vote = _majority_owner(_votes(nodes), nodes)
    return vote.summary if vote else None


def _majority_owner(node_votes: Mapping[str, Holder], nodes: Nodes) -> Holder | None:
    """Return one vote of the owner that has a majority, if any."""
    for vote in node_votes.values():
        if sum(other.owner == vote.owner for other in node_votes.values()) > len(nodes.environment.nodes) // 2:
            return vote
    return None


@contextmanager
def hold_liveness_lock(owner: str) -> Iterator[None]:
    """Hold the run's lock file, so that its death is detected at once: the kernel releases it however it exits."""
    path = _lock_path(owner)
    handle = try_lock(path)
    os.utime(path)
    try:
        yield
    finally:
        path.unlink(missing_ok=True)
        if handle is not None:
            os.close(handle)


def is_dead_local_run(owner: str, since: str) -> bool:
    """Return whether the run that acquired the lease at ``since`` was a local process that has died."""
    path = _lock_path(owner)
    if not path.exists() or abs(path.stat().st_mtime - calendar.timegm(time.strptime(since, TIME_FORMAT))) > (
        MAX_CLOCK_SKEW_SECONDS
    ):
        return False
    handle = try_lock(path)
    if handle is None:
        return False
    path.unlink()
    os.close(handle)
    return True


def _lock_path(owner: str) -> Path:
    return state_directory() / "alive" / owner.replace("/", "-")
