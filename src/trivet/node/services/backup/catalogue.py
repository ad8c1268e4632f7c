# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup manifests, verification results and the retention policy."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from trivet.node.health import formats
from trivet.node.health.decode import decode

DAY = 86400.0
LATEST = float("inf")
"""Restore target that means the last change in the repository."""
KEEP_ALL_DAYS = 3
"""Every backup is retained for this many days. The schedule matches Platform.sh's dedicated environments."""
RETENTION = (
    (7.0, 1.0),
    (42.0, 7.0),
    (84.0, 14.0),
    (154.0, 30.0),
)
"""Retention of older backups, as (maximum age in days, days between retained backups)."""


@dataclass(frozen=True)
class Verification:
    """The result of a test restore of a backup.

    Attributes:
        at: Time of the verification, in epoch seconds.
        good: Whether the backup was complete.
        seconds: Time from the start of the download until the restored database responded.
        where: The machine that ran the verification.
        problems: Descriptions of missing or damaged data.
        page: The application page that was requested; empty if the release was not available.
    """

    at: float
    good: bool
    seconds: float
    where: str = ""
    problems: tuple[str, ...] = ()
    page: str = ""


@dataclass(frozen=True)
class Database:
    """The database part of a backup.

    Attributes:
        snapshot: ID of the restic snapshot.
        version: Server version, which determines the tools that can read it.
        cluster: UUID of the Galera cluster. Only that cluster's binary logs can be replayed on it.
        position: GTID of the last included change; empty without binary logs.
        counts: Row counts at that position, by ``database.table``.
        exact: Whether the rows were counted at exactly that position.
    """

    snapshot: str
    bytes: int
    added: int
    version: str
    cluster: str = ""
    position: str = ""
    counts: Mapping[str, int] = field(default_factory=dict)
    exact: bool = False


@dataclass(frozen=True)
class Files:
    """The shared files of a backup.

    Attributes:
        root: The directory that was backed up.
        sample: SHA-256 checksums of a sample of the files, by path.
    """

    snapshot: str
    number: int
    bytes: int
    added: int
    root: str
    sample: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Backup:
    """A complete backup. Its manifest is written last, so an interrupted backup is never listed.

    Attributes:
        began, ended: Epoch seconds.
        node: The node that created it.
        keep: Name under which it is retained indefinitely; empty if the retention policy applies.
        instance: The application instance that was active.
        manifest: ID of the snapshot that contains this manifest.
        proof: The result of the latest verification, if any.
        php: The instance's PHP version; empty in backups from earlier Trivet versions.
        extensions: The instance's PHP extensions; empty for the base list.
    """

    id: str
    environment: str
    node: str
    began: float
    ended: float
    database: Database
    files: Files
    keep: str = ""
    instance: str | None = None
    manifest: str = ""
    proof: Verification | None = None
    php: str = ""
    extensions: tuple[str, ...] = ()

    @property
    def proven(self) -> bool:
        """Whether the backup has passed verification."""
        return self.proof is not None and self.proof.good

    @property
    def snapshots(self) -> tuple[str, ...]:
        """The IDs of the backup's restic snapshots."""
        return tuple(filter(None, (self.manifest, self.database.snapshot, self.files.snapshot)))

    def to_dict(self) -> dict[str, Any]:
        """Return the backup as JSON-serializable data."""
        return asdict(self)


def parse_manifest(data: Mapping[str, Any], manifest: str = "", proof: Verification | None = None) -> Backup:
    """Parse the output of :meth:`Backup.to_dict`, ignoring unknown keys.

    Raises:
        LaterFormat: A newer Trivet version wrote it in an unsupported format.
        ValueError: The data is not a backup manifest.
    """
    try:
        backup: Backup = decode(Backup, formats.BACKUP_MANIFEST.checked(dict(data)))
    except (TypeError, AttributeError) as error:
        raise ValueError(f"invalid backup manifest: {error}") from error
    return replace(backup, manifest=manifest or backup.manifest, proof=proof or backup.proof)


def parse_verification(data: Mapping[str, Any]) -> Verification:
    try:
        verification: Verification = decode(Verification, formats.BACKUP_VERIFICATION.checked(dict(data)))
    except TypeError as error:
        raise ValueError(f"invalid verification result: {error}") from error
    return verification


def with_verifications(backups: Iterable[Backup], verifications: Mapping[str, Verification | None]) -> list[Backup]:
    """Return the backups, oldest first, each with its latest verification (None if that is unreadable)."""
    updated = (replace(backup, proof=verifications.get(backup.id, backup.proof)) for backup in backups)
    return sorted(updated, key=lambda backup: backup.began)


def last_verified(backups: Sequence[Backup]) -> Backup | None:
    return next((backup for backup in reversed(backups) if backup.proven), None)


def next_to_verify(backups: Sequence[Backup]) -> Backup | None:
    return backups[-1] if backups and backups[-1].proof is None else None


def expired_backups(backups: Sequence[Backup], now: float) -> list[Backup]:
    """Return the backups that the retention policy allows to be deleted. ``backups`` must be ordered oldest first.

    A named backup never expires, and no backup expires until a newer one has passed verification.
    """
    verified = last_verified(backups)
    if verified is None:
        return []
    filled_slots: set[tuple[float, int]] = set()
    expired = []
    for backup in backups:
        slot = _retention_slot(backup, now)
        if backup.keep or backup.began >= verified.began:
            continue
        if slot is None or (slot != KEEP_ALL_SLOT and slot in filled_slots):
            expired.append(backup)
        else:
            filled_slots.add(slot)
    return expired


KEEP_ALL_SLOT = (0.0, 0)


def _retention_slot(backup: Backup, now: float) -> tuple[float, int] | None:
    """Return the retention slot of a backup, or None if it is too old for any. Each slot retains one backup."""
    age = (now - backup.began) / DAY
    if age < KEEP_ALL_DAYS:
        return KEEP_ALL_SLOT
    for until, every in RETENTION:
        if age < until:
            return until, int(backup.began // (every * DAY))
    return None


def is_due(last: float | None, hours: float, now: float) -> bool:
    """Return whether a backup is due, given the start time of the last one in epoch seconds.

    A start time in the future is ignored, because the clock was set back.
    """
    return last is None or not 0 <= (now - last) / 3600 < hours


def newest_before(backups: Sequence[Backup], timestamp: float) -> Backup | None:
    """Return the newest backup that had finished at the given time."""
    return next((backup for backup in reversed(backups) if backup.ended <= timestamp), None)
