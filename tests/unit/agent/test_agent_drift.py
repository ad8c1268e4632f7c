# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of a converge, and its comparison with real files."""

from __future__ import annotations

import hashlib
import io
import json
import os
from pathlib import Path
from unittest.mock import Mock

import pytest

from trivet.node.agent import drift

OWNER = {"owner": str(os.getuid()), "group": str(os.getgid())}


@pytest.fixture
def record(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(drift, "RECORD", tmp_path / "record.json")
    monkeypatch.setattr(drift, "MANAGED_DIRECTORIES", ("/proc",))

    def record_roles(**roles):
        text = json.dumps({name: {"inputs": "abc", "checks": checks} for name, checks in roles.items()})
        monkeypatch.setattr("sys.stdin", io.StringIO(text))
        return drift.run_record(None, {})

    return record_roles


def differing(role="web"):
    return [name for _kind, name in drift.run_check(None, {})[role]["drift"]]


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("touch file; echo rewritten >owned", []),
        ("echo more >>file", ["file"]),
        ("chmod 600 file", ["file"]),
        ("mv file moved; ln -s moved file", ["file"]),
        ("rm file owned", ["file", "owned"]),
        (": >owned", ["owned"]),
        ("chmod 700 folder", ["folder"]),
        ("ln -sfn other link", ["link"]),
        ("ln -s nowhere gone", ["gone"]),
        ("touch folder/new", ["listing"]),
        ("rmdir folder", ["folder", "listing"]),
    ],
)
def test_changes_are_reported(record, command, expected):
    os.system("printf a >file; echo b >owned; mkdir folder; chmod 644 file; chmod 755 folder; ln -s file link")
    checks = [
        {"kind": "file", "name": "file", "sha256": hashlib.sha256(b"a").hexdigest(), "mode": "0644", **OWNER},
        {"kind": "present", "name": "owned", "empty": False},
        {"kind": "directory", "name": "folder", "mode": "0755", **OWNER},
        {"kind": "link", "name": "link", "target": "file"},
        {"kind": "absent", "name": "gone"},
        {"kind": "script", "name": "listing", "script": "ls folder"},
    ]
    assert record(web=checks) == {"web": {"inputs": "abc", "drift": []}}
    os.system(command)
    assert differing() == expected


def test_failed_script_and_unknown_kind_never_match(record):
    record(web=[{"kind": "script", "name": "a", "script": "false"}, {"kind": "none", "name": "b"}])
    assert differing() == ["a", "b"]


def test_recording_one_role_does_not_accept_the_drift_of_another(record):
    check = {"kind": "script", "name": "listing", "script": "ls -d new || :"}
    record(web=[check], database=[check])
    Path("new").touch()
    record(web=[check])
    assert (differing("web"), differing("database")) == ([], ["listing"])
    assert drift.RECORD.stat().st_mode & 0o077 == 0


def test_units_are_compared_with_their_desired_state(record, monkeypatch):
    shown = "ActiveState=active\nUnitFileState=enabled\n\nActiveState=failed\nUnitFileState=\n\n"
    shown += "ActiveState=activating\nUnitFileState=disabled\n"
    monkeypatch.setattr(drift, "run_command", lambda *_: Mock(stdout=shown))
    record(**{kind: [{"kind": kind, "name": name} for name in "abc"] for kind in drift.UNIT_STATES})
    found = {kind: "".join(differing(kind)) for kind in drift.UNIT_STATES}
    assert found == {"active": "bc", "inactive": "ac", "enabled": "bc", "disabled": "a"}


@pytest.mark.parametrize("content", ["", "[]", '{"web": {"inp'])
def test_unreadable_record_is_empty(record, content):
    drift.RECORD.write_text(content)
    assert drift.run_check(None, {}) == {}


@pytest.mark.parametrize(("forgotten", "left"), [(["web", "grid"], ["database"]), ([], [])])
def test_forgotten_roles_are_not_reported(record, forgotten, left):
    record(web=[], database=[])
    drift.run_forget(Mock(roles=forgotten), {})
    assert list(drift.run_check(None, {})) == left
