# SPDX-License-Identifier: GPL-3.0-or-later
"""When a cron is due."""

from __future__ import annotations

import time
from dataclasses import replace
from datetime import datetime

import pytest

from trivet.node.services.application.cron.state import due_minutes
from trivet.node.services.application.schedule import Cron
from trivet.release.project.cron import expand, matches_either_day


def cron(spec: str) -> Cron:
    return Cron("job", "true", expand(spec, "shop/job"), matches_either_day(spec), 60, 10)


def at(text: str) -> int:
    """Return the epoch minute of a local time."""
    return int(time.mktime(time.strptime(text, "%Y-%m-%d %H:%M"))) // 60


@pytest.mark.parametrize(
    ("spec", "moment", "due"),
    [
        ("* * * * *", "2026-11-30 12:34", True),
        ("*/5 * * * *", "2026-11-30 12:35", True),
        ("*/5 * * * *", "2026-11-30 12:34", False),
        ("0/5 * * * *", "2026-11-30 12:55", True),
        ("7-16 3 * * *", "2026-11-30 03:16", True),
        ("7-16 3 * * *", "2026-11-30 03:17", False),
        ("1,15 * * * *", "2026-11-30 03:15", True),
        ("0 4 * * Mon", "2026-11-30 04:00", True),
        ("0 4 * * 7", "2026-11-29 04:00", True),
        ("0 4 * * 0", "2026-11-29 04:00", True),
        ("0 4 * * Sat", "2026-11-30 04:00", False),
        ("0 0 1 jan *", "2027-01-01 00:00", True),
        ("0 0 1 jan *", "2027-02-01 00:00", False),
        # Both day fields are restricted, so matching one is enough (crontab(5)).
        ("0 0 13 * Fri", "2026-11-13 00:00", True),
        ("0 0 13 * Fri", "2026-11-27 00:00", True),
        ("0 0 13 * Fri", "2026-11-30 00:00", False),
    ],
)
def test_a_cron_is_due(spec: str, moment: str, due: bool) -> None:
    assert cron(spec).due(at(moment)) is due


def test_uses_the_application_time_zone() -> None:
    summer, winter = 1_782_864_000 // 60, 1_798_761_600 // 60  # 2026-07-01 and 2027-01-01, 00:00 UTC
    here = replace(cron("0 2 * * *"), timezone="Europe/Berlin")
    assert here.due(summer) and not here.due(winter) and here.due(winter + 60)


@pytest.mark.parametrize("here", [False, True])
@pytest.mark.parametrize(
    ("spec", "zone", "day", "runs"),
    [
        # 02:00 to 03:00 is skipped.
        ("30 2 * * *", "Europe/Berlin", "2026-03-29", ["01:00"]),
        ("30 2 * * Sat", "Europe/Berlin", "2026-03-29", []),
        ("0 3 * * *", "Europe/Berlin", "2026-03-29", ["01:00"]),
        ("30 * * * *", "Europe/Berlin", "2026-03-29", ["00:30", "01:30", "02:30"]),
        # 02:00 to 03:00 occurs twice.
        ("30 2 * * *", "Europe/Berlin", "2026-10-25", ["00:30"]),
        ("0 3 * * *", "Europe/Berlin", "2026-10-25", ["02:00"]),
        ("30 * * * *", "Europe/Berlin", "2026-10-25", ["00:30", "01:30", "02:30"]),
        ("*/30 0-6 * * *", "Europe/Berlin", "2026-10-25", ["00:00", "00:30", "01:00", "01:30", "02:00", "02:30"]),
        # The clock advances by half an hour, from 02:00 to 02:30.
        ("15 2 * * *", "Australia/Lord_Howe", "2026-10-03", ["15:30"]),
        ("30 2 * * *", "UTC", "2026-03-29", ["02:30"]),
    ],
)
def test_clock_changes_neither_skip_nor_repeat_a_run(
    spec: str, zone: str, day: str, runs: list[str], here: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Covers both the application's and the node's time zone."""
    first = int(datetime.fromisoformat(f"{day}T00:00+00:00").timestamp()) // 60
    first += 15 * 60 if zone.startswith("Australia") else 0
    asked = cron(spec) if here else replace(cron(spec), timezone=zone)
    if here:
        monkeypatch.setenv("TZ", zone)
        time.tzset()
    try:
        found = [minute for minute in range(first, first + 3 * 60) if asked.due(minute)]
    finally:
        monkeypatch.undo()
        time.tzset()
    assert [f"{minute // 60 % 24:02}:{minute % 60:02}" for minute in found] == runs


def test_h_is_stable_and_within_its_bounds() -> None:
    assert expand("H * * * *", "one") == expand("H * * * *", "one")
    assert len({expand("H * * * *", f"shop/{number}")[0] for number in range(50)}) > 10
    (minute,) = expand("H(10-19) * * * *", "one")[0]
    assert 10 <= minute <= 19
    minutes = expand("H/15 * * * *", "one")[0]
    assert len(minutes) == 4 and minutes[1] - minutes[0] == 15


def test_lists_the_due_minutes() -> None:
    minute = at("2026-11-30 04:00")
    assert due_minutes(cron("* * * * *"), minute, minute + 2) == [minute + 1, minute + 2]
    assert due_minutes(cron("0 4 * * *"), minute - 3, minute + 2) == [minute]
    assert (
        due_minutes(cron("30 4 * * *"), minute - 3, minute + 2) == due_minutes(cron("* * * * *"), minute, minute) == []
    )
