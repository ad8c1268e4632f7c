# SPDX-License-Identifier: GPL-3.0-or-later
"""The first scheduled backup of an environment, whose timers fire on all nodes at about the same time."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from trivet.node.common.errors import AgentError
from trivet.node.services.backup import command
from trivet.node.services.backup.shared_state import BACKUP, FAILED, LAST, BackupState


@pytest.fixture
def state(tmp_path, monkeypatch):
    """The shared state of an environment without a backup. Its repository has one."""
    node = SimpleNamespace(name="node-2")
    monkeypatch.setattr("trivet.node.services.backup.shared_state.Releases", lambda _node: None)
    monkeypatch.setattr(BackupState, "_directory", tmp_path)
    monkeypatch.setattr(command.NodeConfig, "from_mapping", lambda _config: node)
    monkeypatch.setattr(command, "load", lambda: SimpleNamespace(hours=6))
    monkeypatch.setattr(command, "Repository", lambda _settings: None)
    monkeypatch.setattr(command, "ineligibility_reason", lambda _node: None)
    monkeypatch.setattr(command.stored, "read_contents", lambda _repository: SimpleNamespace(any=True))
    monkeypatch.setattr(command.signal, "signal", lambda *_: None)
    return BackupState(node)


def test_rebuilt_environment_makes_no_backup(state):
    assert command.run_due(None, {}) == {"made": None, "why": command.REBUILT_MESSAGE}
    assert state.read(FAILED)["reason"] == command.REBUILT_MESSAGE


def test_backup_that_another_node_is_finishing_is_not_reported_as_older(state):
    with state.try_lock(BACKUP), pytest.raises(AgentError, match="already running"):
        command.run_due(None, {})
    assert state.read(FAILED) == {}


def test_backup_that_another_node_has_just_finished_is_not_reported_as_older(state, monkeypatch):
    monkeypatch.setattr(command, "ineligibility_reason", lambda _node: state.write(LAST, {"began": 1.0}))
    assert command.run_due(None, {}) == {"made": None}
    assert state.read(FAILED) == {}
