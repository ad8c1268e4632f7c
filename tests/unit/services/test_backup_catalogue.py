# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup retention and scheduling."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from trivet.node.services.backup.catalogue import (
    DAY,
    Backup,
    Database,
    Files,
    Verification,
    expired_backups,
    is_due,
    last_verified,
    newest_before,
    next_to_verify,
    parse_manifest,
    with_verifications,
)

NOW = 1_800_000_000.0
HOUR = 3600.0


def backup(age_hours: float, *, good: bool | None = True, keep: str = "") -> Backup:
    """Return a backup of the given age."""
    began = NOW - age_hours * HOUR
    proof = None if good is None else Verification(at=began + 1000, good=good, seconds=9.0)
    database = Database(snapshot=f"d{age_hours}", bytes=1, added=1, version="10.11", counts={"shop.orders": 3})
    files = Files(snapshot=f"f{age_hours}", number=1, bytes=1, added=1, root="/srv/shared")
    return Backup(f"{age_hours}", "production", "n2", began, began + 60, database, files, keep, proof=proof)


def every_six_hours(days: int) -> list[Backup]:
    return [backup(hours) for hours in range(days * 24, -1, -6)]


def test_backup_round_trips_through_json() -> None:
    made = backup(3)
    assert parse_manifest(made.to_dict()) == made
    assert parse_manifest(made.to_dict(), "manifest").snapshots == ("manifest", "d3", "f3")


def test_retention_schedule() -> None:
    gone = {item.id for item in expired_backups(every_six_hours(200), NOW)}
    kept = [item for item in every_six_hours(200) if item.id not in gone]
    ages = [(NOW - item.began) / DAY for item in kept]
    assert sum(age < 3 for age in ages) == 12
    assert sum(3 <= age < 7 for age in ages) in (4, 5)
    assert sum(7 <= age < 42 for age in ages) in (5, 6)
    assert sum(42 <= age < 84 for age in ages) in (3, 4)
    assert sum(84 <= age < 154 for age in ages) in (2, 3, 4)
    assert max(ages) < 154


def test_daily_pruning_preserves_the_retention_schedule() -> None:
    """Each day's pruning must leave the backups that later retention slots need."""
    store: list[Backup] = []
    for day in range(160):
        now = NOW + day * DAY
        for quarter in range(4):
            began = now + quarter * 6 * HOUR
            store.append(replace(backup(0), id=f"{day}-{quarter}", began=began, ended=began + 60))
        gone = {item.id for item in expired_backups(store, now + DAY)}
        store = [item for item in store if item.id not in gone]
    ages = [(NOW + 160 * DAY - item.began) / DAY for item in store]
    assert sum(7 <= age < 42 for age in ages) >= 4
    assert sum(42 <= age < 84 for age in ages) >= 2
    assert sum(84 <= age < 154 for age in ages) >= 1
    assert len(store) < 40


@given(
    st.lists(
        st.tuples(st.integers(0, 5000), st.sampled_from([True, False, None]), st.booleans()), unique_by=lambda x: x[0]
    )
)
def test_nothing_expires_before_a_newer_backup_is_verified(made: Any) -> None:
    backups = sorted((backup(a, good=g, keep="x" if k else "") for a, g, k in made), key=lambda item: item.began)
    going = expired_backups(backups, NOW)
    good = last_verified(backups)
    assert all(not item.keep for item in going)
    assert all(good is not None and item.began < good.began for item in going)


def test_nothing_expires_without_a_verified_backup() -> None:
    assert expired_backups([backup(hours, good=None) for hours in (9000, 8000, 1)], NOW) == []


def test_verifies_the_newest_backup_unless_it_has_a_result() -> None:
    assert next_to_verify([backup(9), backup(3, good=None)]) == backup(3, good=None)
    assert next_to_verify([backup(9, good=None), backup(3, good=False)]) is None
    assert next_to_verify([]) is None


def test_attaches_verifications_to_their_backups() -> None:
    damaged = Verification(at=NOW, good=False, seconds=1.0, problems=("shop.orders: 2 instead of 3 rows",))
    listed = with_verifications([backup(1, good=None), backup(7, good=None)], {"7": damaged})
    assert [item.id for item in listed] == ["7", "1"]
    assert [item.proof for item in listed] == [damaged, None]


def test_backup_is_due_after_its_interval_or_a_clock_reset() -> None:
    assert is_due(None, 6, NOW)
    assert not is_due(NOW - 5 * HOUR, 6, NOW)
    assert is_due(NOW - 6 * HOUR, 6, NOW)
    assert is_due(NOW + HOUR, 6, NOW)


def test_point_in_time_restore_uses_the_last_finished_backup() -> None:
    backups = [backup(12), backup(6), backup(0.001)]
    assert newest_before(backups, NOW) == backups[1]
    assert newest_before(backups, NOW - 6 * HOUR + 30) == backups[0]
    assert newest_before(backups, NOW - 20 * HOUR) is None
