# SPDX-License-Identifier: GPL-3.0-or-later
"""The soak test reports a leak, and accepts a warm-up or a single peak."""

from __future__ import annotations

import pytest

from tests.magento.usage import DISK, MEMORY, Key, growing

KEY = Key("shop-1", "mariadb", MEMORY)


@pytest.mark.parametrize(
    ("values", "is_reported"),
    [
        ([100, 130, 160, 190, 220, 250, 280, 310], True),
        ([0, 0, 0, 0, 0, 0, 90, 90], True),
        ([100, 300, 400, 420, 425, 425, 430, 425], False),
        ([100, 100, 100, 100, 100, 100, 100, 400], False),
    ],
)
def test_only_lasting_growth_is_reported(values, is_reported):
    assert list(growing([{KEY: value} if value else {} for value in values])) == [KEY] * is_reported


@pytest.mark.parametrize(("last", "is_reported"), [([734, 734], False), ([838, 942], True)])
def test_releases_may_accumulate_until_the_first_expires(last, is_reported):
    key = Key("shop-1", "/srv/generated/", DISK)
    assert list(growing([{key: value} for value in (214, 318, 422, 526, 630, 734, *last)])) == [key] * is_reported
