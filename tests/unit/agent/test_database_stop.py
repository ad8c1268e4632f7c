# SPDX-License-Identifier: GPL-3.0-or-later
"""MariaDB gets no SIGTERM while it starts, unless the start takes too long."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from trivet.node.services.database import stop


@pytest.mark.parametrize(
    ("states", "exits", "expected"),
    [
        (["running"], True, ["stop in running"]),
        (["auto-restart"], True, ["stop in auto-restart"]),
        (["start-pre", "start", "start-post", "running"], True, ["stop in running"]),
        (["start-post"], False, ["stop in start-post"]),
        (["start"], True, ["stop in start", "stop in dead"]),
        (["start"], False, ["stop in start", "kill in start", "stop in dead"]),
    ],
)
def test_signals(monkeypatch, states, exits, expected) -> None:
    states, signals = list(states), []

    def systemctl(argv, _seconds):
        if argv[1] != "show":
            signals.append(f"{argv[1]} in {states[0]}")
            if exits or argv[1] == "kill":
                states[:] = ["dead"]
            return None
        if argv[2] == "--property=ActiveState":
            return SimpleNamespace(stdout="inactive\n" if states[0] == "dead" else "deactivating\n")
        return SimpleNamespace(stdout=f"{states.pop(0) if len(states) > 1 else states[0]}\n")

    monkeypatch.setattr(stop, "run_command", systemctl)
    monkeypatch.setattr(stop, "STOP_POLL_SECONDS", 0.0)
    monkeypatch.setattr(stop, "KILL_GRACE_SECONDS", 0.0)
    monkeypatch.setattr(stop, "START_GRACE_SECONDS", 0.0 if len(states) == 1 else 60.0)
    stop.stop()
    assert signals == expected
