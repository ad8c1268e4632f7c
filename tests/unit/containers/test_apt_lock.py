# SPDX-License-Identifier: GPL-3.0-or-later
"""Installing packages waits for another apt. These tests run the real apt, with empty directories of its own."""

from __future__ import annotations

import fcntl
import threading
import time

import pytest

from trivet.containers import machine
from trivet.errors import GridError

HELD_SECONDS = 0.5


@pytest.fixture
def state(tmp_path, monkeypatch):
    for name in ("lists/partial", "archives/partial", "apt.conf.d", "sources.list.d", "preferences.d"):
        (tmp_path / name).mkdir(parents=True)
    (tmp_path / "status").touch()
    settings = dict.fromkeys(("Etc", "State", "Cache", "Log"), tmp_path) | {"State::status": tmp_path / "status"}
    (tmp_path / "config").write_text("".join(f'Dir::{name} "{path}";\n' for name, path in settings.items()))
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "config"))
    monkeypatch.setattr(machine, "APT_LOCK_POLL_SECONDS", 0.1)
    return tmp_path


@pytest.mark.parametrize(
    ("lock", "action"), [("lists/lock", machine.apt_update), ("lock-frontend", machine.apt_install)]
)
def test_waits_for_the_lock(state, lock, action) -> None:
    with (state / lock).open("w") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        started = time.monotonic()
        threading.Timer(HELD_SECONDS, file.close).start()
        action()
        assert time.monotonic() - started >= HELD_SECONDS


def test_update_gives_up(state, monkeypatch) -> None:
    monkeypatch.setattr(machine, "APT_LOCK_SECONDS", 0.2)
    with (state / "lists/lock").open("w") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        with pytest.raises(GridError, match="Could not get lock"):
            machine.apt_update()


def test_other_errors_are_not_retried(state) -> None:
    (state / "sources.list").write_text("nonsense\n")
    with pytest.raises(GridError, match="Malformed line 1"):
        machine.apt_update()
