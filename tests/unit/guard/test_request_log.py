# SPDX-License-Identifier: GPL-3.0-or-later
"""The log reader says how much time it has covered."""

from __future__ import annotations

import os

import pytest

from trivet.node.services.guard.request_log import RequestLog


@pytest.mark.parametrize(("code", "containing", "seconds"), [(0, "", 3600), (1, "", 0), (1, "an-id", 3600)])
def test_an_unreadable_journal_covers_no_time(tmp_path, monkeypatch, code, containing, seconds):
    (program := tmp_path / "journalctl").write_text(f"#!/bin/sh\nexit {code}\n")
    program.chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    log = RequestLog(3600, containing)
    assert (list(log), log.seconds) == ([], seconds)
