# SPDX-License-Identifier: GPL-3.0-or-later
"""Polling with a timeout."""

from __future__ import annotations

import time

import pytest

from trivet.node.common.wait import attempts, wait_until


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> list[float]:
    now = [0.0]
    monkeypatch.setattr(time, "monotonic", lambda: now[0])
    monkeypatch.setattr(time, "sleep", lambda seconds: now.__setitem__(0, now[0] + seconds))
    return now


@pytest.mark.parametrize(("timeout", "expected"), [(0, [0]), (4, [0, 2, 4]), (5, [0, 2, 4, 6])])
def test_first_attempt_is_immediate_and_the_last_is_not_before_the_timeout(clock, timeout, expected):
    assert [clock[0] for _ in attempts(timeout, 2)] == expected


def test_wait_ends_when_the_condition_holds_or_the_timeout_expires(clock):
    assert wait_until(lambda: clock[0] >= 4, 10, 2) and clock[0] == 4
    assert not wait_until(lambda: False, 10, 2) and clock[0] == 14
