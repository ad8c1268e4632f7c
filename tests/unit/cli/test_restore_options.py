# SPDX-License-Identifier: GPL-3.0-or-later
"""`trivet restore` validates its options before it contacts a node."""

from __future__ import annotations

from typing import Any

import pytest

from trivet.changes.backup.restore import RestoreScope, RestoreTarget
from trivet.errors import InputError
from trivet.node.services.backup.catalogue import LATEST
from trivet.operations.restore import RestoreRequest, parse_point_in_time, validate_request


def restore_target(**options: Any) -> RestoreTarget:
    return validate_request(RestoreRequest(**options))


@pytest.mark.parametrize(
    ("options", "aim"),
    [
        ({"database": "shop"}, RestoreScope.DATABASE),
        ({"database": "shop", "into": "old"}, RestoreScope.BESIDE),
        ({"database": "shop", "into": "old", "tables": ("orders",)}, RestoreScope.BESIDE),
        ({"files": "/media"}, RestoreScope.FILES),
        ({"everything": True, "to": "2026-11-30 14:03:20"}, RestoreScope.EVERYTHING),
    ],
)
def test_options_select_the_scope(options: Any, aim: Any) -> None:
    assert restore_target(**options).aim is aim


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"database": "shop", "everything": True},
        {"database": "shop", "files": "media"},
        {"database": "shop", "tables": ("orders",)},
        {"everything": True, "into": "old"},
        {"files": "media", "to": "2026-11-30"},
        {"database": "shop", "to": "yesterday"},
        {"database": "shop", "to": "2126-11-30"},
    ],
)
def test_rejects_conflicting_options(options: Any) -> None:
    with pytest.raises(InputError):
        restore_target(**options)


def test_time_defaults_to_utc() -> None:
    assert parse_point_in_time("2026-11-30 14:03:20") == 1796047400
    assert parse_point_in_time("2026-11-30T15:03:20+01:00") == 1796047400
    assert parse_point_in_time("") is None


@pytest.mark.parametrize(
    ("text", "seconds"),
    [
        ("2026-11-30 14:03:20 UTC", 20),
        (" 2026-11-30 14:03:20 ", 20),
        ("2026-11-30 14.03", 0),
        ("2026-11-30 14.03.20", 20),
        ("2026-11-30 14:03:20.5Z", 20.5),
        ("20261130T140320", 20),
    ],
)
def test_parses_common_time_formats(text: str, seconds: float) -> None:
    assert parse_point_in_time(text) == 1796047380 + seconds


def test_hour_may_have_one_digit_but_no_fraction() -> None:
    assert parse_point_in_time("2026-11-30 9:30") == parse_point_in_time("2026-11-30T09:30")
    for text in ("2026-11-30 14,45", "2026-11-30T14.5"):
        with pytest.raises(InputError, match="is not a valid time"):
            parse_point_in_time(text)


def test_everything_defaults_to_latest() -> None:
    assert restore_target(everything=True).moment == LATEST
    assert restore_target(everything=True, backup="20261130-140000").moment is None
    assert restore_target(database="shop").moment is None
    assert (
        restore_target(database="shop", to="latest").moment
        == restore_target(database="shop", to="Latest").moment
        == LATEST
    )
