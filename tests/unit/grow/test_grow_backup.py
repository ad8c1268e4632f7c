# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup before a growth, while another backup is running."""

from __future__ import annotations

from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace

import pytest

from tests.unit.grow.shops import one_node
from trivet.changes.grow import backup
from trivet.changes.run.stop import StopRequest
from trivet.errors import ChangeHalted, ChangeStopped, RemoteError
from trivet.node.common.errors import AgentError
from trivet.node.health.facts import HostFacts, NodeFacts, by_name
from trivet.node.services.backup import command
from trivet.node.services.backup.facts import BackupFacts

NOW = 1_800_000_000.0


class Shop:
    """A node whose other backup reports progress until `running_until`, and holds the lock until `locked_until`."""

    def __init__(self, folder: Path, patch: pytest.MonkeyPatch) -> None:
        self.environment = one_node(folder)
        self.seconds = self.running_until = self.locked_until = self.heartbeat_age = 0
        self.attempts, self.verified, self.messages, self.problems = [], [], [], ()
        self.stop = StopRequest()
        patch.setattr(backup, "time", self)
        patch.setattr(backup, "observe", self._observe)
        patch.setattr(backup.backups, "create", self._create)
        patch.setattr(backup, "verify_backup", self._verify)
        patch.setattr(command.signal, "signal", lambda *_: None)

    def back_up(self) -> None:
        backup.back_up(self, lambda _node, text: self.messages.append(text), self.stop)

    def sleep(self, seconds: int) -> None:
        self.seconds += seconds

    def _observe(self, _nodes: object) -> SimpleNamespace:
        heartbeat = NOW - self.heartbeat_age if self.seconds < self.running_until else None
        services = by_name(BackupFacts(running_on="shop-1", running_at=heartbeat))
        return SimpleNamespace(facts={"shop-1": NodeFacts(node="shop-1", host=HostFacts(clock=NOW), services=services)})

    def _create(self, *_: object, **__: object) -> SimpleNamespace:
        self.attempts.append(self.seconds)
        is_free = self.seconds >= self.locked_until
        state = SimpleNamespace(try_lock=lambda _name: nullcontext(is_free), lock_holder=lambda _name: "shop-1")
        try:
            with command._exclusively(state):
                return SimpleNamespace(id="new")
        except AgentError as error:
            raise RemoteError(f"shop-1: trivet-agent backup create: {error}") from error

    def _verify(self, _environment: object, name: str, _log: object) -> tuple[None, SimpleNamespace]:
        self.verified.append(name)
        return None, SimpleNamespace(good=not self.problems, problems=self.problems)


@pytest.fixture
def shop(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shop:
    return Shop(tmp_path, monkeypatch)


@pytest.mark.parametrize(
    ("running_until", "locked_until", "attempts"),
    [(0, 0, [0]), (3600, 3600, [3600]), (0, 20, [0, 15, 30]), (60, 70, [60, 75])],
    ids=["no other backup", "running", "just started", "deleting expired backups"],
)
def test_waits_for_another_backup(running_until: int, locked_until: int, attempts: list[int], shop: Shop) -> None:
    shop.running_until, shop.locked_until = running_until, locked_until
    shop.back_up()
    assert (shop.attempts, shop.verified) == (attempts, ["new"])
    assert sum("waiting for the running backup" in text for text in shop.messages) == bool(locked_until)


def test_does_not_wait_for_an_interrupted_backup(shop: Shop) -> None:
    shop.running_until, shop.heartbeat_age = 3600, 300
    shop.back_up()
    assert shop.attempts == [0]


def test_the_operator_can_stop_the_wait(shop: Shop) -> None:
    shop.running_until, shop.stop.by = 3600, "SIGINT"
    with pytest.raises(ChangeStopped, match="stopped by SIGINT; nothing was changed"):
        shop.back_up()
    assert (shop.seconds, shop.attempts) == (1, [])


def test_a_failed_backup_is_not_repeated(shop: Shop, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object, **__: object) -> None:
        raise RemoteError("the store is full")

    monkeypatch.setattr(backup.backups, "create", fail)
    with pytest.raises(RemoteError, match="the store is full"):
        shop.back_up()
    assert shop.seconds == 0


def test_a_failed_verification_halts_the_growth(shop: Shop) -> None:
    shop.problems = ("a table is missing",)
    with pytest.raises(ChangeHalted, match="backup new failed its verification: a table is missing"):
        shop.back_up()
