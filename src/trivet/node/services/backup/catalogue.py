# SPDX-License-Identifier: GPL-3.0-or-later
"""The backups of an environment: what each has, which are proven, and which may go. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from typing import Any

from trivet.node.health import formats
from trivet.node.health.decode import decode

DAY = 86400.0
LATEST = float("inf")
"""Stands for the moment of the last change that the store has."""
EVERY_DAYS = 3
"""Days of which every backup is kept. This table is that of Platform.sh's dedicated environments."""
KEPT = (
    (7.0, 1.0),
    (42.0, 7.0),
    (84.0, 14.0),
    (154.0, 30.0),
)
"""Older ones: up to an age in days, one for so many days."""


@dataclass(frozen=True)
class Verification:
    """What became of a backup that was restored to try it.

    Attributes:
        at: when, epoch seconds.
        good: whether everything was there.
        seconds: from the first byte that was read until the database answered with all its data.
        where: the machine that tried.
        problems: what was missing or damaged, in words.
        page: the page that the application was asked for; empty where its release was not at hand.
    """

    at: float
    good: bool
    seconds: float
    where: str = ""
    problems: tuple[str, ...] = ()
    page: str = ""


@dataclass(frozen=True)
class Database:
    """The database of a backup.

    Attributes:
        snapshot: of the store.
        version: of the server, whose tools read it.
        cluster: UUID of the Galera cluster, whose binary logs alone go on from here.
        position: the GTID up to which it has everything; empty without binary logs.
        counts: rows of each table at that very position, by ``database.table``.
        exact: whether the rows were counted at that position, and not a moment beside it.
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
        root: the folder that was taken.
        sample: checksums (SHA-256) of some files, by their path.
    """

    snapshot: str
    number: int
    bytes: int
    added: int
    root: str
    sample: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Backup:
    """A whole backup: its manifest is written last, so one that was broken off is none.

    Attributes:
        began, ended: epoch seconds.
        node: that made it.
        keep: the name by which it is kept for good; empty for one that goes by its age.
        instance: of the application that served.
        manifest: the snapshot that has this.
        php: the PHP version of that instance; empty in backups of earlier versions of Trivet.
        extensions: the PHP extensions that it loads; empty for the base list.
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
        """Whether it was restored, and everything was there."""
        return self.proof is not None and self.proof.good

    @property
    def snapshots(self) -> tuple[str, ...]:
        """What the store has of it."""
        return tuple(filter(None, (self.manifest, self.database.snapshot, self.files.snapshot)))

    def to_dict(self) -> dict[str, Any]:
        """As JSON data; :func:`backup_of` reads it back."""
        return asdict(self)


def backup_of(data: Mapping[str, Any], manifest: str = "", proof: Verification | None = None) -> Backup:
    """Read what :meth:`Backup.to_dict` gave; keys that nobody knows here are passed over.

    Raises:
        LaterFormat: a later Trivet wrote it in another format.
        ValueError: it is no backup.
    """
    try:
        found: Backup = decode(Backup, formats.BACKUP_MANIFEST.checked(dict(data)))
    except (TypeError, AttributeError) as problem:
        raise ValueError(f"no manifest of a backup: {problem}") from problem
    return replace(found, manifest=manifest or found.manifest, proof=proof or found.proof)


def proof_of(data: Mapping[str, Any]) -> Verification:
    """Read a proof from JSON data.

    Raises:
        ValueError: it is none.
    """
    try:
        found: Verification = decode(Verification, formats.BACKUP_PROOF.checked(dict(data)))
    except TypeError as problem:
        raise ValueError(f"no proof of a backup: {problem}") from problem
    return found


def with_proofs(backups: Iterable[Backup], proofs: Mapping[str, Verification | None]) -> list[Backup]:
    """The backups, the oldest first, each with what its last proof said; None where nobody can tell."""
    found = (replace(item, proof=proofs.get(item.id, item.proof)) for item in backups)
    return sorted(found, key=lambda item: item.began)


def last_proven(backups: Sequence[Backup]) -> Backup | None:
    """The newest backup that is known to be good."""
    return next((item for item in reversed(backups) if item.proven), None)


def to_prove(backups: Sequence[Backup]) -> Backup | None:
    """The backup that is to be tried next: the newest, unless it was."""
    return backups[-1] if backups and backups[-1].proof is None else None


def superfluous(backups: Sequence[Backup], now: float) -> list[Backup]:
    """Those that may go by their age.

    Never one that is kept by a name, nor one without a newer one that is proven: what is good must not go before it is
    known that something else is.

    Args:
        backups: the oldest first.
        now: epoch seconds.
    """
    good = last_proven(backups)
    if good is None:
        return []
    kept: set[tuple[float, int]] = set()
    going = []
    for item in backups:
        place = _place(item, now)
        if item.keep or item.began >= good.began:
            continue
        if place is None or (place != EVERY and place in kept):
            going.append(item)
        else:
            kept.add(place)
    return going


EVERY = (0.0, 0)


def _place(item: Backup, now: float) -> tuple[float, int] | None:
    """The place of the table that a backup fills, which one alone may; None when it is too old for all."""
    age = (now - item.began) / DAY
    if age < EVERY_DAYS:
        return EVERY
    for until, every in KEPT:
        if age < until:
            return until, int(item.began // (every * DAY))
    return None


def due(last: float | None, hours: float, now: float) -> bool:
    """Whether the next backup is to be made. One that lies ahead counts as none: the clock was set back.

    Args:
        last: when the last one began, epoch seconds; None when there is none.
    """
    return last is None or not 0 <= (now - last) / 3600 < hours


def before(backups: Sequence[Backup], moment: float) -> Backup | None:
    """The newest backup that was complete at a moment."""
    return next((item for item in reversed(backups) if item.ended <= moment), None)
