# SPDX-License-Identifier: GPL-3.0-or-later
"""Validate a restore request, plan it, and apply it."""

from __future__ import annotations

import datetime
import re
from collections.abc import Sequence
from dataclasses import dataclass

from trivet.changes.backup.restore import Restore, RestorePlan, RestoreReport, RestoreScope, RestoreTarget
from trivet.changes.backup.restore import plan as plan_restore
from trivet.changes.rollout.rotations import raise_if_refused
from trivet.changes.run.events import Listener
from trivet.errors import InputError
from trivet.model import Environment
from trivet.node.services.backup.catalogue import LATEST

TIMESTAMP = re.compile(
    r"(?P<date>\d{4}-\d\d-\d\d)[ T]+(?P<hour>\d{1,2})[:.](?P<minute>\d\d)(?:[:.](?P<second>\d\d)(?P<fraction>\.\d+)?)?"
    r" ?(?P<zone>Z|UTC|[+-]\d\d:?\d\d)?",
    re.IGNORECASE,
)
"""A timestamp as Trivet prints it or as users type it: many countries write a time as `14.45`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RestoreRequest:
    """What to restore: exactly one of ``database``, ``files`` and ``everything``.

    Attributes:
        backup: Its id or name; by default the newest.
        to: A point in time after a backup, or ``latest``. Without a time zone it is in UTC.
        tables: Only these tables of the database. Requires ``into``.
        files: A path in the shared directory.
        into: Restore to this new database or path, and leave the live data unchanged.
    """

    backup: str = ""
    to: str | datetime.datetime = ""
    database: str = ""
    tables: Sequence[str] = ()
    files: str = ""
    into: str = ""
    everything: bool = False


def plan(environment: Environment, request: RestoreRequest) -> RestorePlan:
    """Choose the backup and the steps. Changes nothing."""
    return plan_restore(environment, validate_request(request))


def apply(environment: Environment, request: RestoreRequest | RestorePlan, listener: Listener) -> RestoreReport:
    """Restore, unless a precondition of the plan has failed."""
    restore_plan = plan(environment, request) if isinstance(request, RestoreRequest) else request
    raise_if_refused(restore_plan)
    return Restore(environment, restore_plan, listener).apply()


def validate_request(request: RestoreRequest) -> RestoreTarget:
    """Convert a request to a restore target. Raise InputError if its fields contradict each other."""
    database, files, into, everything = request.database, request.files, request.into, request.everything
    if sum((bool(database), bool(files), everything)) != 1:
        raise InputError("specify exactly one of --database NAME, --files [PATH] or --everything")
    if request.tables and not (database and into):
        raise InputError("--table requires --database and --into: tables are restored into a separate database")
    if everything and into:
        raise InputError("--everything restores in place: omit --into")
    if request.to and files:
        raise InputError("files cannot be restored to a point in time: use --backup instead of --to")
    scope = (
        RestoreScope.EVERYTHING
        if everything
        else RestoreScope.FILES
        if files
        else RestoreScope.BESIDE
        if into
        else RestoreScope.DATABASE
    )
    to = "latest" if everything and not (request.to or request.backup) else str(request.to)
    return RestoreTarget(
        scope, request.backup, parse_point_in_time(to), database, tuple(request.tables), files.strip("/"), into
    )


def parse_point_in_time(text: str) -> float | None:
    """Parse a past time, by default in UTC, to epoch seconds. Return None for "", and LATEST for `latest`."""
    if not text:
        return None
    if text.strip().lower() == "latest":
        return LATEST
    try:
        parsed = _parse_datetime(text.strip())
    except ValueError as error:
        raise InputError(f"--to {text!r} is not a valid time: use the format '2026-11-30 14:03:20', in UTC") from error
    aware = parsed if parsed.tzinfo else parsed.replace(tzinfo=datetime.UTC)
    if aware > datetime.datetime.now(datetime.UTC):
        raise InputError(f"--to {text!r} is in the future: times are in UTC unless they have an offset")
    return aware.timestamp()


def _parse_datetime(text: str) -> datetime.datetime:
    match = TIMESTAMP.fullmatch(text)
    if match is None:
        if "." in text or "," in text:
            # Python would parse the digits after it as a fraction of an hour.
            raise ValueError(text)
        return datetime.datetime.fromisoformat(text)
    hour, minute, second = (int(match[name] or 0) for name in ("hour", "minute", "second"))
    zone = "+00:00" if (match["zone"] or "Z").upper() in ("Z", "UTC") else match["zone"]
    time = f"{hour:02}:{minute:02}:{second:02}{match['fraction'] or ''}"
    return datetime.datetime.fromisoformat(f"{match['date']}T{time}{zone}")
