# SPDX-License-Identifier: GPL-3.0-or-later
"""Restored and copied files reach the disk of every node."""

from __future__ import annotations

import pytest

from tests.unit.environments import NAMES, environment
from trivet.changes.run.remote import flush_shared_files
from trivet.errors import ChangeHalted
from trivet.machines.remote import Nodes, RemoteResult
from trivet.node.specs.files import BRICK


def flush(monkeypatch, codes, count=3):
    commands = {}

    def run(_nodes, node, command, _timeout):
        commands[node.name] = command
        return RemoteResult(node.name, codes.get(node.name, 0), "", "Input/output error")

    monkeypatch.setattr(Nodes, "run", run)
    with Nodes(environment(count)) as nodes:
        flush_shared_files(nodes)
    return commands


def test_every_brick_is_synced_and_an_unreachable_node_is_no_error(monkeypatch):
    command = ["sync", "--file-system", str(environment().terms[BRICK])]
    assert flush(monkeypatch, {"node-2": 255}) == dict.fromkeys(NAMES, command)


def test_a_disk_error_fails_the_run(monkeypatch):
    with pytest.raises(ChangeHalted, match="node-3: cannot write the shared files to disk: Input/output error"):
        flush(monkeypatch, {"node-3": 1})


@pytest.mark.parametrize(("count", "unreachable"), [(1, NAMES[:1]), (3, NAMES[:2])])
def test_a_majority_must_have_synced(monkeypatch, count, unreachable):
    with pytest.raises(ChangeHalted, match="node-1: cannot write"):
        flush(monkeypatch, dict.fromkeys(unreachable, 255), count)
